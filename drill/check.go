package drill

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"dems"
	"dems/client"
	"dems/cluster"
	"dems/drill/target"
	"dems/internal/wait"
)

// startAdvice says how a cluster is started for drills.
const startAdvice = "demsd dev enables faults automatically; start other nodes and front ends with --enable-faults, and " +
	"containers with DEMSD_ENABLE_FAULTS=true make up"

// check verifies that the endpoints lead to the target, that every node is healthy, and that the cluster supports the
// failures that the scenarios inject.
func (d *drill) check(ctx context.Context) error {
	if err := d.checkSize(); err != nil {
		return err
	}
	if err := d.Target.Serves(d.Endpoints); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, d.Timeout)
	defer cancel()
	if err := d.checkWhole(ctx); err != nil {
		return err
	}
	if slices.ContainsFunc(d.scenarios, func(s scenario) bool { return s.faults }) {
		if err := d.checkFaults(ctx); err != nil {
			return err
		}
	}
	return d.readPast(ctx)
}

func (d *drill) checkSize() error {
	if nodes := len(d.Target.Nodes()); nodes < 3 {
		return fmt.Errorf("a drill needs a cluster of at least 3 nodes, and this one has %d (%s)", nodes, d.Target.Description())
	}
	return nil
}

// followMembers restricts d.Target to the cluster's current members, because nodes can be added and removed.
func (d *drill) followMembers() error {
	var status cluster.Status
	d.watch.read(func(o *observation) { status = o.view.Status })
	if status.Level == 0 { // no majority has reported the members
		return nil
	}

	var ids []cluster.NodeID
	for _, node := range status.Nodes {
		ids = append(ids, node.ID)
	}
	members, err := target.Members(d.Target, ids)
	if err != nil {
		return err
	}

	d.Target = members
	return d.checkSize()
}

// checkWhole clears the faults of earlier drills, and waits until every node is a healthy voter. That can take a moment
// if the cluster has only just started.
func (d *drill) checkWhole(ctx context.Context) error {
	for {
		err := d.endFaults(ctx)
		// A node that hangs may have used up ctx. The status gets a separate timeout, so that the error can name that
		// node.
		looking, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Second)
		err = errors.Join(err, d.watch.readStatus(looking))
		cancel()
		if err := d.followMembers(); err != nil {
			return err
		}

		problem := ""
		d.watch.read(func(o *observation) { problem = o.unwell(d.Target.Nodes(), 0, 0) })
		code := dems.CodeOf(err)
		if err == nil && problem == "" || code == dems.Unauthenticated || code == dems.ForbiddenRole {
			return err
		}
		if !wait.For(ctx, retryInterval) {
			return &client.Error{Code: dems.Unavailable, Err: err, Detail: "The cluster is not fully healthy (" + problem +
				"). A drill needs every node to be a healthy voting member; see demsctl cluster status."}
		}
	}
}

// checkFaults verifies that every node has faults enabled, by injecting a harmless one: a single response is delayed by
// a millisecond.
func (d *drill) checkFaults(ctx context.Context) error {
	for _, id := range d.Target.Nodes() {
		_, err := d.api.InjectFault(ctx, id, cluster.Fault{Kind: cluster.Slow, Delay: time.Millisecond, Requests: 1})
		if dems.CodeOf(err) == dems.NotFound {
			return fmt.Errorf("%s needs a cluster with faults enabled: %v; %s", d.Scenario, err, startAdvice)
		}
		if err != nil {
			return fmt.Errorf("check whether %s has faults enabled: %w", id, err)
		}
	}
	return d.endFaults(ctx)
}

// readPast reads the incidents from before the drill, so that the watch starts after them. It also counts each node's
// removals within the last hour, which makeWrong needs.
func (d *drill) readPast(ctx context.Context) error {
	list, err := d.api.Incidents(ctx, 0)
	if err != nil {
		return err
	}
	for _, incident := range list.Incidents {
		if incident.Kind == cluster.RemovalIncident && time.Since(incident.Time) < time.Hour {
			d.removals[incident.Node]++
		}
		d.watch.update(func(o *observation) { o.last = incident.Sequence })
	}
	return nil
}
