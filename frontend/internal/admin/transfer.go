package admin

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"dems"
	"dems/cluster"
	"dems/frontend/internal/members"
	"dems/internal/wait"
	"dems/quorum"
)

const (
	// handOverTimeout is how long the leader gets to hand over before its followers are asked to depose it.
	handOverTimeout = 2 * time.Second
	// deposalTimeout is how long they get to check the successor, and to elect another leader.
	deposalTimeout = 2 * time.Second
)

var errDeposed = cluster.NewReplicaError(cluster.NotLeader, errors.New("it did not hand over, so its followers have deposed it"))

// Transfer implements frontend.Core.Transfer.
//
// A faulty leader may be unable to hand over, so the followers are asked to depose one that doesn't. They do so
// only once, because if the next leader fails too, the successor is the more likely cause. Apart from that, a
// transfer that the leader has rejected, or whose outcome is unknown, is not retried, because each attempt pauses writes.
func (o *Operator) Transfer(ctx context.Context, to cluster.NodeID) error {
	if err := o.Level.RequireFloor(ctx); err != nil {
		return err
	}

	var successor *members.Node // nil: any
	if to != "" {
		found, err := o.awaitNode(ctx, to)
		if err != nil {
			return err
		}
		successor = found
	}

	var asked *members.Node // the leader that was last asked to transfer leadership
	hasDeposed := false
	isDone := func(leader *members.Node) bool {
		if to != "" {
			return leader.Is(to)
		}
		return asked != nil && leader != asked
	}

	err := o.askLeader(ctx, func(ctx context.Context, leader *members.Node) (final, retry error) {
		status, err := members.AskStatus(ctx, leader)
		switch {
		case err != nil:
			if !isDone(leader) && !hasDeposed && o.depose(ctx, leader, to) {
				hasDeposed = true
				asked = leader
			}
			return nil, err
		case !leader.Is(status.Leader):
			// The view is out of date. For example, the leader has just restarted, and responds as a follower.
			return nil, &cluster.ReplicaError{Kind: cluster.NotLeader, Leader: status.Leader}
		case isDone(leader):
			return nil, nil
		}

		if err := checkSuccessor(ctx, successor, &status); err != nil {
			return err, nil
		}

		asked = leader
		if hasDeposed {
			err = leader.Replica.Transfer(ctx, to)
		} else if hasDeposed, err = o.handOverOrDepose(ctx, leader, to); hasDeposed {
			return nil, errDeposed // the next leader may not be the wanted one, and is then asked in turn
		}
		if err == nil {
			return nil, nil
		}

		switch kind, reason := members.Refusal(err); kind {
		case cluster.BadRequest:
			return cannotLead(to, reason), nil
		case cluster.UnknownOutcome:
			return dems.Errorf(dems.Indeterminate,
				"It is not known whether node %s has transferred leadership. "+
					"Check GET /v1/cluster before you retry.", leader.Name()), nil
		}
		return nil, err
	})
	if err != nil && hasDeposed { // a rejection would say that nothing has changed
		return dems.Errorf(dems.Indeterminate, "The leader did not hand over, so the other nodes were asked to elect a new one. "+
			"That may not be the node that you chose. Check GET /v1/cluster before you retry.")
	}
	if err != nil {
		return err
	}
	return o.awaitLeader(ctx, isDone)
}

// handOverOrDepose asks leader to transfer leadership to the node to. If leader fails to, or takes too long, it turns to
// the followers. err is the leader's error, and matters only if they have not deposed it.
func (o *Operator) handOverOrDepose(ctx context.Context, leader *members.Node, to cluster.NodeID) (isDeposed bool, err error) {
	ctx, cancel := context.WithCancel(ctx)
	returned := wait.NewSignal()
	var asking sync.WaitGroup
	asking.Go(func() {
		err = leader.Replica.Transfer(ctx, to)
		close(returned)
	})
	defer cancel()

	returned.Wait(ctx, handOverTimeout)
	if wait.IsClosed(returned) && (err == nil || cluster.KindOf(err) == cluster.Unauthenticated) {
		return false, err
	}

	if isDeposed = o.depose(ctx, leader, to); isDeposed {
		cancel()
	}
	asking.Wait()
	return isDeposed, err
}

// depose asks the followers of leader to elect another one, and reports whether a majority has agreed. Each of them
// checks the operator's token, and that the node to is fit to lead, because that may be why leader has refused.
func (o *Operator) depose(ctx context.Context, leader *members.Node, to cluster.NodeID) bool {
	ctx, cancel := context.WithTimeout(ctx, deposalTimeout)
	defer cancel()

	view := o.Members.View()
	demand := cluster.Demand{Against: cluster.Suspicion{Leader: leader.Name(), Term: view.Term}, Successor: to}
	followers := slices.DeleteFunc(slices.Clone(view.Voters), func(n *members.Node) bool { return n == leader })
	ask := func(ctx context.Context, n *members.Node) (struct{}, error) {
		return struct{}{}, n.Replica.Depose(ctx, demand)
	}

	complaining, open := 0, len(followers)
	for _, got := range members.All(ctx, o.Workers, followers, ask) {
		open--
		if got.Err == nil {
			complaining++
		}
		if complaining == view.Majority() {
			_ = o.awaitLeader(ctx, func(next *members.Node) bool { return next != leader }) // a slow election continues
			return true
		}
		if complaining+open < view.Majority() {
			break
		}
	}
	return false
}

// checkSuccessor returns an error if successor certainly cannot take over from leader. A nil successor stands for any
// node. The front end checks this itself, so that the operator gets the reason without a pause in writes.
func checkSuccessor(ctx context.Context, successor *members.Node, leader *cluster.NodeStatus) error {
	if successor == nil {
		return nil
	}

	id, roster := successor.Name(), quorum.Roster{MemberStatuses: leader.MemberStatuses}
	switch {
	case !quorum.VotersOf(leader.Members).Has(id):
		return dems.Errorf(dems.NotFound, "Node %s cannot become the leader: it is not a voting member of the cluster.", id)
	case roster.IsConvicted(id):
		return dems.Errorf(dems.NotFound, "Node %s cannot become the leader: it is due to be replaced, and would give up "+
			"leadership immediately.", id)
	}

	if _, err := members.AskStatus(ctx, successor); err != nil {
		return cannotLead(id, "it does not respond")
	}
	return nil
}

func cannotLead(id cluster.NodeID, reason string) error {
	if id == "" {
		return dems.Errorf(dems.UnsafeChange, "No other node can become the leader now: %s. The leader has not changed.", reason)
	}
	return dems.Errorf(dems.UnsafeChange, "Node %s cannot become the leader now: %s. The leader has not changed.", id, reason)
}

// awaitLeader waits until the view has a leader for which isWanted is true.
func (o *Operator) awaitLeader(ctx context.Context, isWanted func(leader *members.Node) bool) error {
	ctx, cancel := o.Workers.Bind(ctx)
	defer cancel()

	o.Members.Burst()
	if _, ok := o.Members.Await(ctx, func(v *members.View) bool { return v.HasLeader() && isWanted(v.Leader) }); !ok {
		return dems.Errorf(dems.Unavailable, "The leader has stepped down, but no new leader is known yet.")
	}
	return nil
}
