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

// withdrawalTimeout is how long the leader may take to let a newcomer go.
const withdrawalTimeout = 30 * time.Second

// awaitPendingChanges waits until no other change is under way. A node that was added and runs gets its vote without its command.
// One that is silent, or does not catch up, is left from a join that has failed, and is withdrawn.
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

// startNewcomer starts the node before it is added. The cluster then gives its ID to no other machine, and a reboot
// cannot leave the cluster with a voter that does not start.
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

// add makes the node a voter, or withdraws it. The node stops only once it is out: it may get its vote at any moment.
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

// propose asks for the addition of own, unless the cluster has it already.
func (j *join) propose(ctx context.Context, own cluster.Site) error {
	leader, err := j.refreshTopology(ctx)
	switch {
	case err != nil || j.phaseOf(own) != "":
		return err
	case j.topology.Site(own.Node).Phase != "": // the same change would move that node
		return fmt.Errorf("another server was joining at the same time, and has become %s", own.Node)
	}
	return j.nodes.change(ctx, leader, cluster.Change{Kind: cluster.PutNode, Node: own.Node, Address: own.Address})
}

// awaitVote waits until the node at site votes, for as long as it answers.
func (j *join) awaitVote(ctx context.Context, site cluster.Site) error {
	address := site.Address
	if address == j.Address && j.wanted != nil { // a router may forward only from outside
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

// withdraw returns nil once the node at site is out of the cluster, or has got its vote after all.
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
