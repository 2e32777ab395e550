package quorum

import (
	"slices"
	"strings"
	"time"

	"dems/cluster"
)

// Assessment is the health of one node.
type Assessment struct {
	Problems []cluster.Problem
	Carries  bool // the node could be part of a working majority if another one failed now
}

// Assess returns the health of each of peers, in the same order. reports has the nodes' own health reports, which older
// versions don't send. For a node that does not respond, the caller has to add the problem that says why.
func Assess(
	c *Configuration, peers []Peer, progress *Progress, reports map[cluster.NodeID]cluster.Health, now time.Time,
) []Assessment {
	canElect := c.Ready(peers) >= Majority(len(c.electorate(peers)))
	// disables reports whether problem keeps a node from being part of a working majority.
	disables := func(problem cluster.Problem) bool {
		switch problem.Code {
		case cluster.Waiting, cluster.CatchingUp, cluster.NoProgress, cluster.NoVote, cluster.CutOff,
			cluster.CertificateExpired, cluster.Survivor, cluster.Stuck, cluster.DataDeleted, cluster.InQuarantine:
			return true
		case cluster.NoLeader:
			return canElect // if too few voters are up for an election, that is not this node's fault
		}
		return false
	}

	all := make([]Assessment, len(peers))
	for i := range peers {
		peer := &peers[i]
		if !peer.Answers {
			if c.Condition(peers, peer.ID) == cluster.Quarantined { // tell the operator that a restart won't help
				all[i].Problems = []cluster.Problem{quarantineProblem(peer.ID)}
			}
			continue
		}

		problems := slices.Concat(progress.Problems(c, peers, peer, now), c.cutOff(peers, peer, reports),
			reports[peer.ID].Problems)
		// A stuck node cannot apply its next entry. CatchingUp would suggest that the operator only has to wait.
		if cluster.NewProblems(problems...).Has(cluster.Stuck) {
			problems = slices.DeleteFunc(problems, func(p cluster.Problem) bool { return p.Code == cluster.CatchingUp })
		}
		all[i] = Assessment{Problems: problems, Carries: !slices.ContainsFunc(problems, disables)}
	}
	return all
}

// Ready returns how many voters answer and are ready.
func (c *Configuration) Ready(peers []Peer) (ready int) {
	for _, p := range c.electorate(peers) {
		if c.Current(p) && p.Status.Ready {
			ready++
		}
	}
	return ready
}

// cutOff returns the problem CutOff for a follower that could not reach a majority if the leader failed. The
// parameter of is the node to check.
//
// A link counts as broken only if both nodes report each other as silent, and both follow a leader. Otherwise one dead,
// isolated or wrong node could make the others look unhealthy.
func (c *Configuration) cutOff(peers []Peer, of *Peer, reports map[cluster.NodeID]cluster.Health) []cluster.Problem {
	follows := func(p *Peer) bool { return c.Current(p) && p.Status.Leader != "" && p.Status.Leader != p.ID }
	misses := func(p, other *Peer) bool { return slices.Contains(reports[p.ID].Silent, other.ID) }

	voters := c.electorate(peers)
	var lost []string
	for _, other := range voters {
		if follows(of) && follows(other) && misses(of, other) && misses(other, of) {
			lost = append(lost, string(other.ID))
		}
	}

	if len(lost) == 0 || len(voters)-1-len(lost) >= Majority(len(voters)) { // the 1 is the leader
		return nil
	}
	return []cluster.Problem{cluster.Problemf(cluster.CutOff,
		"It cannot reach %s, so it could not form a majority if the leader failed.", strings.Join(lost, ", "))}
}
