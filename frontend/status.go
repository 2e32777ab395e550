package frontend

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"dems/cluster"
)

// Status implements Cluster.
func (c *Core) Status(ctx context.Context) cluster.Status {
	status, _ := c.status(ctx)
	return status
}

// status asks all nodes for their status. It also returns how many voters answer and are ready.
func (c *Core) status(ctx context.Context) (status cluster.Status, ready int) {
	nodes := c.members.view().distinct()
	status.Nodes = make([]cluster.NodeView, len(nodes))
	for n, got := range askNodes(ctx, c.workers, nodes, askStatus) {
		if got.err == nil {
			c.members.update(n, got.value, nil)
		}
		answers := got.err == nil && n.is(got.value.ID)
		node := c.nodeView(n, answers)
		status.Nodes[slices.Index(nodes, n)] = node
		if answers && got.value.Ready && node.Suffrage == cluster.Voter {
			ready++
		}
	}
	view := c.members.view()
	status.Term = view.term
	if view.leader != nil {
		status.Leader = view.leader.name()
	}
	return status, ready
}

// nodeView describes a node by its last status.
func (c *Core) nodeView(n *node, answers bool) cluster.NodeView {
	view, peer := c.members.view(), n.peer()
	last, strikes := peer.Status, c.judge.strikesOf(peer.ID, peer.Status.Incarnation)
	return cluster.NodeView{
		ID: peer.ID, Incarnation: last.Incarnation, Suffrage: view.suffrage(n), Applied: last.Applied,
		Digest: last.Digest, Strikes: strikes,
		State: cluster.StateOf(answers && last.Ready, view.configuration.Condition(view.peers(), peer.ID), strikes),
	}
}

// Checks implements Cluster. A convicted voter that answers counts as available: the others outvote
// it, and the service goes on.
func (c *Core) Checks(ctx context.Context) []Check {
	_, ready := c.status(ctx)
	view := c.members.view()
	unless := func(passed bool, problem string) error {
		if passed {
			return nil
		}
		return errors.New(problem)
	}
	return []Check{
		{"majority", unless(view.hasVoters() && ready >= view.majority(),
			fmt.Sprintf("%d of %d voters answer and are ready", ready, len(view.voters)))},
		{"leader", unless(view.hasLeader(), "no leader is known")},
		{"session", unless(c.proposer.session.Load() != nil,
			"the nodes have not opened a session for this front end yet")},
		{"cities", unless(c.cities.Load() != nil, "the registry has not been read yet")},
		{"revocations", unless(c.config.Revoked == nil || c.knowsVoid.Load(),
			"no majority has said yet which tokens are void")},
	}
}
