package frontend

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"dems"
	"dems/cluster"
	"dems/internal/feature"
	"dems/internal/replica"
	"dems/quorum"
)

// Changer is a Cluster whose level, nodes, cities and history can change. Core implements it.
type Changer interface {
	// Change has the leader order a change, and returns when a majority confirms it. A node joins or
	// leaves afterwards, as Status shows. Repeating a change does no harm. Errors are MalformedRequest,
	// UpgradeBlocked, UpgradeRequired, UnsafeChange, NotFound, Unauthenticated, Unavailable and
	// Indeterminate.
	Change(ctx context.Context, change cluster.Change) (cluster.Changed, error)
	// FreshCities is Cities with every city that was added before the call, through any front end.
	// It costs a read.
	FreshCities(ctx context.Context) (dems.Cities, error)
}

var _ Changer = (*Core)(nil)

// Change implements Changer.
func (c *Core) Change(ctx context.Context, change cluster.Change) (cluster.Changed, error) {
	if err := change.Check(); err != nil {
		return cluster.Changed{}, dems.Errorf(dems.MalformedRequest, "%v.", err)
	}

	if change.Kind == cluster.Raise {
		change.Level = cmp.Or(change.Level, cluster.MaxLevel)
	}
	if change.Level > cluster.MaxLevel {
		blocked := quorum.RaiseBlocked(change.Level, fmt.Sprintf("front end %s runs version %.64q", c.config.ID, c.config.Version))
		return cluster.Changed{}, dems.Errorf(blocked.Code, "%s", blocked.Detail)
	}

	var changed cluster.Changed
	mayBeMade := false
	err := c.askLeader(ctx, func(ctx context.Context, leader *node) (final, retry error) {
		to := target{leader: leader, node: leader}
		if view := c.members.view(); view.hasLeader() {
			to = c.proposer.targets.choose(view) // the change may be the leader's own new address
		}

		changed, retry = c.askChange(ctx, to.node, &change)
		if retry != nil {
			c.proposer.targets.avoid(to)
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

	if err == nil && c.awaitTopology(ctx, changed.Index) {
		return changed, nil
	}
	return cluster.Changed{}, dems.Errorf(dems.Indeterminate, "The change may have been made; it is safe to repeat it.")
}

// askChange asks the leader for a change. A refusal is no error.
func (c *Core) askChange(ctx context.Context, leader *node, change *cluster.Change) (cluster.Changed, error) {
	status, err := askStatus(ctx, leader) // it may have been upgraded since the last poll
	if err != nil {
		return cluster.Changed{}, cluster.NewReplicaError(cluster.NotApplied, err)
	}

	// A leader of version 0.2.0 raises to level 2 whatever it is asked for.
	isRaise, present := change.Kind == cluster.Raise, max(status.Topology.Level, cluster.Level1)
	tooOld := func() cluster.Changed {
		if isRaise {
			return quorum.RaiseBlocked(change.Level, c.blockingNodes(ctx, &status, change.Level)...)
		}
		return quorum.UpgradeRequiredFor(change.Kind)
	}

	switch {
	case isRaise && change.Level < present:
		return quorum.LevelNeverFalls(present, change.Level), nil
	case isRaise && !feature.Has(change.Level, feature.Topology): // the cluster has that level
		return cluster.Changed{}, nil
	case isRaise && status.MaxLevel < change.Level, !feature.Has(status.MaxLevel, feature.Topology):
		return tooOld(), nil
	}

	changed, err := leader.replica.Change(ctx, *change)
	if replica.Lacks(err) {
		return tooOld(), nil
	}
	if cluster.KindOf(err) == cluster.BadRequest {
		_, reason := refusal(err)
		return cluster.Refusef(dems.UnsafeChange, "The nodes refuse the change: %s.", reason), nil
	}
	return changed, err
}

// blockingNodes returns why an old leader and other nodes block a raise. Such a leader cannot say it.
func (c *Core) blockingNodes(ctx context.Context, leader *cluster.NodeStatus, to cluster.Level) []string {
	const old = "node %s runs version %.64q"
	reasons := []string{fmt.Sprintf(old, leader.ID, leader.Version)}

	view := c.members.view()
	others := slices.DeleteFunc(view.distinct(), func(n *node) bool {
		return n.is(leader.ID) || view.suffrage(n) == cluster.None
	})
	for n, got := range askNodes(ctx, c.workers, others, askStatus) {
		switch {
		case got.err != nil:
			reasons = append(reasons, fmt.Sprintf("node %s does not answer", n.name()))
		case got.value.MaxLevel < to:
			reasons = append(reasons, fmt.Sprintf(old, n.name(), got.value.Version))
		}
	}

	slices.Sort(reasons)
	return reasons
}

// awaitTopology reports whether a majority confirms the topology of an index, or a later one, in time.
func (c *Core) awaitTopology(ctx context.Context, index uint64) bool {
	ctx, cancel := c.workers.bind(ctx)
	defer cancel()

	_, ok := c.members.await(ctx, func(v *view) bool { return v.configuration.Topology.Index >= index })
	return ok
}

// FreshCities implements Changer.
func (c *Core) FreshCities(ctx context.Context) (dems.Cities, error) {
	registry, err := c.Registry(ctx)
	return registry.Cities, err
}
