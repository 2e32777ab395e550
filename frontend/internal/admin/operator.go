package admin

import (
	"cmp"
	"context"
	"log/slog"
	"slices"
	"strings"
	"sync"

	"dems"
	"dems/cluster"
	"dems/frontend/internal/members"
	"dems/frontend/internal/work"
	"dems/frontend/internal/writes"
	"dems/internal/harmless"
	"dems/internal/program/condition"
	"dems/internal/stored/backupjob"
	"dems/internal/wait"
)

// Operator carries out the requests of operators. All its fields are required.
type Operator struct {
	FrontEnd, Version string // the ID of this front end, and the version of its binary
	Members           *members.Tracker
	Level             *members.LevelGate
	Targets           Router
	// Revocations returns the revocations that a majority has.
	Revocations func(ctx context.Context) ([]cluster.Revocation, error)
	// Rollback is a *backups.Proof.
	Rollback interface {
		Loss() (data backupjob.Saved, isProven bool)
	}
	Workers *work.Group
	Logger  *slog.Logger
}

// Router chooses the node through which the leader is reached; see writes.Targets.
type Router interface {
	Choose(v *members.View) writes.Target
	Avoid(to writes.Target)
}

// Replace implements frontend.Core.Replace.
//
// It does not retry a request whose outcome is unknown: if the first one was carried out, a second would replace the
// node again.
func (o *Operator) Replace(ctx context.Context, id cluster.NodeID) error {
	if _, err := o.awaitNode(ctx, id); err != nil {
		return err
	}
	return o.askLeader(ctx, func(ctx context.Context, leader *members.Node) (final, err error) {
		// The leader is checked first. A status request is safe to retry, while a Replace request to a leader that
		// hangs would have an unknown outcome.
		if _, err := members.AskStatus(ctx, leader); err != nil {
			return nil, err
		}

		err = leader.Replica.Replace(ctx, id)
		if err == nil {
			o.Members.Refresh()
			return nil, nil
		}
		switch kind, reason := members.Refusal(err); kind {
		case cluster.BadRequest:
			return harmless.Mark(dems.Errorf(dems.Unavailable, "Node %s cannot be replaced now: %s.", id, reason)), nil
		case cluster.UnknownOutcome:
			return dems.Errorf(dems.Indeterminate,
				"It is not known whether node %s is being replaced. Check GET /v1/cluster before you retry.", id), nil
		}
		return nil, err
	})
}

// askLeader calls ask with the current leader, and returns its final error, which is nil on success. If ask returns a
// retry error instead, askLeader looks for the leader again, and repeats the call until ctx is done.
func (o *Operator) askLeader(
	ctx context.Context, ask func(ctx context.Context, leader *members.Node) (final, retry error),
) error {
	ctx, cancel := o.Workers.Bind(ctx)
	defer cancel()
	var failure condition.Condition
	for {
		view, ok := o.Members.Await(ctx, (*members.View).HasLeader)
		if !ok {
			return dems.Errorf(dems.Unavailable, "No leader is responding. Check GET /v1/cluster, then try again.")
		}
		asking, stop := o.whileLeading(ctx, view.Leader)
		final, retry := ask(asking, view.Leader)
		stop()
		if retry == nil {
			return final
		}
		if kind, reason := members.Refusal(retry); kind == cluster.Unauthenticated {
			return dems.Errorf(dems.Unauthenticated, "The nodes do not accept the token: %s", reason)
		}
		failure.Occur(o.Logger, slog.LevelWarn, "the leader did not carry out an operator's request; retrying",
			"leader", view.Leader.Name(), "error", retry)
		o.Members.Fail(view.Leader)
		o.Members.Burst()
		view.AwaitChange(ctx)
	}
}

// whileLeading returns a context that is cancelled once a node other than leader has been the leader for
// writes.LeaderTimeout.
//
// Without that, a call to a leader that hangs would block until the operator's request times out. The delay gives a
// leader that has just transferred leadership time to send its response.
func (o *Operator) whileLeading(ctx context.Context, leader *members.Node) (_ context.Context, stop func()) {
	ctx, cancel := context.WithCancel(ctx)

	var watching sync.WaitGroup
	watching.Go(func() {
		o.Members.Await(ctx, func(v *members.View) bool { return v.HasLeader() && v.Leader != leader })
		wait.For(ctx, writes.LeaderTimeout)
		cancel()
	})

	return ctx, func() {
		cancel()
		watching.Wait()
	}
}

// Inject implements frontend.Core.Inject.
func (o *Operator) Inject(ctx context.Context, id cluster.NodeID, fault cluster.Fault) error {
	n, err := o.awaitNode(ctx, id)
	if err != nil {
		return err
	}
	return o.inject(ctx, []*members.Node{n}, fault)
}

// EndFaults implements frontend.Core.EndFaults.
//
// It ignores nodes that cannot be reached, as long as others respond. Usually their processes have exited, which has
// cleared their faults.
func (o *Operator) EndFaults(ctx context.Context) error {
	if err := o.Level.RequireFloor(ctx); err != nil {
		return err
	}
	return o.inject(ctx, o.Members.View().Distinct(), cluster.Fault{})
}

// inject sends fault to nodes. The zero fault clears all faults. It succeeds if at least one node accepts it, and no
// outcome is unknown.
func (o *Operator) inject(ctx context.Context, nodes []*members.Node, fault cluster.Fault) error {
	timeout := members.NodeTimeout
	if fault.Kind.OfNetwork() {
		timeout *= 2 // it needs a connection of its own, whose handshake an earlier latency fault delays too
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	taken := false
	var refused, unknown error
	var silent []string
	ask := func(ctx context.Context, n *members.Node) (struct{}, error) {
		return struct{}{}, n.Replica.Inject(ctx, fault)
	}
	for n, got := range members.All(ctx, o.Workers, nodes, ask) {
		if got.Err == nil {
			taken = true
			continue
		}
		switch kind, reason := members.Refusal(got.Err); kind {
		case cluster.BadRequest:
			refused = dems.Errorf(dems.NotFound, "Node %s does not accept faults: %s.", n.Name(), reason)
		case cluster.Unauthenticated:
			refused = dems.Errorf(dems.Unauthenticated, "The nodes do not accept the token: %s", reason)
		case cluster.UnknownOutcome:
			unknown = dems.Errorf(dems.Indeterminate,
				"Node %s did not respond in time, so the fault may or may not be active. Clear all faults before you continue.",
				n.Name())
		default:
			silent = append(silent, string(n.Name()))
		}
	}
	if taken {
		return unknown
	}
	slices.Sort(silent)
	// The error is marked as harmless so that it does not raise the alarm for operators, because a drill often targets
	// a node that it has just killed.
	return harmless.Mark(cmp.Or(unknown, refused,
		dems.Errorf(dems.Unavailable, "No response from %s. Check GET /v1/cluster.", strings.Join(silent, ", "))))
}

// awaitNode returns the node id, or NotFound. It first waits for the floor, and so until the members are known.
func (o *Operator) awaitNode(ctx context.Context, id cluster.NodeID) (*members.Node, error) {
	if err := o.Level.RequireFloor(ctx); err != nil {
		return nil, err
	}
	if n := o.Members.View().Find(id); n != nil {
		return n, nil
	}
	return nil, dems.Errorf(dems.NotFound, "There is no node %s. GET /v1/cluster lists the nodes.", id)
}
