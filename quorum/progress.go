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
	// catchUpLimit replaces it for a node that has started, come back or stalled. It leaves time
	// for two polls.
	catchUpLimit = 3 * time.Second
	// electionLimit is how long a node that had a leader may be without one.
	electionLimit = 2 * time.Second
)

// Progress follows whether the nodes keep up with the majority. It needs only their statuses, so it
// works for nodes of every version. The zero Progress is ready to use.
type Progress struct {
	paces map[cluster.NodeID]*pace // of the nodes that answer
}

// pace is the progress of one node since it began to answer.
//
// Under load no two statuses have the same index, and in an idle cluster no index moves. So a node
// is measured by the time that it takes to reach an index that a majority had: its goal.
type pace struct {
	applied uint64
	moved   time.Time // when applied last changed
	goal    uint64
	since   time.Time // when the goal was set
	keepsUp bool
	led     time.Time // when it last named a leader; zero if never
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

// Observe takes the last statuses of all nodes. Callers poll each node about once a second.
func (p *Progress) Observe(c *Configuration, peers []Peer, now time.Time) {
	if slices.ContainsFunc(peers, func(peer Peer) bool { return !peer.Polled }) {
		return // the majority may be further than the first answers show
	}
	if p.paces == nil {
		p.paces = map[cluster.NodeID]*pace{}
	}

	majority := c.Applied(peers)
	for i := range peers {
		peer := &peers[i]
		if !peer.Answers {
			delete(p.paces, peer.ID)
			continue
		}

		known := p.paces[peer.ID]
		if known == nil || peer.Status.Applied < known.applied { // an index falls only by a restart
			known = &pace{goal: majority, since: now, moved: now}
			p.paces[peer.ID] = known
		}
		known.observe(&peer.Status, majority, now)
	}
}

func (p *pace) observe(status *cluster.NodeStatus, majority uint64, now time.Time) {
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

	if p.applied >= min(p.goal, majority) {
		p.goal = majority
		p.since = now
	}
}

// isStalled reports whether the node has stood still before its goal for StallLimit.
func (p *pace) isStalled(now time.Time) bool {
	return !p.keepsUp && p.applied < p.goal && min(now.Sub(p.since), now.Sub(p.moved)) >= StallLimit
}

// Problems returns the problems that follow from the statuses for a node that answers.
func (p *Progress) Problems(c *Configuration, peers []Peer, of *Peer, now time.Time) []cluster.Problem {
	status := &of.Status
	known := p.paces[of.ID]
	if known == nil { // not observed yet
		known = &pace{keepsUp: status.Applied >= c.Applied(peers)}
	}

	var problems []cluster.Problem
	add := func(code cluster.ProblemCode, format string, arguments ...any) {
		problems = append(problems, cluster.Problemf(code, format, arguments...))
	}

	// A quarantined node has no leader, no vote and makes no progress, but those are only the effects.
	if c.Condition(peers, of.ID) == cluster.Quarantined {
		return []cluster.Problem{quarantineProblem(of.ID)}
	}

	// Such a node never catches up or finds a leader, so no other problem may tell people to wait for that.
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

// isSuperseded reports whether a later incarnation of a node is a member. The configuration of such a node itself
// ends before that, so the word of a majority counts, too.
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
