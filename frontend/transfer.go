package frontend

import (
	"context"

	"dems"
	"dems/cluster"
	"dems/internal/planted"
	"dems/quorum"
)

// Transfer implements Cluster. It asks a leader to hand over only once: each attempt pauses the writes.
func (c *Core) Transfer(ctx context.Context, to cluster.NodeID) error {
	var successor *node // nil: any
	if to != "" {
		found, err := c.awaitNode(ctx, to)
		if err != nil {
			return err
		}
		successor = found
	}

	var asked *node // the leader that may have handed over
	isDone := func(leader *node) bool {
		if to != "" {
			return leader.is(to)
		}
		return asked != nil && leader != asked
	}

	err := c.askLeader(ctx, func(ctx context.Context, leader *node) (final, retry error) {
		status, err := askStatus(ctx, leader)
		if err != nil || isDone(leader) {
			return nil, err
		}
		if err := checkSuccessor(ctx, successor, &status); err != nil {
			return err, nil
		}

		asked = leader
		err = leader.replica.Transfer(ctx, to)
		if err == nil {
			return nil, nil
		}

		switch kind, reason := refusal(err); kind {
		case cluster.BadRequest:
			return cannotLead(to, reason), nil
		case cluster.UnknownOutcome:
			return dems.Errorf(dems.Indeterminate,
				"Node %s may have handed over or not; look at GET /v1/cluster before you ask again.", leader.name()), nil
		}
		return nil, err
	})
	if err != nil {
		return err
	}
	return c.awaitLeader(ctx, isDone)
}

// checkSuccessor returns an error if a node certainly cannot take over from a leader. Leaders of
// earlier versions do not check that it answers, and stop all writes for it.
func checkSuccessor(ctx context.Context, successor *node, leader *cluster.NodeStatus) error {
	if successor == nil {
		return nil
	}

	id, roster := successor.name(), quorum.Roster{MemberStatuses: leader.MemberStatuses}
	switch {
	case !quorum.VotersOf(leader.Members).Has(id):
		return dems.Errorf(dems.NotFound, "Node %s cannot lead: it is no voter of the cluster.", id)
	case roster.IsConvicted(id):
		return dems.Errorf(dems.NotFound, "Node %s cannot lead: it is to be replaced, and would hand over at once.", id)
	}

	if _, err := askStatus(ctx, successor); err != nil && !planted.Has(planted.StuckTransfer) {
		return cannotLead(id, "it does not answer")
	}
	return nil
}

func cannotLead(id cluster.NodeID, reason string) error {
	if id == "" {
		return dems.Errorf(dems.UnsafeChange, "No other node can lead now: %s. The leader stays.", reason)
	}
	return dems.Errorf(dems.UnsafeChange, "Node %s cannot lead now: %s. The leader stays.", id, reason)
}

// awaitLeader waits until this front end knows the leader that an operator has asked for.
func (c *Core) awaitLeader(ctx context.Context, isWanted func(leader *node) bool) error {
	ctx, cancel := c.workers.bind(ctx)
	defer cancel()

	c.members.burst()
	if _, ok := c.members.await(ctx, func(v *view) bool { return v.hasLeader() && isWanted(v.leader) }); !ok {
		return dems.Errorf(dems.Unavailable, "The leader has handed over, but no new leader is known yet.")
	}
	return nil
}
