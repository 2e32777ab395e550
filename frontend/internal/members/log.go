package members

import (
	"cmp"
	"log/slog"
	"slices"
	"time"

	"dems/cluster"
	"dems/internal/peer/ask"
	"dems/internal/program/condition"
	"dems/quorum"
)

const (
	// silenceGrace is how long a node, or a majority, may fail to respond before that is logged. One failed poll is
	// therefore not logged, but two regular polls in a row are.
	silenceGrace = time.Second
	// startGrace is how long a front end that has just started may lack a majority before that is logged. It is longer
	// than silenceGrace, because the nodes may start after the front end.
	startGrace = 5 * time.Second
)

// clusterLog remembers what has been logged about the cluster, so that it is not logged again after every poll.
// Tracker.mu guards it.
type clusterLog struct {
	unknown  condition.Condition           // no majority has reported the members yet
	majority condition.Condition           // a majority was reached before, but is lost
	shortage condition.Condition           // the nodes are nearly out of disk or memory
	replaced map[cluster.NodeID]uint64     // the last incarnation of each node that was seen as a correct voter
	faulty   condition.Set[cluster.NodeID] // the node is convicted
}

// logPollLocked logs when n stops responding, and when it responds again. err is the error of a poll. It must be called
// before the poll is recorded in n, so that it can recognise the first response.
func (m *Tracker) logPollLocked(n *Node, err error) {
	if err != nil {
		n.silence.Report(m.logger, slog.LevelWarn, "this front end cannot reach a node",
			"node", n.Address, "nodeID", n.Name(), "reachable", false, "error", ask.Cause(err))
		return
	}

	attributes := []any{"node", n.Address, "nodeID", n.Name(), "reachable", true}
	isFirst := n.Peer().Status.ID == ""
	if !n.silence.Clear(m.logger, "this front end can reach the node again", attributes...) && isFirst {
		m.logger.Info("connected to a node", attributes...)
	}
}

// logViewLocked logs the conditions of the cluster that v shows.
func (m *Tracker) logViewLocked(v *View) {
	m.logMajorityLocked(v)
	if !v.IsInTouch() { // without a majority, nothing is known about the rest
		return
	}

	switch v.Short {
	case "":
		m.log.shortage.Clear(m.logger, "the shortage on the nodes is over; sales can resume")
	case "memory":
		m.log.shortage.Report(m.logger, slog.LevelError, "sales have stopped, because the nodes are nearly out of memory",
			"short", v.Short, "advice", "Archive past events with demsctl event archive, or add memory.")
	default:
		m.log.shortage.Report(m.logger, slog.LevelError, "sales have stopped, because the nodes are nearly out of disk space",
			"short", v.Short, "advice", "Free up space on the disks that hold the data directories.")
	}

	for _, member := range v.Configuration.Members {
		m.logMemberLocked(v, member)
	}
}

// logMajorityLocked logs when this front end loses the majority, and when it regains it.
func (m *Tracker) logMajorityLocked(v *View) {
	const check = "Check that the nodes are running, that their UDP ports can be reached, and that no certificate has expired."

	if v.IsTooOld() { // LevelGate logs the cause
		return
	}
	if !v.HasVoters() {
		m.log.unknown.Report(m.logger, slog.LevelError,
			"this front end has not reached a majority of the nodes since it started, so it cannot sell",
			"advice", check+" "+NodesHint)
		return
	}
	m.log.unknown.Clear(m.logger, "this front end has reached a majority of the nodes; sales can begin")

	if v.IsInTouch() {
		m.log.majority.Clear(m.logger, "this front end has regained the majority of the nodes; sales can resume")
		return
	}

	var unreachable []cluster.NodeID
	advice := check
	for _, n := range v.Voters {
		switch peer := n.Peer(); {
		case !peer.Answers:
			unreachable = append(unreachable, n.Name())
		case peer.Status.Topology.Index > v.Configuration.Index: // the only sign that the members have changed
			advice = check + " " + NodesHint
		}
	}
	m.log.majority.Report(m.logger, slog.LevelError,
		"this front end has lost the majority of the nodes, so its sales have stopped",
		"unreachable", unreachable, "reachable", len(v.Voters)-len(unreachable), "needed", v.Majority(), "advice", advice)
}

// logMemberLocked logs when the other nodes have convicted member, and when it has been replaced or agrees with the
// majority again. A replacement that an operator has requested (ByHand) is not logged as a conviction. A whole
// replacement can happen between two polls, in which case only the higher incarnation shows it.
func (m *Tracker) logMemberLocked(v *View, member cluster.Member) {
	mostSay := func(holds func(cluster.MemberStatus) bool) bool {
		return v.MostReport(func(status *cluster.NodeStatus) bool {
			return slices.ContainsFunc(status.MemberStatuses, func(s cluster.MemberStatus) bool {
				return s.Node == member.ID && holds(s)
			})
		})
	}

	replacement := m.log.faulty.Of(member.ID)
	switch {
	case mostSay(func(s cluster.MemberStatus) bool { return s.Condition != cluster.Correct && !s.ByHand }):
		replacement.Report(m.logger, slog.LevelWarn,
			"a node was convicted as faulty; sales continue as long as a majority works", "nodeID", member.ID)

	case member.Suffrage == cluster.Voter && mostSay(func(s cluster.MemberStatus) bool { return s.Condition == cluster.Correct }):
		const replaced = "a node was replaced: it has the majority's data, and is a voting member again"
		isReplaced := member.Incarnation > cmp.Or(m.log.replaced[member.ID], member.Incarnation)
		m.log.replaced[member.ID] = member.Incarnation

		if !isReplaced {
			replacement.Clear(m.logger, "the convicted node agrees with the majority again", "nodeID", member.ID)
		} else if !replacement.Clear(m.logger, replaced, "nodeID", member.ID, "incarnation", member.Incarnation) {
			m.logger.Info(replaced, "nodeID", member.ID, "incarnation", member.Incarnation)
		}
	}
}

// logMembers logs the voters of after, a configuration that the front end has just accepted, if they differ from those
// of before.
func (m *Tracker) logMembers(before, after *quorum.Configuration) {
	if slices.Equal(quorum.VotersOf(before.Members), quorum.VotersOf(after.Members)) { // the voters are unchanged
		return
	}

	var voters []cluster.NodeID
	for _, voter := range quorum.VotersOf(after.Members) {
		voters = append(voters, voter.Node)
	}
	m.logger.Info("a majority reports these voting members", "index", after.Index, "voters", len(voters), "nodeIDs", voters)
}
