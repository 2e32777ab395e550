package repair

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"dems/cluster"
	"dems/internal/peer/confirm"
	"dems/quorum"
)

// Steps lists the steps of a replacement at which Config.Failpoint is called, in order. The last two happen on the node
// that is being replaced, and the others on the leader. On the replaced node, storage.Steps follow.
var Steps = []string{
	"hand-over", "remove", "removed", "add-nonvoter", "nonvoter-added", "compare", "add-voter", "voter-added",
	"learn", "learned",
}

const (
	// idleInterval is how often the leader checks whether to replace a node, unless it is woken
	// earlier.
	idleInterval = 500 * time.Millisecond
	// busyInterval is how often the leader checks during a replacement.
	busyInterval = 20 * time.Millisecond
	// compareTimeout is how long a new incarnation has to reach the index at which states are
	// compared.
	compareTimeout = 2 * time.Second
)

// replace carries out replacements, additions and removals step by step while this node leads, until ctx ends. Each
// step follows from the replicated state alone, so the next leader can continue wherever this one stops.
func (m *Manager) replace(ctx context.Context) {
	loop := replacementLoop{log: replacementLog{members: map[cluster.NodeID]*memberLog{}}}
	for {
		interval := idleInterval
		roster := m.config.Node.Roster()
		m.logMembers(&loop.log, &roster)

		// A replacement concerns followers, too, because the convicted node may be the leader. Only the leader has
		// anything to do when an operator adds or removes a node.
		isReplacing := !roster.Settled() // a node is convicted or is being replaced
		if isReplacing || m.leadsChange(&roster) {
			m.deposeConvictedLeader(ctx, &loop, &roster)
			if needsOperator := m.takeNextStep(ctx, &loop.log, &roster); !needsOperator {
				interval = busyInterval
			}
		} else {
			m.logNoDelay(&loop.log)
		}

		if !m.replacementDue.Wait(ctx, interval) {
			return
		}
	}
}

// replacementLoop is what replace remembers between rounds. The steps of a replacement don't depend on it.
type replacementLoop struct {
	convictedLeader quorum.StubbornLeader // times how long a convicted leader has stayed in office
	log             replacementLog
}

// leadsChange reports whether this node leads while a node is being added or removed.
func (m *Manager) leadsChange(roster *quorum.Roster) bool {
	return m.config.Node.IsLeader() && len(roster.Changing()) > 0
}

// deposeConvictedLeader campaigns against a convicted leader that has not handed over in time. That leader's state is
// wrong, so it may not even know of its conviction.
func (m *Manager) deposeConvictedLeader(ctx context.Context, loop *replacementLoop, roster *quorum.Roster) {
	node := m.config.Node
	leader := node.Leader()
	term := node.Term()
	if loop.convictedLeader.Due(roster, leader, m.config.ID, term, time.Now()) {
		m.steps.Of("depose "+string(leader)).Occur(m.logger, slog.LevelWarn,
			"the leader was convicted but has not stepped down, so this node is starting an election", "leader", leader, "term", term)
		node.ForceElection(ctx, cluster.Suspicion{Leader: leader, Term: term})
	}
}

// takeNextStep takes one step of a replacement or membership change, if this node is the leader. A step that fails is
// only logged, because the next round plans again. takeNextStep reports whether only an operator can help, in which
// case the caller needn't retry quickly.
func (m *Manager) takeNextStep(ctx context.Context, log *replacementLog, roster *quorum.Roster) (needsOperator bool) {
	// The roster of a leader that is still replaying its log may show a replacement that ended long ago.
	if !m.config.Node.IsLeader() || !m.config.Node.IsReady() {
		log.delay = nil // another leader takes over the delayed step, so this node couldn't log the end of the delay
		return false
	}

	step := m.plan(ctx, roster)
	err := m.carryOut(ctx, &step, roster)
	if isStopping := ctx.Err() != nil; !isStopping {
		m.logStep(log, roster, &step, err)
	}
	return errors.Is(err, errSecondNodeDiffers)
}

// plan returns the next step that follows from roster.
func (m *Manager) plan(ctx context.Context, roster *quorum.Roster) quorum.Step {
	view := m.view(ctx, roster)
	step := quorum.Plan(view)
	step.Planned = roster.Index // Node.Change drops the step if the roster has changed while the peers were asked

	// The plan rests on this node's state, which may be wrong. A removal makes a node discard its data, so the other
	// voters have to agree first.
	if step.Action == quorum.Remove && !view.ConfirmsRemoval(step.Node) {
		step.Action = quorum.Wait
		step.Reason = "too few voters confirm that it has to leave"
	}
	return step
}

// carryOut carries out step, which was planned from roster.
func (m *Manager) carryOut(ctx context.Context, step *quorum.Step, roster *quorum.Roster) error {
	switch step.Action {
	case quorum.HandOver:
		return m.handOver(ctx, step.To, roster)
	case quorum.Remove:
		return m.changeConfiguration(ctx, step, roster, "remove", "removed")
	case quorum.AddNonvoter:
		return m.changeConfiguration(ctx, step, roster, "add-nonvoter", "nonvoter-added")
	case quorum.Compare:
		return m.promoteIfRight(ctx, step, roster)
	default: // quorum.Wait
		return nil
	}
}

// handOver transfers leadership to successor, which then removes this node.
func (m *Manager) handOver(ctx context.Context, successor cluster.NodeID, roster *quorum.Roster) error {
	m.failpoint("hand-over")
	why := "this node is being removed"
	if roster.IsConvicted(m.config.ID) {
		why = "this node was convicted"
	}
	m.steps.Of(why).Occur(m.logger, slog.LevelWarn, why+"; handing leadership over", "to", successor)
	return m.config.Node.HandOver(ctx, successor)
}

// promoteIfRight makes the nonvoter of step a voter if it has the majority's state.
func (m *Manager) promoteIfRight(ctx context.Context, step *quorum.Step, roster *quorum.Roster) error {
	m.failpoint("compare")
	equal, err := m.compare(ctx, step, roster)
	switch {
	case err != nil: // the outcome is not known yet, so the next round compares again
		return err
	case equal:
		return m.changeConfiguration(ctx, step, roster, "add-voter", "voter-added")
	default:
		// The node has started empty, as a replacement or as a new node, and has reached a wrong state. There are no
		// verdicts on a nonvoter, so the leader convicts it. The conviction counts as automatic, so a node that keeps
		// doing this ends up in quarantine.
		return m.record(ctx, cluster.Entry{Kind: cluster.ReplacementEntry, Replacement: cluster.Replacement{
			Node: step.Node, Incarnation: step.Incarnation, By: string(m.config.ID), Automatic: true, Time: m.Now(),
			Cause: "its state differs from the majority's after it has caught up",
		}})
	}
}

// changeConfiguration carries out a step that changes Raft's configuration. before and after are the failpoints around
// it.
func (m *Manager) changeConfiguration(
	ctx context.Context, step *quorum.Step, roster *quorum.Roster, before, after string,
) error {
	m.failpoint(before)
	who := cluster.Incarnation{Node: step.Node, Number: step.Incarnation}
	m.steps.Of(before+" "+who.String()).Occur(m.logger, slog.LevelInfo, stepMessages[step.Action], "step", before, "node", who)
	err := m.config.Node.Change(ctx, step, roster.Configuration)
	m.failpoint(after)
	return err
}

// compare compares the state of the nonvoter of step with those of the voters, at the index of roster. It reports
// whether a majority has the same digest there. An error means that this is not known yet.
func (m *Manager) compare(ctx context.Context, step *quorum.Step, roster *quorum.Roster) (equal bool, err error) {
	ctx, cancel := context.WithTimeout(ctx, compareTimeout)
	defer cancel()

	digest, err := m.digestOfNonvoter(ctx, step, roster.Index)
	if err != nil {
		return false, err
	}

	// The nonvoter counts as one of the voters here: its state comes from the log and from a snapshot that a majority
	// has confirmed. So it can decide between two voters of which one is wrong.
	voters := quorum.VotersOf(roster.Members)
	count := quorum.NewDigestCount(digest, len(voters)+1)
	count.Add(digest)
	isDecided, _ := confirm.Majority(ctx, count, m.peersOf(voters), roster.Index, confirm.AnyError)

	switch {
	case !isDecided && count.Disputed() && isSecondNode(roster, step.Node): // no third node will ever decide
		return false, errSecondNodeDiffers
	case !isDecided: // no digest has a majority, which proves nothing against the nonvoter
		return false, fmt.Errorf("%d of %d voters have its state at index %d, which is no majority", count.Same()-1,
			len(voters), roster.Index)
	case !count.Confirmed(): // a majority has a different digest
		return false, nil
	default: // the state is right, but a voter must also know which commands the others skip because of a bug
		return true, m.checkRefusals(ctx, step.Node, roster)
	}
}

// digestOfNonvoter returns the state that the nonvoter of step has at index. It waits until the node has got that far.
func (m *Manager) digestOfNonvoter(ctx context.Context, step *quorum.Step, index uint64) (cluster.Digest, error) {
	peer := m.peer(step.Node)
	if peer == nil {
		return cluster.Digest{}, fmt.Errorf("%s: %w", step.Node, errNotConfigured)
	}

	status, err := peer.Status(ctx)
	if err != nil {
		return cluster.Digest{}, err
	}
	if status.Incarnation != step.Incarnation { // the state of another incarnation says nothing about this one
		return cluster.Digest{}, fmt.Errorf("%s runs as incarnation %d", step.Node, status.Incarnation)
	}

	digest, err := confirm.DigestAt(ctx, peer, index, confirm.AnyError)
	if err != nil {
		return cluster.Digest{}, fmt.Errorf("its state at index %d: %w", index, err)
	}
	return digest, nil
}

// Replace starts the replacement of the node id at an operator's request. by says who asked, as in "alice via fe1". It
// returns when the request is in the log, and doesn't wait until the replacement is done.
func (m *Manager) Replace(ctx context.Context, id cluster.NodeID, by string) error {
	roster := m.config.Node.Roster()
	status, known := roster.Of(id)
	if !known {
		return cluster.NewReplicaError(cluster.BadRequest, fmt.Errorf("%s has never been a member", id))
	}

	// The leader checks this again before the removal. Checking now tells the operator, who would otherwise wait in vain.
	if reason := m.view(ctx, &roster).CannotSpare(id, true); reason != "" {
		return cluster.NewReplicaError(cluster.BadRequest, errors.New(reason))
	}
	// The console recognises a manual replacement by the text of Cause.
	return m.record(ctx, cluster.Entry{Kind: cluster.ReplacementEntry, Replacement: cluster.Replacement{
		Node: id, Incarnation: status.Incarnation, By: by, Cause: "asked for by an operator", Time: m.Now(),
	}})
}
