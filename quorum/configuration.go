package quorum

import (
	"cmp"
	"slices"
	"time"

	"dems/cluster"
)

// leaderMemory is how long Leader avoids a node that failed to lead and that no majority names.
const leaderMemory = 5 * time.Second

// Peer is a node as a server that does not read the log sees it.
type Peer struct {
	ID      cluster.NodeID     // "" while unknown
	Status  cluster.NodeStatus // its last answer
	Polled  bool               // it was asked at least once
	Answers bool               // it answered the last time it was asked
	Proven  bool               // its last proposal was applied by a majority
	Failed  time.Time          // when it last failed to lead; zero if never
	Hearsay bool               // only another node has named its address
}

// Configuration is the members of the cluster, as a majority reports them.
type Configuration struct {
	Index    uint64 // of its log entry
	Members  []cluster.Member
	Topology cluster.Topology
}

// electorate returns the peers that count: the voters or, before any are known, the configured ones.
func (c *Configuration) electorate(peers []Peer) []*Peer {
	voters := VotersOf(c.Members)
	var electorate []*Peer
	for i := range peers {
		if len(voters) == 0 && !peers[i].Hearsay || voters.Has(peers[i].ID) {
			electorate = append(electorate, &peers[i])
		}
	}
	return electorate
}

// Current reports whether the last answer of a peer comes from the incarnation that is a voter.
func (c *Configuration) Current(p *Peer) bool {
	voters := VotersOf(c.Members)
	return p.Answers && c.isOwn(p) && (len(voters) == 0 || voters.Counts(p.ID, p.Status.Incarnation))
}

// isOwn reports whether a peer belongs to the configuration's cluster, as far as that has an ID.
func (c *Configuration) isOwn(p *Peer) bool {
	return !c.Topology.HasID() || p.Status.Topology.Cluster == c.Topology.Cluster
}

// Newer returns a newer configuration that enough peers report. It never takes the word of one node
// against others.
func (c *Configuration) Newer(peers []Peer) (Configuration, bool) {
	for i := range peers {
		status := &peers[i].Status
		reported := Configuration{Index: status.Configuration, Members: status.Members, Topology: status.Topology}
		if c.isNewerBy(&peers[i]) && (c.isHandedOver(peers, &reported) || c.isWitnessed(peers, &reported)) {
			return reported, true
		}
	}
	return Configuration{}, false
}

// isHandedOver reports whether a majority of the electorate reports a newer configuration. Raft
// changes one server at a time, so majorities of successive configurations overlap. Of two voters,
// one that has said that it is leaving agrees with its removal: it stops, and cannot say so.
func (c *Configuration) isHandedOver(peers []Peer, next *Configuration) bool {
	electorate, agreeing := c.electorate(peers), 0
	for _, p := range electorate {
		own := p.Status.Topology.Site(p.ID).Phase
		hasLeft := len(electorate) == 2 && (own == cluster.Leaving || own == cluster.Removed) &&
			next.Topology.Site(p.ID).Phase == cluster.Removed
		if hasLeft || c.reports(p, next) {
			agreeing++
		}
	}
	return agreeing >= Majority(len(electorate))
}

// isWitnessed reports whether a majority of a newer configuration's own voters reports it, and more
// nodes than the electorate could have wrong ones. So a server follows whose voters have mostly left.
func (c *Configuration) isWitnessed(peers []Peer, next *Configuration) bool {
	voters, witnesses := VotersOf(next.Members), 0
	for i := range peers {
		if voters.Has(peers[i].ID) && c.reports(&peers[i], next) {
			witnesses++
		}
	}

	isOwn := c.MayBelongTo(peers, &next.Topology) || c.isVouchedFor(peers, next)
	return witnesses >= witnessesNeeded(len(voters), len(c.electorate(peers))) && isOwn
}

// isVouchedFor reports whether a known voter reports a newer configuration that has no cluster ID. That shows
// in place of the ID that it is of this cluster. A server may have last seen the two voters of a replacement,
// of which one has died since.
func (c *Configuration) isVouchedFor(peers []Peer, next *Configuration) bool {
	if len(c.Members) == 0 || next.Topology.HasID() {
		return false
	}
	return slices.ContainsFunc(c.electorate(peers), func(p *Peer) bool { return c.reports(p, next) })
}

// MayBelongTo reports whether a topology may be that of this server's cluster. While the server has no
// ID, none of the nodes that it knows may differ: one wrong address must not lead it to another cluster.
func (c *Configuration) MayBelongTo(peers []Peer, t *cluster.Topology) bool {
	if c.Topology.HasID() {
		return t.Cluster == c.Topology.Cluster
	}

	return t.HasID() && !slices.ContainsFunc(c.electorate(peers), func(p *Peer) bool {
		return !p.Polled || p.Answers && len(p.Status.Members) > 0 && p.Status.Topology.Cluster != t.Cluster
	})
}

// reports reports whether a peer reports a newer configuration.
func (c *Configuration) reports(p *Peer, next *Configuration) bool {
	return c.isNewerBy(p) && p.Status.Configuration == next.Index && slices.Equal(p.Status.Members, next.Members) &&
		p.Status.Topology.Equal(&next.Topology)
}

// isNewerBy reports whether a peer reports a newer configuration. Its incarnation does not matter:
// otherwise a server that missed the replacement of most voters would never learn of it.
func (c *Configuration) isNewerBy(p *Peer) bool {
	if t := &p.Status.Topology; !c.isOwn(p) || t.Level != 0 && (!p.Status.Ready || t.Index != p.Status.Configuration) {
		return false // while a node applies its log again, members and topology are of different times
	}
	return p.Answers && len(p.Status.Members) > 0 && (len(c.Members) == 0 || p.Status.Configuration > c.Index)
}

// Condition returns the condition of a node that a majority reports, or Correct if none does.
func (c *Configuration) Condition(peers []Peer, id cluster.NodeID) cluster.Condition {
	electorate := c.electorate(peers)
	saying := make(map[cluster.MemberStatus]int)
	for _, p := range electorate {
		roster := Roster{MemberStatuses: p.Status.MemberStatuses}
		status, known := roster.Of(id)
		if !known || !c.Current(p) {
			continue
		}
		status.Since = 0
		if saying[status]++; saying[status] >= Majority(len(electorate)) {
			return status.Condition
		}
	}
	return cluster.Correct
}

// Short returns what a majority of the voters has nearly used up, or "". It is cluster.LogDisk only
// if a majority says that. It is "disk" also if the majority needs a voter that is about to stop for want of disk.
func (c *Configuration) Short(peers []Peer) string {
	electorate := c.electorate(peers)
	answering, reporting, noLogs, short := 0, 0, 0, ""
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
	case reporting >= majority:
		return short
	case answering >= majority && answering-noLogs < majority:
		return "disk"
	}
	return ""
}

// claim is the evidence that a peer leads.
type claim struct {
	peer   *Peer
	naming int    // how many voters name it
	term   uint64 // the median of the terms in which they do
	passed bool   // it failed recently, and no majority names it
}

// Leader returns the peer that most voters name as the leader, and its term, or "" if it is
// unknown. A peer that no majority names may be wrong about itself, so it is avoided for a while
// after it failed to lead. A single wrong node therefore cannot block a cluster in which another
// node is slow or dead. Among equals, a peer with a proven proposal is preferred, then the higher
// term.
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
		candidate.passed = failed && candidate.naming < Majority(len(electorate))
		if best.peer == nil || candidate.better(&best) {
			best = candidate
		}
	}
	unasked := slices.ContainsFunc(electorate, func(p *Peer) bool { return !p.Polled })
	if best.peer == nil || unasked && best.naming < Majority(len(electorate)) { // the others may know better
		return "", 0
	}
	return best.peer.ID, best.term
}

// better reports whether the claim is better than another.
func (c *claim) better(other *claim) bool {
	if c.passed != other.passed {
		return other.passed
	}
	if c.passed { // all have failed: the one that failed first is tried next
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
