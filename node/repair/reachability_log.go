package repair

import (
	"log/slog"
	"time"

	"dems/cluster"
	"dems/internal/program/condition"
	"dems/quorum"
)

const (
	// unreachableGrace is how long a peer may fail to respond before that is logged. It avoids warnings while the
	// servers of a cluster start one after another.
	unreachableGrace = 2 * time.Second
	// shortestPause is how long the process must have been frozen for that to be logged.
	shortestPause = 5 * time.Second
)

// reachabilityLog tracks which problems with reaching other nodes have been logged, so that the end of each can be
// logged too. Each condition.Condition logs one problem, without repeating it in every round. Only watchHealth uses a
// reachabilityLog.
type reachabilityLog struct {
	peers    map[cluster.NodeID]*condition.Condition // a peer doesn't respond
	majority condition.Condition                     // this node cannot reach a majority
}

func newReachabilityLog() *reachabilityLog {
	return &reachabilityLog{peers: map[cluster.NodeID]*condition.Condition{}, majority: condition.Condition{Grace: unreachableGrace}}
}

// logPeers logs which peers do not respond, and why. Every peer that was asked is in statuses or in failures.
func (m *Manager) logPeers(log *reachabilityLog, statuses map[cluster.NodeID]cluster.NodeStatus, failures map[cluster.NodeID]error) {
	for id, err := range failures {
		if log.peers[id] == nil {
			log.peers[id] = &condition.Condition{Grace: unreachableGrace}
		}
		log.peers[id].Report(m.logger, slog.LevelWarn, "this node cannot reach another node", "peer", id, "error", err)
	}

	for id, silence := range log.peers {
		if _, responds := statuses[id]; responds {
			silence.Clear(m.logger, "this node can reach the other node again", "peer", id)
		} else if failures[id] == nil {
			silence.Clear(m.logger, "the unreachable node is no longer part of the cluster", "peer", id)
			delete(log.peers, id)
		}
	}
}

// logMajority logs when this node can no longer reach a majority of the voters, and when it can again.
func (m *Manager) logMajority(log *reachabilityLog, statuses map[cluster.NodeID]cluster.NodeStatus) {
	// A leader without a majority steps down within the election timeout. So a leader counts as proof of one, even if
	// the peers are too distant or too busy to return their status in time.
	if leader := m.config.Node.Leader(); leader != "" {
		log.majority.Clear(m.logger, "this node has regained the majority, and the cluster has a leader; sales can resume",
			"topic", "majority", "leader", leader)
		return
	}

	voters := m.voters(statuses)
	var unreachable, empty, restored []cluster.NodeID
	for _, id := range voters {
		switch status, responds := statuses[id]; {
		case id == m.config.ID:
		case !responds:
			unreachable = append(unreachable, id)
		case status.Fresh && status.Applied > 0: // it has a backup's data, but is still waiting to bootstrap
			restored = append(restored, id)
		case status.Fresh: // it has lost its data or is waiting to bootstrap, so it can't help to elect a leader
			empty = append(empty, id)
		}
	}
	reachable, needed := len(voters)-len(unreachable), quorum.Majority(len(voters))
	// Enough voters are reachable, so an election is under way. An outage that was logged isn't over until the election
	// succeeds.
	if reachable-len(empty)-len(restored) >= needed {
		return
	}

	attributes := []any{"topic", "majority", "unreachable", unreachable, "reachable", reachable, "needed", needed}
	if len(empty) > 0 {
		attributes = append(attributes, "withoutData", empty)
	}
	if len(restored) > 0 {
		attributes = append(attributes, "restored", restored)
	}
	log.majority.Report(m.logger, slog.LevelError,
		"this node has lost the majority; sales have stopped, unless the other nodes still reach each other", attributes...)
}

// voters returns the voting members, as far as this node knows them.
func (m *Manager) voters(statuses map[cluster.NodeID]cluster.NodeStatus) (ids []cluster.NodeID) {
	if !m.config.Node.IsReady() { // it has not replayed its log, so its state may have no members yet
		return m.electorate(statuses)
	}
	for _, voter := range quorum.VotersOf(m.config.Node.Roster().Members) {
		ids = append(ids, voter.Node)
	}
	return ids
}

// logPause logs that the process was frozen, if a round of watchHealth has taken much too long. late is how much longer
// than healthInterval the round took. Without this line, the node's log would have no trace of an outage that the node
// caused.
func (m *Manager) logPause(late time.Duration) {
	if late >= shortestPause {
		m.logger.Warn("this node was frozen and could not respond: its process was paused, or its machine stalled",
			"duration", late.Round(time.Second))
	}
}
