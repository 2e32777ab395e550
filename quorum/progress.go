package quorum

import (
	"slices"
	"strings"
	"time"

	"dems/cluster"
)

const (
	// StallLimit is how long a node may take to apply what a majority has applied.
	StallLimit = 10 * time.Second
	// catchUpLimit is the stricter limit that a node has to meet before it counts as keeping up, after it has started,
	// become reachable again or stalled. It leaves time for two polls.
	catchUpLimit = 3 * time.Second
	// electionLimit is how long a node that had a leader may be without one before that is reported as a problem.
	electionLimit = 2 * time.Second
)

// Progress tracks whether the nodes keep up with the majority. It needs only their statuses. The zero Progress is
// ready to use.
type Progress struct {
	nodes map[cluster.NodeID]*nodeProgress // of the nodes that answer
}

// nodeProgress is the progress of one node since it began to answer.
//
// Comparing applied indexes would not work, because under load the nodes are polled at different indexes. Nor would
// watching for an index that stands still, because all do in an idle cluster. So the majority's index at one poll
// becomes the node's goal, and the node is judged by how long it takes to reach that.
type nodeProgress struct {
	applied uint64
	moved   time.Time // when applied last changed
	goal    uint64
	since   time.Time // when the goal was set
	keepsUp bool
	led     time.Time // when it last reported having a leader; zero if never
}

// Applied returns the highest index that a majority of the voters has reported as applied. No single
// node can raise it.
func (c *Configuration) Applied(peers []Peer) uint64 {
	var indexes []uint64
	for _, p := range c.electorate(peers) {
		indexes = append(indexes, p.Status.Applied)
	}
	if len(indexes) == 0 {
		return 0
	}

	slices.Sort(indexes)
	return indexes[len(indexes)-Majority(len(indexes))]
}

// Observe updates the progress of each node from its latest status in peers. Callers poll each node about once a
// second.
func (p *Progress) Observe(c *Configuration, peers []Peer, now time.Time) {
	if slices.ContainsFunc(peers, func(peer Peer) bool { return !peer.Polled }) {
		return // the nodes that have not been polled may be ahead, so the majority's index is unknown
	}
	if p.nodes == nil {
		p.nodes = map[cluster.NodeID]*nodeProgress{}
	}

	majority := c.Applied(peers)
	for i := range peers {
		peer := &peers[i]
		if !peer.Answers {
			delete(p.nodes, peer.ID)
			continue
		}

		known := p.nodes[peer.ID]
		if known == nil || peer.Status.Applied < known.applied { // an index falls only by a restart
			known = &nodeProgress{goal: majority, since: now, moved: now}
			p.nodes[peer.ID] = known
		}
		known.observe(&peer.Status, majority, now)
	}
}

// observe updates p from the node's status. majority is the index that a majority has applied.
func (p *nodeProgress) observe(status *cluster.NodeStatus, majority uint64, now time.Time) {
	if status.Applied != p.applied {
		p.applied = status.Applied
		p.moved = now
	}
	if status.Leader != "" {
		p.led = now
	}

	took := now.Sub(p.since)
	switch {
	case !status.Ready: // it is replaying its log
		p.keepsUp = false
	case p.applied >= majority:
		p.keepsUp = true
	case p.applied >= p.goal && took <= catchUpLimit: // under load, it is always a little behind
		p.keepsUp = true
	case p.applied < p.goal && took >= StallLimit:
		p.keepsUp = false
	default: // between the two limits the last judgment stays, so that it does not flap
	}

	// The majority's index can fall below the goal, for example when voters restart. Reaching that index is then
	// enough.
	if p.applied >= min(p.goal, majority) {
		p.goal = majority
		p.since = now
	}
}

// isStalled reports whether the node has been short of its goal, and has applied nothing, for StallLimit.
func (p *nodeProgress) isStalled(now time.Time) bool {
	return !p.keepsUp && p.applied < p.goal && min(now.Sub(p.since), now.Sub(p.moved)) >= StallLimit
}

// Problems returns the health problems of the peer of, which must have responded, as far as the statuses in peers show
// them.
func (p *Progress) Problems(c *Configuration, peers []Peer, of *Peer, now time.Time) []cluster.Problem {
	status := &of.Status
	known := p.nodes[of.ID]
	if known == nil { // not observed yet
		known = &nodeProgress{keepsUp: status.Applied >= c.Applied(peers)}
	}

	var problems []cluster.Problem
	add := func(code cluster.ProblemCode, format string, arguments ...any) {
		problems = append(problems, cluster.Problemf(code, format, arguments...))
	}

	// A quarantined node has no leader, no vote and makes no progress, but those are only the effects.
	if c.Condition(peers, of.ID) == cluster.Quarantined {
		return []cluster.Problem{quarantineProblem(of.ID)}
	}

	// A node that was started with a data directory from before its replacement will never catch up or find a leader.
	// Report only that, because the other problems would suggest that waiting helps.
	isLeaderless := !status.Fresh && status.Leader == "" && now.Sub(known.led) > electionLimit
	if isLeaderless && c.isSuperseded(peers, of) {
		add(cluster.NoVote, "Its data directory is from before a replacement, so its incarnation %d can never be a voting "+
			"member again. Start it with its current directory or, if that is lost, run demsctl cluster replace %s",
			status.Incarnation, of.ID)
		return problems
	}

	empty := lostMajority(peers, status)
	switch {
	case len(empty) > 0:
		add(cluster.Survivor, "It holds data, but too many nodes are empty to form a majority: %s. Keep its data directory: "+
			"it may be the only copy. Start the other nodes with their own directories or, if those are lost, "+
			"use demsd recover.", strings.Join(empty, ", "))
	case status.Fresh && status.Applied > 0: // only a restored node has a state before it has a leader
		add(cluster.Waiting, "It was restored from a backup, and is waiting for the other nodes to be restored from the "+
			"same backup and started.")
	case status.Fresh:
		add(cluster.Waiting, "It is new or empty, and is waiting to bootstrap or join the cluster.")
	case known.isStalled(now):
		add(cluster.NoProgress, "It has made no progress for %v or more: it has applied entry %d, but a majority is at entry %d.",
			StallLimit, status.Applied, c.Applied(peers))
	case !status.Ready:
		add(cluster.CatchingUp, "It has not caught up since it started: it has applied entry %d.", status.Applied)
	case !known.keepsUp:
		add(cluster.CatchingUp, "It has applied entry %d, but a majority is at entry %d.", status.Applied, c.Applied(peers))
	}

	if isLeaderless {
		add(cluster.NoLeader, "It has no leader.")
	}
	if !status.Fresh && !c.Current(of) {
		add(cluster.NoVote, "Its incarnation %d is not a voting member.", status.Incarnation)
	}

	switch status.Short {
	case "disk", cluster.LogDisk:
		add(cluster.LowDisk, "It has nearly no %s left, apart from the space that its Raft snapshots need.", status.Short)
	case "memory":
		add(cluster.LowMemory, "It has nearly no memory left. Archive past events with demsctl event archive, or add memory.")
	}
	return problems
}

func quarantineProblem(id cluster.NodeID) cluster.Problem {
	return cluster.Problemf(cluster.InQuarantine, "It is quarantined, because it was faulty again after several "+
		"replacements. Check its hardware and its DEMS binary, then run demsctl cluster replace %s", id)
}

// isSuperseded reports whether the peer of has been replaced, so that a later incarnation of it is a member. If a node
// is assessing itself, c comes from its own outdated log, and doesn't show the replacement. So it is also enough that a
// majority of peers reports the later incarnation.
func (c *Configuration) isSuperseded(peers []Peer, of *Peer) bool {
	isLater := func(m cluster.Member) bool { return m.ID == of.ID && m.Incarnation > of.Status.Incarnation }

	saying := 0
	for i := range peers {
		if peers[i].Answers && slices.ContainsFunc(peers[i].Status.Members, isLater) {
			saying++
		}
	}
	return slices.ContainsFunc(c.Members, isLater) || saying >= Majority(len(c.electorate(peers)))
}
