package host

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"dems/cluster"
	"dems/internal/wait"
)

// withdrawalTimeout is how long the leader may take to remove a node that has not finished joining.
const withdrawalTimeout = 30 * time.Second

// awaitPendingChanges waits until no node is joining or leaving. A node that was added and is running becomes a voting
// member even if its demsd join was interrupted. A joining node that does not respond or does not catch up is left over
// from a failed join, and is removed.
func (j *join) awaitPendingChanges(ctx context.Context) error {
	for _, id := range j.topology.Nodes(cluster.Joining) {
		site := j.topology.Site(id)
		fmt.Fprintf(j.Out, "  Waiting for %s, which is joining at %s.\n", id, site.Address)
		err := j.awaitVote(ctx, site)
		if err == nil {
			continue
		}
		if ctx.Err() != nil {
			return errInterrupted
		}

		fmt.Fprintf(j.Out, "  Its request to join was withdrawn: %v\n", err)
		if err := j.withdraw(ctx, site); err != nil {
			return err
		}
	}

	return retry(ctx, withdrawalTimeout, func() error {
		_, err := j.refreshTopology(ctx)
		if leaving := j.topology.Nodes(cluster.Leaving); err == nil && len(leaving) > 0 {
			return leavingError(leaving[0])
		}
		return err
	})
}

func leavingError(id cluster.NodeID) error {
	return fmt.Errorf("%s is being removed: wait until demsctl cluster status no longer shows it", id)
}

// startNewcomer enables and starts the new node, and waits until it responds. There are two reasons to do this before
// the node is added to the cluster. A reboot cannot leave the cluster with a voting member that does not start. And the
// leader rejects another machine's request for the same ID only while the node that has the ID responds.
func (j *join) startNewcomer(ctx context.Context) error {
	if err := j.systemctl(ctx, "enable", "--now", nodeUnit); err != nil {
		return err
	}
	err := j.await(ctx, nodeUnit, func(ctx context.Context) error {
		return j.nodes.status(ctx, j.wanted.nodeID(), localAddress(j.wanted.node.Get("DEMSD_LISTEN"))).err
	})
	if err != nil {
		return errors.Join(err, j.disableNode(ctx))
	}
	return nil
}

func (j *join) disableNode(ctx context.Context) error {
	return j.systemctl(context.WithoutCancel(ctx), "disable", "--now", nodeUnit)
}

// add asks the cluster to add the new node, and waits until it is a voting member. If that fails, add withdraws the
// request. It stops the node only after the withdrawal, because until then the node may become a voting member at any
// moment, and the majority may depend on it.
func (j *join) add(ctx context.Context) error {
	own := cluster.Site{Node: j.wanted.nodeID(), Address: j.Address}
	err := retry(ctx, silenceTimeout, func() error { return j.propose(ctx, own) })
	if err == nil {
		err = j.awaitVote(ctx, own)
	}
	if err == nil {
		return nil
	}

	if failure := j.withdraw(context.WithoutCancel(ctx), own); failure != nil {
		return fmt.Errorf("%w\n"+
			"The node keeps running, and the next demsd join will remove it from the cluster. Removing it now "+
			"failed: %w", err, failure)
	}
	if j.phaseOf(own) == cluster.Joined {
		return nil
	}
	return errors.Join(fmt.Errorf("%w\nThe request to join was withdrawn", err), j.disableNode(ctx))
}

// phaseOf returns the phase of the node that has the ID and the address of site, or "".
func (j *join) phaseOf(site cluster.Site) cluster.Phase {
	if present := j.topology.Site(site.Node); present.Address == site.Address {
		return present.Phase
	}
	return ""
}

// propose asks the leader to add the node own, unless the topology already lists it.
func (j *join) propose(ctx context.Context, own cluster.Site) error {
	leader, err := j.refreshTopology(ctx)
	switch {
	case err != nil || j.phaseOf(own) != "":
		return err
	case j.topology.Site(own.Node).Phase != "":
		// Another machine has taken the ID. PutNode would now move that node to this machine's address.
		return fmt.Errorf("another server was joining at the same time, and has become %s", own.Node)
	}
	return j.nodes.change(ctx, leader, cluster.Change{Kind: cluster.PutNode, Node: own.Node, Address: own.Address})
}

// awaitVote waits until the node of site is a voting member. It fails if the node stops responding or is removed, or
// after j.Timeout.
func (j *join) awaitVote(ctx context.Context, site cluster.Site) error {
	address := site.Address
	if address == j.Address && j.wanted != nil {
		// This is the local node. Ask it directly, because a router may forward its public address only for connections
		// from outside.
		address = localAddress(j.wanted.node.Get("DEMSD_LISTEN"))
	}

	for deadline := time.Now().Add(j.Timeout); wait.For(ctx, askInterval); {
		if _, err := j.refreshTopology(ctx); err != nil {
			return err
		}
		switch phase := j.phaseOf(site); {
		case phase == cluster.Joined:
			return nil
		case phase != cluster.Joining:
			return fmt.Errorf("%s was removed in the meantime, or another server was joining at the same time", site.Node)
		case time.Now().After(deadline):
			return fmt.Errorf("%s is not a voting member after %v: pass a longer --timeout", site.Node, j.Timeout)
		}

		if err := j.nodes.status(ctx, site.Node, address).err; err != nil {
			return fmt.Errorf("%s does not respond (%w); to see why, run "+
				"journalctl --unit %s on its server", site.Node, err, nodeUnit)
		}
	}
	return errInterrupted
}

// withdraw removes the node of site, which has not finished joining. It returns nil once the node has left the cluster,
// or has become a voting member after all.
func (j *join) withdraw(ctx context.Context, site cluster.Site) error {
	return retry(ctx, withdrawalTimeout, func() error {
		leader, err := j.refreshTopology(ctx)
		if err != nil || !slices.Contains([]cluster.Phase{cluster.Joining, cluster.Leaving}, j.phaseOf(site)) {
			return err
		}
		if err := j.nodes.change(ctx, leader, cluster.Change{Kind: cluster.RemoveNode, Node: site.Node}); err != nil {
			return err
		}
		return fmt.Errorf("%s has not left yet", site.Node)
	})
}
