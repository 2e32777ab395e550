package frontend

import (
	"context"

	"dems/cluster"
	"dems/internal/wait"
)

// A front end never goes back behind what it has seen: reads wait for the highest index that it has
// acknowledged, and it takes only newer configurations. If the nodes' folders return from an earlier
// moment, it would wait for entries that no longer exist.

// staleRounds is how many rounds of polls may be older than an answer.
const staleRounds = 2

// watchRollback has the front end follow a cluster whose history has gone back, until ctx ends.
func (c *Core) watchRollback(ctx context.Context) {
	var seen [staleRounds]uint64 // at the last rounds, the oldest first
	for wait.For(ctx, pollInterval) {
		view := c.members.view()
		known := view.configuration.Index
		lacksConfiguration := func(s *cluster.NodeStatus) bool { return s.Applied >= known && s.Configuration < known }
		isBehind := func(s *cluster.NodeStatus) bool { return s.Applied < seen[0] }

		switch {
		case view.mostReport(lacksConfiguration):
			c.members.forgetConfiguration(known)
		case view.mostReport(isBehind) && view.hasLeader():
			c.checkRollback(ctx, known)
			clear(seen[:])
		}

		copy(seen[:], seen[1:])
		seen[staleRounds-1] = max(c.proposer.acknowledged.Load(), c.members.view().configuration.Index)
	}
}

// mostReport reports whether a majority of the voters is ready, and has a status that meets a condition.
func (v *view) mostReport(condition func(*cluster.NodeStatus) bool) bool {
	count := 0
	for _, n := range v.voters {
		if peer := n.peer(); peer.Answers && peer.Status.Ready && condition(&peer.Status) {
			count++
		}
	}
	return count >= v.majority()
}

// checkRollback orders a read through the log. Statuses prove nothing, because a wrong node and a lagging
// one are a majority. But within one history, a new entry never gets an index that was in use before.
func (c *Core) checkRollback(ctx context.Context, configuration uint64) {
	cities := c.cities.Load()
	if cities == nil {
		return
	}

	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()

	acknowledged := c.proposer.acknowledged.Load()
	reply, err := c.proposer.submit(ctx, anyRead(*cities), true)
	if err != nil || reply.Sequence == 0 {
		return
	}

	if reply.Sequence <= acknowledged && c.proposer.acknowledged.CompareAndSwap(acknowledged, reply.Sequence) {
		c.logger.Error("the cluster has lost entries that this front end has acknowledged: data folders have "+
			"returned from an earlier moment", "acknowledged", acknowledged, "index", reply.Sequence)
		_, _ = c.proposer.submit(ctx, anyRead(*cities), true) // covers the answers that were given meanwhile
	}
	if reply.Sequence <= configuration {
		c.members.forgetConfiguration(configuration)
	}
}

// forgetConfiguration lets the configuration that a majority reports take the place of the one with an index.
func (m *members) forgetConfiguration(index uint64) {
	m.mu.Lock()
	defer m.mu.Unlock()

	current := m.view()
	if current.configuration.Index != index {
		return
	}
	m.logger.Warn("the cluster has lost the configuration that this front end knows", "index", index)

	next := new(*current)
	next.replaced = make(chan struct{})
	next.configuration.Index, next.configuration.Topology.Index = 0, 0
	m.current.Store(next)
	close(current.replaced)
	m.reconsiderLocked()
}
