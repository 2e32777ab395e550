package frontend

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"sync"

	"dems"
	"dems/cluster"
	"dems/internal/wait"
)

// Replace implements Cluster. It does not repeat a request whose outcome is unknown: if the first
// one was carried out, another would replace the node again.
func (c *Core) Replace(ctx context.Context, id cluster.NodeID) error {
	if _, err := c.awaitNode(ctx, id); err != nil {
		return err
	}
	return c.askLeader(ctx, func(ctx context.Context, leader *node) (final, err error) {
		if _, err := askStatus(ctx, leader); err != nil { // a leader that hangs would leave the outcome unknown
			return nil, err
		}

		err = leader.replica.Replace(ctx, id)
		if err == nil {
			c.members.refresh()
			return nil, nil
		}
		switch kind, reason := refusal(err); kind {
		case cluster.BadRequest:
			return dems.Errorf(dems.Unavailable, "Node %s cannot be replaced now: %s.", id, reason), nil
		case cluster.UnknownOutcome:
			return dems.Errorf(dems.Indeterminate,
				"Node %s may be replaced or not; look at GET /v1/cluster before you ask again.", id), nil
		}
		return nil, err
	})
}

// askLeader calls ask for the leader. If ask returns a retry error, another node may lead, and
// askLeader calls ask again. Otherwise, it returns the final error.
func (c *Core) askLeader(ctx context.Context, ask func(ctx context.Context, leader *node) (final, retry error)) error {
	ctx, cancel := c.workers.bind(ctx)
	defer cancel()
	for {
		view, ok := c.members.await(ctx, (*view).hasLeader)
		if !ok {
			return dems.Errorf(dems.Unavailable, "No leader answers; look at GET /v1/cluster and try again.")
		}
		asking, stop := c.whileLeading(ctx, view.leader)
		final, retry := ask(asking, view.leader)
		stop()
		if retry == nil {
			return final
		}
		if kind, reason := refusal(retry); kind == cluster.Unauthenticated {
			return dems.Errorf(dems.Unauthenticated, "The nodes do not accept the token: %s", reason)
		}
		c.logger.Warn("the leader refused a request", "leader", view.leader.name(), "error", retry)
		c.members.fail(view.leader)
		c.members.burst()
		view.awaitChange(ctx)
	}
}

// whileLeading returns a context that ends once another node has led for leaderTimeout. A leader that
// hangs keeps a call waiting for longer than an operator does. One that has handed over still answers.
func (c *Core) whileLeading(ctx context.Context, leader *node) (_ context.Context, stop func()) {
	ctx, cancel := context.WithCancel(ctx)

	var watching sync.WaitGroup
	watching.Go(func() {
		c.members.await(ctx, func(v *view) bool { return v.hasLeader() && v.leader != leader })
		wait.For(ctx, leaderTimeout)
		cancel()
	})

	return ctx, func() {
		cancel()
		watching.Wait()
	}
}

// Inject implements Cluster.
func (c *Core) Inject(ctx context.Context, id cluster.NodeID, fault cluster.Fault) error {
	n, err := c.awaitNode(ctx, id)
	if err != nil {
		return err
	}
	return c.inject(ctx, []*node{n}, fault)
}

// EndFaults implements Cluster. Nodes that cannot be reached do not matter if others answer: mostly
// their processes have ended, and the faults with them.
func (c *Core) EndFaults(ctx context.Context) error {
	view, err := c.reader.awaitVoters(ctx)
	if err != nil {
		return err
	}
	return c.inject(ctx, view.distinct(), cluster.Fault{})
}

// inject gives nodes a fault. It succeeds if at least one of them takes it and no outcome is
// unknown.
func (c *Core) inject(ctx context.Context, nodes []*node, fault cluster.Fault) error {
	ctx, cancel := context.WithTimeout(ctx, nodeTimeout)
	defer cancel()
	taken := false
	var refused, unknown error
	var silent []string
	ask := func(ctx context.Context, n *node) (struct{}, error) { return struct{}{}, n.replica.Inject(ctx, fault) }
	for n, got := range askNodes(ctx, c.workers, nodes, ask) {
		if got.err == nil {
			taken = true
			continue
		}
		switch kind, reason := refusal(got.err); kind {
		case cluster.BadRequest:
			refused = dems.Errorf(dems.NotFound, "Node %s takes no faults: %s.", n.name(), reason)
		case cluster.Unauthenticated:
			refused = dems.Errorf(dems.Unauthenticated, "The nodes do not accept the token: %s", reason)
		case cluster.UnknownOutcome:
			unknown = dems.Errorf(dems.Indeterminate,
				"Node %s did not answer in time, so it may have the fault or not; end all faults before you go on.",
				n.name())
		default:
			silent = append(silent, string(n.name()))
		}
	}
	if taken {
		return unknown
	}
	slices.Sort(silent)
	return cmp.Or(unknown, refused,
		dems.Errorf(dems.Unavailable, "No answer from %s; look at GET /v1/cluster.", strings.Join(silent, ", ")))
}

// awaitNode returns the node with an ID. It waits until the nodes are known.
func (c *Core) awaitNode(ctx context.Context, id cluster.NodeID) (*node, error) {
	view, err := c.reader.awaitVoters(ctx)
	if err != nil {
		return nil, err
	}
	if n := view.find(id); n != nil {
		return n, nil
	}
	return nil, dems.Errorf(dems.NotFound, "There is no node %s; GET /v1/cluster lists the nodes.", id)
}
