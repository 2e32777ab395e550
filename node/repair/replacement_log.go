package repair

import (
	"errors"
	"fmt"
	"log/slog"
	"time"

	"dems/cluster"
	"dems/internal/program/condition"
	"dems/internal/trouble"
	"dems/quorum"
)

// stepGrace is how long a step of a replacement or membership change may wait or keep failing before that is logged.
const stepGrace = 3 * time.Second

// errSecondNodeDiffers means that the only voter and the node that is being added have different states.
var errSecondNodeDiffers = errors.New("its state differs from that of the only voting member")

// replacementLog tracks what has been logged about replacements and membership changes, so that the end of each
// condition can be logged too. Only the goroutine of replace uses it.
type replacementLog struct {
	members map[cluster.NodeID]*memberLog
	delay   *condition.Condition // the leader's next step has to wait or fails; nil while this node takes no steps
	second  condition.Condition  // the second node of a cluster cannot become a voter; see isSecondNode
}

// memberLog tracks what has been logged about one member.
type memberLog struct {
	of         string // the incarnation that is being replaced, which is logged under the key "of"; "" if none is
	replacing  condition.Condition
	quarantine condition.Condition
}

// isSecondNode reports whether the node id is being added to a cluster with a single voter. If that node is faulty,
// only an operator can help. One voter cannot outvote it, and it cannot be replaced, because a node empties its data
// directory only if at least two others confirm its removal.
func isSecondNode(roster *quorum.Roster, id cluster.NodeID) bool {
	voters := quorum.VotersOf(roster.Members)
	return len(voters) == 1 && !voters.Has(id) && roster.Topology.Site(id).Phase == cluster.Joining
}

// logMembers logs when the replacement of a member begins and ends. Every node does so, so that an operator finds these
// events in any node's log.
func (m *Manager) logMembers(log *replacementLog, roster *quorum.Roster) {
	if !m.config.Node.IsReady() { // it is replaying replacements that ended long ago
		return
	}

	for _, status := range roster.MemberStatuses {
		if log.members[status.Node] == nil {
			log.members[status.Node] = &memberLog{}
		}
		if status.Condition != cluster.Correct && isSecondNode(roster, status.Node) {
			m.reportSecondNode(log, status.Node, "it is stuck or faulty")
			continue
		}
		m.logMember(log.members[status.Node], &status)
	}

	for id, member := range log.members {
		if _, isKnown := roster.Of(id); !isKnown {
			member.replacing.Clear(m.logger, "the node that was being replaced was permanently removed", "of", member.of)
			delete(log.members, id)
		}
	}
	if len(roster.Changing()) == 0 {
		m.cannotJoin.Store(nil)
		log.second.Clear(m.logger, "the addition of the second node is no longer pending; another node can be added")
	}
}

// logMember logs the condition in status if it has changed.
func (m *Manager) logMember(log *memberLog, status *cluster.MemberStatus) {
	if log.of == "" {
		who := cluster.Incarnation{Node: status.Node, Number: status.Incarnation}
		// Once a node has been removed, its status already has the number of its next incarnation.
		if status.Condition != cluster.Correct && status.Condition != cluster.Convicted {
			who.Number--
		}
		log.of = who.String()
	}

	if status.Condition == cluster.Quarantined {
		log.quarantine.Report(m.logger, slog.LevelError,
			"a node was faulty too often and is quarantined; sales continue as long as a majority works",
			"topic", "quarantine", "of", log.of,
			"advice", fmt.Sprintf("repair its machine, then run demsctl cluster replace %s", status.Node))
		return
	}
	log.quarantine.Clear(m.logger, "a node is no longer quarantined", "topic", "quarantine", "of", log.of)

	switch {
	case status.Condition == cluster.Correct:
		now := cluster.Incarnation{Node: status.Node, Number: status.Incarnation}.String()
		message := "the replacement is complete: the node has the majority's data, and is a voting member again"
		if now == log.of {
			message = "the convicted node agrees with the majority again, and is not replaced"
		}
		log.replacing.Clear(m.logger, message, "topic", "replacement", "of", log.of, "now", now)
		log.of = ""
	// This is the new incarnation. The previous one has already logged the reason for the replacement.
	case status.Node == m.config.ID && status.Condition == cluster.Rejoining:
		log.replacing.Report(m.logger, slog.LevelInfo, "this node has a new copy of the data, which the leader is checking",
			"of", log.of)
	case status.ByHand:
		log.replacing.Report(m.logger, slog.LevelInfo,
			"a node is being replaced at an operator's request; sales continue as long as a majority works",
			"topic", "request", "of", log.of)
	default:
		log.replacing.Report(m.logger, slog.LevelWarn,
			"a node was convicted as faulty, and will be replaced automatically; sales continue as long as a majority works",
			"topic", "conviction", "of", log.of)
	}
}

// reportSecondNode logs that the second node, id, is faulty, and records that for CannotJoin.
func (m *Manager) reportSecondNode(log *replacementLog, id cluster.NodeID, because any) {
	advice := trouble.SecondNodeAdvice(id)
	m.cannotJoin.Store(new(cluster.Problemf(cluster.CannotJoin,
		"The second node, %s, cannot become a voting member, because %v. Sales continue without it. To repair this, %s.",
		id, because, advice)))
	log.second.Report(m.logger, slog.LevelError, "the second node cannot become a voting member; sales continue without it",
		"of", id, "because", because, "advice", advice)
}

// CannotJoin returns the problem of a cluster whose second node is faulty, or nil.
func (m *Manager) CannotJoin() *cluster.Problem { return m.cannotJoin.Load() }

// logStep logs why step has to wait, or that it has failed with err, once that has lasted for stepGrace.
func (m *Manager) logStep(log *replacementLog, roster *quorum.Roster, step *quorum.Step, err error) {
	if log.delay == nil {
		log.delay = &condition.Condition{Grace: stepGrace}
	}

	status, _ := roster.Of(step.Node)
	switch {
	case errors.Is(err, errSecondNodeDiffers):
		m.reportSecondNode(log, step.Node, err)
	case status.Condition != cluster.Correct && isSecondNode(roster, step.Node): // logMembers has logged advice
	case err != nil:
		log.delay.Report(m.logger, slog.LevelWarn, "a step in replacing, adding or removing a node keeps failing",
			"step", step.Action, "of", step.Node, "error", err)
	case step.Reason != "":
		log.delay.Report(m.logger, slog.LevelInfo, "replacing, adding or removing a node has to wait",
			"of", step.Node, "because", step.Reason)
	default:
		m.logNoDelay(log)
	}
}

func (m *Manager) logNoDelay(log *replacementLog) {
	if log.delay != nil {
		log.delay.Clear(m.logger, "replacing, adding or removing a node is no longer held up")
	}
}

// stepMessages describe the changes of Raft's configuration.
var stepMessages = map[quorum.Action]string{
	quorum.Remove:      "removing a node from the cluster's members",
	quorum.AddNonvoter: "adding a node as a non-voting member, so that it can copy the data",
	quorum.Compare:     "making a node a voting member, because its data matches the majority's",
}
