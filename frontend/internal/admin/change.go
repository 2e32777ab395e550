package admin

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"dems"
	"dems/cluster"
	"dems/frontend/internal/members"
	"dems/frontend/internal/writes"
	"dems/quorum"
)

// Change implements frontend.Core.Change.
func (o *Operator) Change(ctx context.Context, change cluster.Change) (cluster.Changed, error) {
	if err := change.Check(); err != nil {
		return cluster.Changed{}, dems.Errorf(dems.MalformedRequest, "%v.", err)
	}

	var err error
	if change.Kind == cluster.Raise { // it is also how an operator gets older nodes to the floor
		change.Level = cmp.Or(change.Level, cluster.MaxLevel)
		_, err = o.Members.AwaitVoters(ctx, o.Workers)
	} else {
		err = o.Level.Require(ctx, change.Needs())
	}
	if err != nil {
		return cluster.Changed{}, err
	}
	if change.Kind == cluster.AcceptLoss {
		// The leader's time is not enough, because a clock may have been wrong before the rollback, or be wrong since.
		lost, _ := o.Rollback.Loss()
		change.Before = lost.At
	}
	if change.Level > cluster.MaxLevel {
		reason := fmt.Sprintf("front end %s runs version %.64q, whose highest level is %d", o.FrontEnd, o.Version,
			cluster.MaxLevel)
		blocked := quorum.RaiseBlocked(change.Level, reason)
		return cluster.Changed{}, dems.Errorf(blocked.Code, "%s", blocked.Detail)
	}

	var changed cluster.Changed
	mayBeMade := false // an attempt had an unknown outcome, so the change may be in the log
	err = o.askLeader(ctx, func(ctx context.Context, leader *members.Node) (final, retry error) {
		to := writes.Target{Leader: leader, Node: leader}
		if view := o.Members.View(); view.HasLeader() {
			// The request may have to go through a relay, which is a voter that forwards it to the leader. If the
			// leader has moved to another address, this front end cannot reach it, and this change may be the one that
			// records the new address.
			to = o.Targets.Choose(view)
		}

		changed, retry = o.askChange(ctx, to.Node, &change)
		if retry != nil {
			o.Targets.Avoid(to)
		}
		mayBeMade = mayBeMade || retry != nil && cluster.KindOf(retry) == cluster.UnknownOutcome
		if changed.Code != dems.OK {
			return dems.Errorf(changed.Code, "%s", changed.Detail), nil
		}
		return nil, retry
	})
	// A rejection is final. Unavailable promises that nothing has changed, so after an attempt with an unknown outcome,
	// it becomes Indeterminate below.
	if err != nil && (!mayBeMade || dems.CodeOf(err) != dems.Unavailable) {
		return cluster.Changed{}, err
	}

	if err == nil && o.awaitTopology(ctx, changed.Index) {
		return changed, nil
	}
	return cluster.Changed{}, dems.Errorf(dems.Indeterminate, "The change may or may not have been made. It is safe to retry.")
}

// askChange sends change to leader, which may also be a relay. If the change is rejected, the result has the code, and
// the error is nil.
func (o *Operator) askChange(
	ctx context.Context, leader *members.Node, change *cluster.Change,
) (cluster.Changed, error) {
	status, err := members.AskStatus(ctx, leader) // it may have been upgraded since the last poll
	if err != nil {
		return cluster.Changed{}, cluster.NewReplicaError(cluster.NotApplied, err)
	}

	switch current := status.Topology.Level; {
	case change.Kind != cluster.Raise:
	case change.Level < current:
		return quorum.LevelNeverFalls(current, change.Level), nil
	case change.Level > status.MaxLevel: // the leader could not decode the raise
		return quorum.RaiseBlocked(change.Level, o.blockingNodes(ctx, &status, change.Level)...), nil
	}

	changed, err := leader.Replica.Change(ctx, *change)
	if cluster.KindOf(err) == cluster.BadRequest {
		_, reason := members.Refusal(err)
		return cluster.Refusef(dems.UnsafeChange, "The nodes rejected the change: %s.", reason), nil
	}
	return changed, err
}

// blockingNodes returns the reasons why the feature level cannot be raised to the level to: one for leader, whose
// version is too old, and one for each other member that is too old or does not respond. The leader normally provides
// this list, but a leader that does not know the level cannot.
func (o *Operator) blockingNodes(ctx context.Context, leader *cluster.NodeStatus, to cluster.Level) []string {
	const old = "node %s runs version %.64q"
	reasons := []string{fmt.Sprintf(old, leader.ID, leader.Version)}

	view := o.Members.View()
	others := slices.DeleteFunc(view.Distinct(), func(n *members.Node) bool {
		return n.Is(leader.ID) || view.Suffrage(n) == cluster.None
	})
	for n, got := range members.All(ctx, o.Workers, others, members.AskStatus) {
		switch {
		case got.Err != nil:
			reasons = append(reasons, fmt.Sprintf("node %s does not respond", n.Name()))
		case got.Value.MaxLevel < to:
			reasons = append(reasons, fmt.Sprintf(old, n.Name(), got.Value.Version))
		}
	}

	slices.Sort(reasons)
	return reasons
}

// awaitTopology waits until a majority reports the topology at index, or a later one. It reports false if ctx is done
// or the front end stops first.
func (o *Operator) awaitTopology(ctx context.Context, index uint64) bool {
	ctx, cancel := o.Workers.Bind(ctx)
	defer cancel()

	_, ok := o.Members.Await(ctx, func(v *members.View) bool { return v.Configuration.Topology.Index >= index })
	return ok
}
