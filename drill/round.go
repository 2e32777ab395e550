package drill

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"dems"
	"dems/cluster"
	"dems/drill/report"
	"dems/drill/target"
	"dems/internal/wait"
)

const (
	effectTimeout   = 30 * time.Second       // for an election, a conviction, responses
	wholeTimeout    = 2 * time.Minute        // for the cluster to be whole, the copy of a node's state included
	transferTimeout = 3 * time.Second        // for one try to hand leadership over
	actedAtTimeout  = 3 * time.Second        // for an engine whose clock is behind, and which waits for more events
	retryInterval   = 200 * time.Millisecond // after a request that was rejected for the moment
)

// round is one round of a scenario. Round.What is empty until the round has injected its failure.
type round struct {
	*drill
	report.Round
	at    time.Duration // when the failure was injected
	led   bool          // the broken node was the leader
	since uint64        // the log index at that time; the round's incidents come after it
}

type step func(ctx context.Context) error

// inOrder takes steps until one fails.
func inOrder(ctx context.Context, steps ...step) error {
	for _, step := range steps {
		if err := step(ctx); err != nil {
			return err
		}
	}
	return nil
}

// do returns a step that does something to a node's process or network.
func (r *round) do(action target.Action, id cluster.NodeID) step {
	return func(ctx context.Context) error { return r.Target.Do(ctx, action, id) }
}

// pause returns a step that waits for length.
func pause(length time.Duration) step {
	return func(ctx context.Context) error {
		if !wait.For(ctx, length) {
			return context.Cause(ctx)
		}
		return nil
	}
}

// variant returns a number from 0 to of-1. Consecutive rounds cycle through these variants of a scenario.
func (r *round) variant(of int) int { return (r.Number - 1) % of }

func (r *round) leader() cluster.NodeID {
	var leader cluster.NodeID
	r.watch.read(func(o *observation) { leader = o.view.Leader })
	return leader
}

// followers returns the nodes that do not lead, in random order.
func (r *round) followers() []cluster.NodeID {
	leader := r.leader()
	return slices.DeleteFunc(r.shuffled(), func(id cluster.NodeID) bool { return id == leader })
}

func (r *round) shuffled() []cluster.NodeID {
	nodes := slices.Clone(r.Target.Nodes())
	r.random.Shuffle(len(nodes), func(i, j int) { nodes[i], nodes[j] = nodes[j], nodes[i] })
	return nodes
}

// name returns a node's role and ID, for people.
func (r *round) name(id cluster.NodeID) string {
	if id == r.leader() {
		return "the leader " + string(id)
	}
	return "the follower " + string(id)
}

// breaks records that the node id is about to be broken. The round's times are measured from now. what describes the
// failure, with a %s for the node. If the failure has no single node, id is "" and what has no %s.
func (r *round) breaks(id cluster.NodeID, what string) {
	if id != "" {
		what = fmt.Sprintf(what, r.name(id))
	}
	r.watch.read(func(o *observation) { r.since = max(o.last, o.applied()) })
	r.at, r.led = r.recorder.Elapsed(), id == r.leader()
	r.Node = string(id)
	r.What = what
	r.At = r.at.Seconds()
	r.does("%s", what)
}

// delayedTarget is a target whose actions take a while to reach a node.
type delayedTarget interface {
	ActedAt(ctx context.Context, id cluster.NodeID, since time.Time) (time.Time, error)
}

// failedAt returns when the failure reached the node, or else r.at. A time that is not before noticed comes from a clock
// that differs from the drill's, and is ignored.
func (r *round) failedAt(ctx context.Context, noticed time.Duration) time.Duration {
	delayed, ok := r.Target.(delayedTarget)
	if !ok {
		return r.at
	}

	ctx, cancel := context.WithTimeout(ctx, actedAtTimeout)
	defer cancel()

	began := time.Now().Add(r.at - r.recorder.Elapsed())
	acted, err := delayed.ActedAt(ctx, cluster.NodeID(r.Node), began)
	if at := r.at + acted.Sub(began); err == nil && r.at < at && at < noticed {
		return at
	}
	return r.at
}

// healed records the time at which the failure was undone. Only the first call counts.
func (r *round) healed() {
	if r.HealedAt == 0 {
		r.HealedAt = r.recorder.Elapsed().Seconds()
	}
}

// inject returns a step that makes nodes, or their networks, misbehave, one after the other.
func (r *round) inject(fault cluster.Fault, ids ...cluster.NodeID) step {
	return func(ctx context.Context) error {
		for _, id := range ids {
			if _, err := r.api.InjectFault(ctx, id, fault); err != nil {
				return fmt.Errorf("%s at %s: %w", fault.Kind, id, err)
			}
		}
		return nil
	}
}

// awaitElection waits for another leader if the broken node led.
func (r *round) awaitElection(ctx context.Context) error {
	if !r.led {
		return nil
	}
	_, err := r.awaitIncident(ctx, effectTimeout, notResumed, cluster.LeaderChangeIncident, cluster.Incarnation{})
	return err
}

// awaitDown waits until front ends report the broken node as down.
func (r *round) awaitDown(ctx context.Context) error {
	id := cluster.NodeID(r.Node)
	return r.watch.await(ctx, effectTimeout, notDone, r.Node+" to be reported as down", func(o *observation) string {
		if state := o.node(id).State; state != cluster.Down || o.asked <= r.at {
			return r.Node + " is " + string(state)
		}
		return ""
	})
}

// awaitIncident waits up to limit for an incident of the given kind that follows the round's failure and concerns
// about. A zero about matches any node. A timeout counts against the invariant broken.
func (r *round) awaitIncident(ctx context.Context, limit time.Duration, broken invariant, kind cluster.IncidentKind,
	about cluster.Incarnation) (found seenIncident, err error) {
	what := fmt.Sprintf("a %s, after the drill %s", kind, r.What)
	if about.Node != "" {
		what = fmt.Sprintf("the %s of %s, incarnation %d, after the drill %s", kind, about.Node, about.Number, r.What)
	}
	err = r.watch.await(ctx, limit, broken, what, func(o *observation) string {
		var happened bool
		found, happened = o.incident(kind, about, r.since)
		if !happened {
			return "no such incident was recorded"
		}
		return ""
	})
	return found, err
}

// awaitRepaired records that the failure is undone, waits until every node is healthy, and records the repair time.
func (r *round) awaitRepaired(ctx context.Context) error {
	r.healed()
	err := r.awaitWhole(ctx)
	if err == nil && r.Node != "" {
		r.RepairMS = report.Milliseconds(r.recorder.Elapsed() - r.at)
	}
	return err
}

// awaitWhole waits until every node is a healthy voter and has caught up. The log keeps growing, so the goal is fixed:
// the highest applied index in the first cluster status that is requested after this call.
func (d *drill) awaitWhole(ctx context.Context) error {
	index, since := uint64(0), d.recorder.Elapsed()
	return d.watch.await(ctx, wholeTimeout, notResumed, "every node to be a healthy voting member", func(o *observation) string {
		if index == 0 && o.asked > since {
			index = o.applied()
		}
		return o.unwell(d.Target.Nodes(), since, index)
	})
}

// awaitAnswers waits until clients have got as many responses as in about a quarter of a second.
func (d *drill) awaitAnswers(ctx context.Context) error {
	first, wanted := d.recorder.Counts().Answered(), uint64(min(max(d.Rate/4, 5), 100))
	return d.watch.await(ctx, effectTimeout, notResumed, "clients to get responses", func(*observation) string {
		if got := d.recorder.Counts().Answered() - first; got < wanted {
			return fmt.Sprintf("%d of %d responses", got, wanted)
		}
		return ""
	})
}

// endFaults ends all faults of nodes that can be reached.
func (d *drill) endFaults(ctx context.Context) error {
	_, err := d.api.EndFaults(ctx)
	if err == nil || dems.CodeOf(err) == dems.NotFound { // NotFound: faults are not enabled
		return nil
	}
	return fmt.Errorf("clear all faults: %w", err)
}

// transfer hands leadership over to a node. If another one is elected, which happens where
// processors are scarce, it tries again.
func (r *round) transfer(ctx context.Context, id cluster.NodeID) error {
	if r.leader() == id {
		return nil
	}
	r.does("handing leadership over to %s", id)
	limited, cancel := context.WithTimeout(ctx, effectTimeout)
	defer cancel()
	for {
		err := r.transferOnce(limited, id)
		if err == nil {
			if err = r.awaitWhole(ctx); err != nil || r.leader() == id {
				return err
			}
			err = errors.New("it lost the leadership again")
		}
		if dems.CodeOf(err) == dems.NotFound || !wait.For(limited, retryInterval) {
			return fmt.Errorf("hand leadership over to %s: %w", id, err)
		}
	}
}

// transferOnce requests a transfer of leadership to a node, and waits until the node is elected.
func (r *round) transferOnce(ctx context.Context, id cluster.NodeID) error {
	r.watch.read(func(o *observation) { r.since = o.last })
	if r.leader() == id { // an earlier attempt has succeeded late, and another one would record no incident
		return nil
	}
	if _, err := r.api.TransferLeadership(ctx, id); err != nil {
		return err
	}
	_, err := r.awaitIncident(ctx, transferTimeout, notDone, cluster.LeaderChangeIncident, cluster.Incarnation{Node: id})
	return err
}
