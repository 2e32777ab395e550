package quorum

import (
	"cmp"
	"slices"
	"time"

	"dems/cluster"
)

// A front end has no Raft log, so it derives the members and the leader from the statuses that it polls from the nodes.
// Any one of those may be outdated or wrong. "This server" in this file is the one that polls: a front end, or a node
// that assesses the health of its cluster.

// leaderMemory is how long Leader avoids a node after Peer.Failed, unless a majority reports it as the leader.
const leaderMemory = 5 * time.Second

// Peer is what this server knows about one node, from polling it and from sending it proposals.
type Peer struct {
	ID      cluster.NodeID     // "" while unknown
	Status  cluster.NodeStatus // its last answer
	Polled  bool               // it was asked at least once
	Answers bool               // it answered the last time it was asked
	Proven  bool               // a majority has applied the last proposal that was sent to it
	Failed  time.Time          // when a request to it as the leader last failed; zero if never
	Hearsay bool               // its address was learned from another node, and not configured
}

// Configuration is the members of the cluster, as enough nodes report them (see Newer). Its Index is that of the last
// change to either the Raft configuration or the topology.
type Configuration struct {
	Index    uint64 // of its log entry
	Members  []cluster.Member
	Topology cluster.Topology
}

// electorate returns the peers among which majorities are counted: the voters of c or, until those are known, the peers
// whose addresses this server was configured with.
func (c *Configuration) electorate(peers []Peer) []*Peer {
	voters := VotersOf(c.Members)
	var electorate []*Peer
	for i := range peers {
		counts := voters.Has(peers[i].ID)
		if len(voters) == 0 {
			counts = !peers[i].Hearsay // one wrong node could otherwise name enough peers to outvote the rest
		}
		if counts {
			electorate = append(electorate, &peers[i])
		}
	}
	return electorate
}

// Current reports whether p has responded to the last poll as a voter of c: from the same cluster, and with the
// incarnation that c lists.
func (c *Configuration) Current(p *Peer) bool {
	if !p.Answers || !c.isOwn(p) {
		return false
	}

	// Before the voters are known, any incarnation may be one.
	voters := VotersOf(c.Members)
	return len(voters) == 0 || voters.Counts(p.ID, p.Status.Incarnation)
}

// isOwn reports whether p belongs to the same cluster as c. If c has no cluster ID to compare, it reports true.
func (c *Configuration) isOwn(p *Peer) bool {
	return !c.Topology.HasID() || p.Status.Topology.Cluster == c.Topology.Cluster
}

// Newer returns a configuration that is newer than c, if enough of peers report the same one that it cannot be the
// invention of a wrong minority.
func (c *Configuration) Newer(peers []Peer) (Configuration, bool) {
	for i := range peers {
		status := &peers[i].Status
		reported := Configuration{Index: status.Configuration, Members: status.Members, Topology: status.Topology}
		if !c.isNewerBy(&peers[i]) {
			continue
		}
		if c.isConfirmedByOldVoters(peers, &reported) || c.isConfirmedByNewVoters(peers, &reported) {
			return reported, true
		}
	}
	return Configuration{}, false
}

// isConfirmedByOldVoters reports whether a majority of the electorate reports next. Raft changes one server at a time,
// so majorities of successive configurations overlap.
func (c *Configuration) isConfirmedByOldVoters(peers []Peer, next *Configuration) bool {
	electorate := c.electorate(peers)
	agreeing := 0
	for _, p := range electorate {
		// A removed voter stops running, so it cannot report its own removal. With two voters, a majority needs both,
		// and the removal could never be confirmed. So in that case, it is enough that the voter had reported that it
		// was leaving.
		isImplied := len(electorate) == 2 && hasLeftAsAnnounced(p, next)
		if isImplied || c.reports(p, next) {
			agreeing++
		}
	}
	return agreeing >= Majority(len(electorate))
}

// hasLeftAsAnnounced reports whether next has removed p, and p itself last said that it was leaving or removed.
func hasLeftAsAnnounced(p *Peer, next *Configuration) bool {
	own := p.Status.Topology.Site(p.ID).Phase
	hasAnnounced := own == cluster.Leaving || own == cluster.Removed
	return hasAnnounced && next.Topology.Site(p.ID).Phase == cluster.Removed
}

// isConfirmedByNewVoters reports whether enough of the voters of next report it (see witnessesNeeded), and next belongs
// to this server's cluster. This lets a server catch up after most of the voters that it knows have left.
func (c *Configuration) isConfirmedByNewVoters(peers []Peer, next *Configuration) bool {
	voters := VotersOf(next.Members)
	witnesses := 0
	for i := range peers {
		if voters.Has(peers[i].ID) && c.reports(&peers[i], next) {
			witnesses++
		}
	}

	isOwn := c.MayBelongTo(peers, &next.Topology) || c.isReportedByKnownVoter(peers, next)
	return witnesses >= witnessesNeeded(len(voters), len(c.electorate(peers))) && isOwn
}

// isReportedByKnownVoter reports whether next has no cluster ID, as at feature level 1, and a voter of c reports it. That report
// is then the only evidence that next belongs to this cluster.
//
// For example, c has only n2 and n3, because n1 was being replaced. Then n1 returns, and n2 dies. n3 alone is not a
// majority of c, so without this rule the server would never learn that n1 is back.
func (c *Configuration) isReportedByKnownVoter(peers []Peer, next *Configuration) bool {
	if len(c.Members) == 0 || next.Topology.HasID() {
		return false
	}
	return slices.ContainsFunc(c.electorate(peers), func(p *Peer) bool { return c.reports(p, next) })
}

// MayBelongTo reports whether t may be the topology of this server's cluster. If the server doesn't know its cluster's
// ID yet, it must have polled the whole electorate, and none of those peers may report another cluster than t.
// Otherwise a single mistyped address could attach the server to the wrong cluster. The result is always false if t has
// no cluster ID; see isReportedByKnownVoter for that case.
func (c *Configuration) MayBelongTo(peers []Peer, t *cluster.Topology) bool {
	if c.Topology.HasID() {
		return t.Cluster == c.Topology.Cluster
	}

	mayObject := func(p *Peer) bool {
		if !p.Polled {
			return true
		}
		knowsItsCluster := p.Answers && len(p.Status.Members) > 0
		return knowsItsCluster && p.Status.Topology.Cluster != t.Cluster
	}
	return t.HasID() && !slices.ContainsFunc(c.electorate(peers), mayObject)
}

// reports reports whether the status of p has exactly the configuration next, and that is newer than c.
func (c *Configuration) reports(p *Peer, next *Configuration) bool {
	return c.isNewerBy(p) && p.Status.Configuration == next.Index && slices.Equal(p.Status.Members, next.Members) &&
		p.Status.Topology.Equal(&next.Topology)
}

// isNewerBy reports whether the status of p has a newer configuration than c. The incarnation of p does not matter:
// otherwise a server that missed the replacement of most voters would never learn of it.
func (c *Configuration) isNewerBy(p *Peer) bool {
	status := &p.Status
	if !p.Answers || !c.isOwn(p) || len(status.Members) == 0 {
		return false
	}

	// While a node replays its log after a restart, it reports the newest topology that it has stored, which may not
	// belong with the members that it reports.
	hasTopology := status.Topology.Level != 0
	isConsistent := status.Ready && status.Topology.Index == status.Configuration
	if hasTopology && !isConsistent {
		return false
	}

	isFirst := len(c.Members) == 0
	return isFirst || status.Configuration > c.Index
}

// Condition returns the condition that a majority of the voters reports for the node id, or Correct if no majority
// agrees.
func (c *Configuration) Condition(peers []Peer, id cluster.NodeID) cluster.Condition {
	electorate := c.electorate(peers)
	saying := make(map[cluster.MemberStatus]int)
	for _, p := range electorate {
		roster := Roster{MemberStatuses: p.Status.MemberStatuses}
		status, known := roster.Of(id)
		if !known || !c.Current(p) {
			continue
		}
		status.Since = 0 // nodes agree on a condition even if they differ on the index at which it began
		saying[status]++
		if saying[status] >= Majority(len(electorate)) {
			return status.Condition
		}
	}
	return cluster.Correct
}

// Short returns the resource that the cluster is running out of, or "". Front ends then block some commands. The values
// are those of NodeStatus.Short: "memory", "disk", and cluster.LogDisk, which is more severe than "disk" and means that
// the node is about to stop. A shortage on a minority is ignored as long as the other voters can form a majority.
func (c *Configuration) Short(peers []Peer) string {
	electorate := c.electorate(peers)
	var answering, reporting, noLogs int
	var short string
	for _, p := range electorate {
		if !p.Answers || !c.Current(p) {
			continue
		}

		answering++
		switch {
		case p.Status.Short == "":
			continue
		case p.Status.Short == cluster.LogDisk:
			noLogs++
		default:
			short = p.Status.Short
		}
		reporting++
	}
	switch majority := Majority(len(electorate)); {
	case noLogs >= majority:
		return cluster.LogDisk
	case reporting >= majority: // a majority is short of something, although not necessarily of the same resource
		return short
	case answering >= majority && answering-noLogs < majority:
		// Only a minority is about to stop, but other voters are down, so the cluster would lose its majority.
		return "disk"
	}
	return ""
}

// claim is the evidence that a peer leads.
type claim struct {
	peer      *Peer
	naming    int    // how many voters report it as their leader
	term      uint64 // the median of their terms, so that one wrong node cannot inflate it
	isAvoided bool   // it failed within leaderMemory, and naming is less than a majority
}

// Leader returns the peer that the most voters report as their leader, and its term. It returns "" if the leader is
// unknown. Ties go to a peer that is Proven, and then to the higher term.
//
// A wrong node may falsely report itself as the leader. While another node is down, that claim can tie with the real
// leader's, and could attract every proposal. So a peer without a majority is avoided for leaderMemory after it has
// failed.
func (c *Configuration) Leader(peers []Peer, now time.Time) (cluster.NodeID, uint64) {
	electorate := c.electorate(peers)
	terms := make(map[cluster.NodeID][]uint64)
	for _, p := range electorate {
		if c.Current(p) {
			terms[p.Status.Leader] = append(terms[p.Status.Leader], p.Status.Term)
		}
	}
	var best claim
	for i := range peers {
		naming := terms[peers[i].ID]
		if peers[i].ID == "" || len(naming) == 0 {
			continue
		}
		slices.Sort(naming)
		candidate := claim{peer: &peers[i], naming: len(naming), term: naming[(len(naming)-1)/2]}
		failed := !peers[i].Failed.IsZero() && now.Sub(peers[i].Failed) < leaderMemory
		candidate.isAvoided = failed && candidate.naming < Majority(len(electorate))
		if best.peer == nil || candidate.better(&best) {
			best = candidate
		}
	}
	if best.peer == nil {
		return "", 0
	}

	isAnyUnasked := slices.ContainsFunc(electorate, func(p *Peer) bool { return !p.Polled })
	if isAnyUnasked && best.naming < Majority(len(electorate)) { // the rest may report another leader
		return "", 0
	}
	return best.peer.ID, best.term
}

// better reports whether the peer of c should be tried as the leader before that of other.
func (c *claim) better(other *claim) bool {
	if c.isAvoided != other.isAvoided {
		return other.isAvoided
	}
	if c.isAvoided { // both have failed: the one that failed first is tried next
		return c.peer.Failed.Before(other.peer.Failed)
	}
	if c.naming != other.naming {
		return c.naming > other.naming
	}
	if c.peer.Proven != other.peer.Proven {
		return c.peer.Proven
	}
	return cmp.Compare(c.term, other.term) > 0
}
