package admin

import (
	"context"

	"dems"
	"dems/cluster"
	"dems/frontend/internal/members"
	"dems/quorum"
)

// Transfer implements frontend.Cluster.Transfer.
//
// It does not retry a transfer that the leader has rejected, or whose outcome is unknown, because each attempt pauses
// writes.
func (o *Operator) Transfer(ctx context.Context, to cluster.NodeID) error {
	var successor *members.Node // nil: any
	if to != "" {
		found, err := o.awaitNode(ctx, to)
		if err != nil {
			return err
		}
		successor = found
	}

	var asked *members.Node // the leader that was last asked to transfer leadership
	isDone := func(leader *members.Node) bool {
		if to != "" {
			return leader.Is(to)
		}
		return asked != nil && leader != asked
	}

	err := o.askLeader(ctx, func(ctx context.Context, leader *members.Node) (final, retry error) {
		status, err := members.AskStatus(ctx, leader)
		switch {
		case err != nil:
			return nil, err
		case !leader.Is(status.Leader):
			// The view is out of date. For example, the leader has just restarted, and responds as a follower.
			return nil, &cluster.ReplicaError{Kind: cluster.NotLeader, Leader: status.Leader}
		case isDone(leader):
			return nil, nil
		}

		if err := checkSuccessor(ctx, successor, &status); err != nil {
			return err, nil
		}

		asked = leader
		err = leader.Replica.Transfer(ctx, to)
		if err == nil {
			return nil, nil
		}

		switch kind, reason := members.Refusal(err); kind {
		case cluster.BadRequest:
			return cannotLead(to, reason), nil
		case cluster.UnknownOutcome:
			return dems.Errorf(dems.Indeterminate,
				"It is not known whether node %s has transferred leadership. "+
					"Check GET /v1/cluster before you retry.", leader.Name()), nil
		}
		return nil, err
	})
	if err != nil {
		return err
	}
	return o.awaitLeader(ctx, isDone)
}

// checkSuccessor returns an error if successor certainly cannot take over from leader. A nil successor stands for any
// node. The front end checks this because leaders of older versions do not: they pause all writes while they wait for a
// successor that does not respond.
func checkSuccessor(ctx context.Context, successor *members.Node, leader *cluster.NodeStatus) error {
	if successor == nil {
		return nil
	}

	id, roster := successor.Name(), quorum.Roster{MemberStatuses: leader.MemberStatuses}
	switch {
	case !quorum.VotersOf(leader.Members).Has(id):
		return dems.Errorf(dems.NotFound, "Node %s cannot become the leader: it is not a voting member of the cluster.", id)
	case roster.IsConvicted(id):
		return dems.Errorf(dems.NotFound, "Node %s cannot become the leader: it is due to be replaced, and would give up "+
			"leadership immediately.", id)
	}

	if _, err := members.AskStatus(ctx, successor); err != nil {
		return cannotLead(id, "it does not respond")
	}
	return nil
}

func cannotLead(id cluster.NodeID, reason string) error {
	if id == "" {
		return dems.Errorf(dems.UnsafeChange, "No other node can become the leader now: %s. The leader has not changed.", reason)
	}
	return dems.Errorf(dems.UnsafeChange, "Node %s cannot become the leader now: %s. The leader has not changed.", id, reason)
}

// awaitLeader waits until the view has a leader for which isWanted is true.
func (o *Operator) awaitLeader(ctx context.Context, isWanted func(leader *members.Node) bool) error {
	ctx, cancel := o.Workers.Bind(ctx)
	defer cancel()

	o.Members.Burst()
	if _, ok := o.Members.Await(ctx, func(v *members.View) bool { return v.HasLeader() && isWanted(v.Leader) }); !ok {
		return dems.Errorf(dems.Unavailable, "The leader has stepped down, but no new leader is known yet.")
	}
	return nil
}
