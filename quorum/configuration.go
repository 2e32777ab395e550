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

// Current reports whether the last answer of a peer comes from the incarnation that is a voter.
func (c *Configuration) Current(p *Peer) bool {
	if !p.Answers || !c.isOwn(p) {
		return false
	}

	// Before the voters are known, any incarnation may be one.
	voters := VotersOf(c.Members)
	return len(voters) == 0 || voters.Counts(p.ID, p.Status.Incarnation)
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
		// A removed voter stops, and cannot report its removal. Of two voters both are needed, so there its earlier
		// word that it is leaving has to do.
		agreesTacitly := len(electorate) == 2 && hasLeftAsAnnounced(p, next)
		if agreesTacitly || c.reports(p, next) {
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

// isConfirmedByNewVoters reports whether a majority of next's own voters reports it, and more nodes than the electorate
// could have wrong ones. This lets a server catch up after most of the voters that it knows have left.
func (c *Configuration) isConfirmedByNewVoters(peers []Peer, next *Configuration) bool {
	voters := VotersOf(next.Members)
	witnesses := 0
	for i := range peers {
		if voters.Has(peers[i].ID) && c.reports(&peers[i], next) {
			witnesses++
		}
	}

	isOwn := c.MayBelongTo(peers, &next.Topology) || c.isVouchedFor(peers, next)
	return witnesses >= witnessesNeeded(len(voters), len(c.electorate(peers))) && isOwn
}

// isVouchedFor reports whether a known voter reports a newer configuration that has no cluster ID. Without the ID,
// only that shows that it is of this cluster. A server may have last seen the two voters of a replacement,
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

	mayObject := func(p *Peer) bool {
		if !p.Polled {
			return true
		}
		knowsItsCluster := p.Answers && len(p.Status.Members) > 0
		return knowsItsCluster && p.Status.Topology.Cluster != t.Cluster
	}
	return t.HasID() && !slices.ContainsFunc(c.electorate(peers), mayObject)
}

// reports reports whether a peer reports a newer configuration.
func (c *Configuration) reports(p *Peer, next *Configuration) bool {
	return c.isNewerBy(p) && p.Status.Configuration == next.Index && slices.Equal(p.Status.Members, next.Members) &&
		p.Status.Topology.Equal(&next.Topology)
}

// isNewerBy reports whether a peer reports a newer configuration. Its incarnation does not matter:
// otherwise a server that missed the replacement of most voters would never learn of it.
func (c *Configuration) isNewerBy(p *Peer) bool {
	status := &p.Status
	if !p.Answers || !c.isOwn(p) || len(status.Members) == 0 {
		return false
	}

	// While a node replays its log, its members and its topology are of different times.
	hasTopology := status.Topology.Level != 0
	isConsistent := status.Ready && status.Topology.Index == status.Configuration
	if hasTopology && !isConsistent {
		return false
	}

	isFirst := len(c.Members) == 0
	return isFirst || status.Configuration > c.Index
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
		status.Since = 0 // nodes agree on a condition even if they date it differently
		saying[status]++
		if saying[status] >= Majority(len(electorate)) {
			return status.Condition
		}
	}
	return cluster.Correct
}

// Short returns what a majority of the voters has nearly used up, or "". It is cluster.LogDisk only
// if a majority says that. It is "disk" also if the majority needs a voter that is about to stop for want of disk.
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
	case reporting >= majority:
		return short
	case answering >= majority && answering-noLogs < majority:
		return "disk"
	}
	return ""
}

// claim is the evidence that a peer leads.
type claim struct {
	peer      *Peer
	naming    int    // how many voters name it
	term      uint64 // the median of the terms in which they do
	isAvoided bool   // it failed recently, and no majority names it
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
		candidate.isAvoided = failed && candidate.naming < Majority(len(electorate))
		if best.peer == nil || candidate.better(&best) {
			best = candidate
		}
	}
	if best.peer == nil {
		return "", 0
	}

	isAnyUnasked := slices.ContainsFunc(electorate, func(p *Peer) bool { return !p.Polled })
	if isAnyUnasked && best.naming < Majority(len(electorate)) { // the others may know better
		return "", 0
	}
	return best.peer.ID, best.term
}

// better reports whether the claim is better than another.
func (c *claim) better(other *claim) bool {
	if c.isAvoided != other.isAvoided {
		return other.isAvoided
	}
	if c.isAvoided { // all have failed: the one that failed first is tried next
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
