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
	"dems/internal/feature"
	"dems/internal/peer/replica"
	"dems/quorum"
)

// Change is frontend.Changer.Change.
func (o *Operator) Change(ctx context.Context, change cluster.Change) (cluster.Changed, error) {
	if err := change.Check(); err != nil {
		return cluster.Changed{}, dems.Errorf(dems.MalformedRequest, "%v.", err)
	}

	if change.Kind == cluster.Raise {
		change.Level = cmp.Or(change.Level, cluster.MaxLevel)
	}
	if change.Level > cluster.MaxLevel {
		reason := fmt.Sprintf("front end %s runs version %.64q, whose highest level is %d", o.FrontEnd, o.Version,
			cluster.MaxLevel)
		blocked := quorum.RaiseBlocked(change.Level, reason)
		return cluster.Changed{}, dems.Errorf(blocked.Code, "%s", blocked.Detail)
	}

	var changed cluster.Changed
	mayBeMade := false
	err := o.askLeader(ctx, func(ctx context.Context, leader *members.Node) (final, retry error) {
		to := writes.Target{Leader: leader, Node: leader}
		if view := o.Members.View(); view.HasLeader() {
			to = o.Targets.Choose(view) // the change may be the leader's own new address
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
	if err != nil && (!mayBeMade || dems.CodeOf(err) != dems.Unavailable) {
		return cluster.Changed{}, err
	}

	if err == nil && o.awaitTopology(ctx, changed.Index) {
		return changed, nil
	}
	return cluster.Changed{}, dems.Errorf(dems.Indeterminate, "The change may or may not have been made. It is safe to retry.")
}

// askChange asks the leader for a change. A refusal is no error.
func (o *Operator) askChange(
	ctx context.Context, leader *members.Node, change *cluster.Change,
) (cluster.Changed, error) {
	status, err := members.AskStatus(ctx, leader) // it may have been upgraded since the last poll
	if err != nil {
		return cluster.Changed{}, cluster.NewReplicaError(cluster.NotApplied, err)
	}

	// A leader of version 0.2.0 raises to level 2 whatever it is asked for.
	isRaise, current := change.Kind == cluster.Raise, max(status.Topology.Level, cluster.Level1)
	tooOld := func() cluster.Changed {
		if isRaise {
			return quorum.RaiseBlocked(change.Level, o.blockingNodes(ctx, &status, change.Level)...)
		}
		return quorum.UpgradeRequiredFor(change.Kind)
	}

	switch {
	case isRaise && change.Level < current:
		return quorum.LevelNeverFalls(current, change.Level), nil
	case isRaise && !feature.Has(change.Level, feature.Topology): // the cluster has that level
		return cluster.Changed{}, nil
	case isRaise && status.MaxLevel < change.Level, !feature.Has(status.MaxLevel, feature.Topology):
		return tooOld(), nil
	}

	changed, err := leader.Replica.Change(ctx, *change)
	if replica.Lacks(err) {
		return tooOld(), nil
	}
	if cluster.KindOf(err) == cluster.BadRequest {
		_, reason := members.Refusal(err)
		return cluster.Refusef(dems.UnsafeChange, "The nodes rejected the change: %s.", reason), nil
	}
	return changed, err
}

// blockingNodes returns why an old leader and other nodes block a raise. Such a leader cannot say it.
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

// awaitTopology reports whether a majority confirms the topology of an index, or a later one, in time.
func (o *Operator) awaitTopology(ctx context.Context, index uint64) bool {
	ctx, cancel := o.Workers.Bind(ctx)
	defer cancel()

	_, ok := o.Members.Await(ctx, func(v *members.View) bool { return v.Configuration.Topology.Index >= index })
	return ok
}
