package frontend

import (
	"cmp"
	"context"
	"crypto/x509"
	"errors"
	"slices"
	"sync"
	"time"

	"dems/cluster"
	"dems/quorum"
)

// Status implements Cluster.
func (c *Core) Status(ctx context.Context) cluster.Status {
	status, _ := c.status(ctx)
	return status
}

// status asks all nodes for their status. It also returns how many voters answer and are ready.
func (c *Core) status(ctx context.Context) (status cluster.Status, ready int) {
	failures := map[*node]error{}
	for n, got := range askNodes(ctx, c.workers, c.members.view().distinct(), askStatusAndHealth) {
		failures[n] = got.err
		if got.err == nil {
			c.members.update(n, got.value, nil)
		}
	}

	view := c.members.view()
	nodes := view.distinct()
	peers, reports := make([]quorum.Peer, len(nodes)), map[cluster.NodeID]cluster.Health{}
	for i, n := range nodes {
		peers[i] = n.peer()
		peers[i].Answers = peers[i].Answers && failures[n] == nil
		if health := n.health.Load(); health != nil {
			reports[peers[i].ID] = *health
		}
	}

	for i, health := range c.members.assess(view, peers, reports) {
		if !peers[i].Answers {
			health.Problems = append(health.Problems, whyNoAnswer(failures[nodes[i]]))
		}
		status.Nodes = append(status.Nodes, c.nodeView(view, nodes[i], &peers[i], health))
	}

	if view.configuration.Topology.HasID() {
		isRumoured := func(n cluster.NodeView) bool { return n.Phase == "" || n.Phase == cluster.Removed }
		status.Nodes = slices.DeleteFunc(status.Nodes, isRumoured)
		slices.SortFunc(status.Nodes, func(a, b cluster.NodeView) int { return cmp.Compare(a.ID, b.ID) })
	}

	status.Term, status.ID = view.term, view.configuration.Topology.Cluster
	if view.leader != nil {
		status.Leader = view.leader.name()
	}
	if view.hasVoters() {
		status.Level = max(view.configuration.Topology.Level, cluster.Level1)
		ready = view.configuration.Ready(peers)
	}
	return status, ready
}

// askStatusAndHealth returns a node's status, and keeps its report of health. Polls do not ask for
// the report, so it costs nothing while nobody looks.
func askStatusAndHealth(ctx context.Context, n *node) (cluster.NodeStatus, error) {
	var asking sync.WaitGroup
	defer asking.Wait()

	asking.Go(func() {
		ctx, cancel := context.WithTimeout(ctx, pollTimeout)
		defer cancel()

		health, err := n.replica.Health(ctx)
		switch {
		case err == nil:
			n.health.Store(&health)
		case cluster.KindOf(err) == cluster.BadRequest: // an older version; after other errors the last one stays
			n.health.Store(nil)
		}
	})
	return askStatus(ctx, n)
}

// whyNoAnswer returns the problem of a node that has not given its status. The error may be nil.
func whyNoAnswer(err error) cluster.Problem {
	invalid, ok := errors.AsType[x509.CertificateInvalidError](err)
	if ok && invalid.Reason == x509.Expired && time.Now().After(invalid.Cert.NotAfter) {
		return cluster.Problemf(cluster.CertificateExpired, "Its certificate expired at %s, so it cannot be reached.",
			invalid.Cert.NotAfter.UTC().Format(time.RFC3339))
	}

	if kind := cluster.KindOf(err); kind == cluster.NotReady || kind == cluster.OtherCluster {
		_, reason := refusal(err)
		return cluster.Problemf(cluster.Unreachable, "It gives no status: %.200q.", reason)
	}
	return cluster.Problemf(cluster.Unreachable, "It does not answer this front end.")
}

// nodeView describes a node by its last status.
func (c *Core) nodeView(v *view, n *node, peer *quorum.Peer, health quorum.Assessment) cluster.NodeView {
	last := &peer.Status
	strikes := c.judge.strikesOf(peer.ID, last.Incarnation)
	site, maxLevel := v.configuration.Topology.Site(peer.ID), last.MaxLevel
	if last.ID != "" {
		maxLevel = max(maxLevel, cluster.Level1)
	}

	return cluster.NodeView{
		MaxLevel: maxLevel, Address: cmp.Or(site.Address, n.address), Phase: site.Phase,
		ID: peer.ID, Incarnation: last.Incarnation, Suffrage: v.suffrage(n), Applied: last.Applied,
		Digest: last.Digest, Strikes: strikes, Problems: cluster.NewProblems(health.Problems...),
		State: cluster.StateOf(health.Carries, v.configuration.Condition(v.peers(), peer.ID), strikes),
	}
}
