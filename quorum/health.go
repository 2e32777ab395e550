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
	Carries  bool // the node could carry the cluster if another one died now
}

// Assess returns the health of each of the peers. Reports has what nodes say about themselves; those
// of older versions are missing. The caller adds why a node does not answer.
func Assess(
	c *Configuration, peers []Peer, progress *Progress, reports map[cluster.NodeID]cluster.Health, now time.Time,
) []Assessment {
	canElect := c.Ready(peers) >= Majority(len(c.electorate(peers)))
	disables := func(problem cluster.Problem) bool {
		switch problem.Code {
		case cluster.Waiting, cluster.CatchingUp, cluster.NoProgress, cluster.NoVote, cluster.CutOff,
			cluster.CertificateExpired, cluster.Survivor, cluster.Stuck, cluster.DataDeleted, cluster.InQuarantine:
			return true
		case cluster.NoLeader:
			return canElect // otherwise the fault lies with the nodes that are missing
		}
		return false
	}

	all := make([]Assessment, len(peers))
	for i := range peers {
		peer := &peers[i]
		if !peer.Answers {
			if c.Condition(peers, peer.ID) == cluster.Quarantined { // starting it would not be enough
				all[i].Problems = []cluster.Problem{quarantineProblem(peer.ID)}
			}
			continue
		}

		problems := slices.Concat(progress.Problems(c, peers, peer, now), c.cutOff(peers, peer, reports),
			reports[peer.ID].Problems)
		if cluster.NewProblems(problems...).Has(cluster.Stuck) { // nothing may tell people to wait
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

// cutOff returns the problem of a follower that would reach no majority if the leader died.
//
// A link counts as broken only if both ends say so and both follow a leader. So a node that is dead,
// isolated or wrong makes no other one unhealthy.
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

	if len(lost) == 0 || len(voters)-1-len(lost) >= Majority(len(voters)) {
		return nil
	}
	return []cluster.Problem{cluster.Problemf(cluster.CutOff,
		"It cannot reach %s, so it could not form a majority if the leader failed.", strings.Join(lost, ", "))}
}
