package repair

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"dems/cluster"
	"dems/internal/peer/confirm"
	"dems/quorum"
)

// Steps are the steps of a replacement at which Config.Failpoint is called, in order: first those
// of the leader, then those of the node that is replaced. They end where storage.Steps begin.
var Steps = []string{
	"hand-over", "remove", "removed", "add-nonvoter", "nonvoter-added", "compare", "add-voter", "voter-added",
	"learn", "learned",
}

const (
	// idleInterval is how often the leader checks whether to replace a node, unless it is woken
	// earlier.
	idleInterval = 500 * time.Millisecond
	// busyInterval is how often it checks during a replacement.
	busyInterval = 20 * time.Millisecond
	// compareTimeout is how long a new incarnation has to reach the index at which states are
	// compared.
	compareTimeout = 2 * time.Second
)

// replace takes replacements, additions and removals from step to step while this node leads, until
// ctx ends. It remembers nothing between steps: the next one follows from replicated state.
func (m *Manager) replace(ctx context.Context) {
	reason, node := "", m.config.Node
	var stubborn quorum.StubbornLeader
	for {
		interval := idleInterval
		if roster := node.Roster(); !roster.Settled() || node.IsLeader() && len(roster.Changing()) > 0 {
			interval = busyInterval
			leader, term := node.Leader(), node.Term()
			if stubborn.Due(&roster, leader, m.config.ID, term, time.Now()) {
				m.logger.Warn("the leader was convicted and does not hand over", "leader", leader, "term", term)
				node.ForceElection(ctx, cluster.Suspicion{Leader: leader, Term: term})
			}
			if node.IsLeader() && node.IsReady() {
				step := m.plan(ctx, &roster)
				if step.Action == quorum.Wait && step.Reason != reason {
					m.logger.Info("the replacement or change waits", "of", step.Node, "because", step.Reason)
				}
				reason = step.Reason
				if err := m.act(ctx, &step, &roster); err != nil && ctx.Err() == nil {
					m.logger.Info("replacement", "step", step.Action, "of", step.Node, "error", err)
				}
			}
		}
		if !m.replacementDue.Wait(ctx, interval) {
			return
		}
	}
}

// plan returns the next step that follows from roster.
func (m *Manager) plan(ctx context.Context, roster *quorum.Roster) quorum.Step {
	view := m.view(ctx, roster)
	step := quorum.Plan(view)
	step.Planned = roster.Index
	if step.Action == quorum.Remove && !view.ConfirmsRemoval(step.Node) {
		step.Action, step.Reason = quorum.Wait, "too few voters confirm that it has to leave"
	}
	return step
}

func (m *Manager) act(ctx context.Context, step *quorum.Step, roster *quorum.Roster) error {
	switch step.Action {
	case quorum.HandOver:
		m.failpoint("hand-over")
		why := "this node is being removed"
		if roster.IsConvicted(m.config.ID) {
			why = "this node was convicted"
		}
		m.logger.Warn(why+"; handing leadership over", "to", step.To)
		return m.config.Node.HandOver(ctx, step.To)
	case quorum.Remove:
		return m.change(ctx, step, roster, "remove", "removed")
	case quorum.AddNonvoter:
		return m.change(ctx, step, roster, "add-nonvoter", "nonvoter-added")
	case quorum.Compare:
		m.failpoint("compare")
		equal, err := m.compare(ctx, step, roster)
		if err != nil {
			return err
		}
		if equal {
			return m.change(ctx, step, roster, "add-voter", "voter-added")
		}
		return m.record(ctx, cluster.Entry{Kind: cluster.ReplacementEntry, Replacement: cluster.Replacement{
			Node: step.Node, Incarnation: step.Incarnation, By: string(m.config.ID), Automatic: true, Time: m.Now(),
			Cause: "its state differs from the majority's after it has caught up",
		}})
	}
	return nil
}

// change does a step that changes the configuration, between two failpoints.
func (m *Manager) change(ctx context.Context, step *quorum.Step, roster *quorum.Roster, before, after string) error {
	m.failpoint(before)
	m.logger.Info("the configuration changes", "step", before,
		"node", cluster.Incarnation{Node: step.Node, Number: step.Incarnation})
	err := m.config.Node.Change(ctx, step, roster.Configuration)
	m.failpoint(after)
	return err
}

// compare compares the state of a new incarnation with those of the voters, at the index that this
// node has applied. It reports whether a majority has the same digest there. An error means that
// this is not known yet.
//
// The new incarnation counts as one of the voters: its state comes from the log and from a snapshot
// that a majority has confirmed. So it can decide between two voters of which one is wrong.
func (m *Manager) compare(ctx context.Context, step *quorum.Step, roster *quorum.Roster) (equal bool, err error) {
	ctx, cancel := context.WithTimeout(ctx, compareTimeout)
	defer cancel()
	peer := m.peer(step.Node)
	if peer == nil {
		return false, fmt.Errorf("%s: %w", step.Node, errNotConfigured)
	}
	status, err := peer.Status(ctx)
	if err != nil {
		return false, err
	}
	if status.Incarnation != step.Incarnation {
		return false, fmt.Errorf("%s runs as incarnation %d", step.Node, status.Incarnation)
	}
	theirs, err := confirm.DigestAt(ctx, peer, roster.Index, confirm.AnyError)
	if err != nil {
		return false, fmt.Errorf("its state at index %d: %w", roster.Index, err)
	}
	voters := quorum.VotersOf(roster.Members)
	count := quorum.NewDigestCount(theirs, len(voters)+1)
	count.Add(theirs)
	decided, _ := confirm.Majority(ctx, count, m.peersOf(voters), roster.Index, confirm.AnyError)
	if !decided {
		return false, fmt.Errorf("%d of %d voters have its state at index %d, which is no majority", count.Same()-1,
			len(voters), roster.Index)
	}
	if !count.Confirmed() {
		return false, nil
	}
	return true, m.checkRefusals(ctx, step.Node, roster)
}

// Confirm asks the voters among the members for their state at an index. It returns an error if a
// majority had another state: the one with the digest is wrong. It asks voters that are not there
// yet until the time is up.
//
// If too few voters know, the answer depends on whose state it is. A snapshot from the leader is
// accepted: the cluster may need this node, and its next votes are compared. A snapshot of the
// node's own state is not: it would cut the log, and could be all that another node gets later.
func (m *Manager) Confirm(
	ctx context.Context, atMost time.Duration, members []cluster.Member, index uint64, digest cluster.Digest, own bool,
) error {
	ctx, cancel := context.WithTimeout(ctx, atMost)
	defer cancel()
	defer context.AfterFunc(m.config.Work, cancel)()
	voters := quorum.VotersOf(members)
	count := quorum.NewDigestCount(digest, len(voters))
	others := slices.DeleteFunc(slices.Clone(voters), func(voter cluster.Incarnation) bool {
		return voter.Node == m.config.ID
	})
	if len(others) < len(voters) { // this node says nothing against a state that is not its own
		if had, err := m.config.Node.StateAt(ctx, index); err == nil && had == digest {
			count.Add(digest)
		}
	}
	_, _ = confirm.Majority(ctx, count, m.peersOf(others), index, confirm.AnyError) // the count says it all
	other, having := count.Contradicted()
	switch {
	case having > 0:
		return fmt.Errorf("the state at index %d has digest %s, but %d of %d voters had %s", index, digest, having,
			len(voters), other)
	case count.Confirmed():
		return nil
	case m.config.Work.Err() != nil:
		return cluster.ErrStopping
	case own:
		return fmt.Errorf("the state at index %d: %d of %d voters confirm it, %d are needed", index, count.Same(),
			len(voters), voters.Majority())
	}
	return nil
}

// Replace has a node replaced because an operator asks for it. It returns when the replacement is
// in the log, not when it is done.
func (m *Manager) Replace(ctx context.Context, id cluster.NodeID, by string) error {
	roster := m.config.Node.Roster()
	status, known := roster.Of(id)
	if !known {
		return cluster.NewReplicaError(cluster.BadRequest, fmt.Errorf("%s has never been a member", id))
	}
	if reason := m.view(ctx, &roster).CannotSpare(id, true); reason != "" {
		return cluster.NewReplicaError(cluster.BadRequest, errors.New(reason))
	}
	return m.record(ctx, cluster.Entry{Kind: cluster.ReplacementEntry, Replacement: cluster.Replacement{
		Node: id, Incarnation: status.Incarnation, By: by, Cause: "asked for by an operator", Time: m.Now(),
	}})
}
