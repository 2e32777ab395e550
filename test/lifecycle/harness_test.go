package lifecycle

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"dems"
	"dems/cluster"
	"dems/frontend"
	"dems/node"
	"dems/test/internal/story"
	"dems/test/testcluster"
)

const (
	requestTimeout = 5 * time.Second
	// snapshotThreshold is the number of log entries after which a node takes a Raft snapshot.
	snapshotThreshold = 40
	// bookingsForASnapshot is enough bookings to cause one.
	bookingsForASnapshot = snapshotThreshold + 5
)

// scenario is a cluster with the front end fe1. Its methods act as the operator and as customers.
type scenario struct {
	*story.Cluster
	t      *testing.T
	core   *frontend.Core
	booked int // seats of event so far, which is also the number of the last customer
}

func (s *scenario) logged() string { return s.Log.String() }

var event = dems.EventKey{Type: dems.Seminar, ID: dems.EventID{
	City: dems.City{'M', 'T', 'L'}, Slot: dems.Morning, Date: dems.Date{Year: 27, Month: 5, Day: 1},
}}

var manager = dems.UserID{City: event.ID.City, Role: dems.Manager, Number: 1}

// runWithNodes runs test in virtual time, on a healthy cluster with the given number of nodes (n1, n2 and so on) in which event
// exists. change adjusts each node's configuration, and may be nil.
func runWithNodes(t *testing.T, nodes int, change func(*node.Config), test func(*scenario)) {
	story.Run(t, func(t *testing.T) { test(start(t, nodes, change)) })
}

// frequentSnapshots makes nodes check twice a second whether a Raft snapshot is due, and keep only 20 entries from before
// it.
func frequentSnapshots(config *node.Config) {
	config.SnapshotInterval, config.SnapshotThreshold, config.TrailingLogs = 500*time.Millisecond, snapshotThreshold, 20
}

func start(t *testing.T, nodes int, change func(*node.Config)) *scenario {
	s := &scenario{t: t, Cluster: story.Start(t, nodes, frequentSnapshots, change)}
	s.core = s.Core("fe1")
	if _, err := ask(s.core, dems.Command{Op: dems.AddEvent, By: manager, Event: event, Capacity: 10_000}); err != nil {
		t.Fatal(err)
	}
	s.awaitHealth()
	return s
}

// newOld returns a cluster that has not been started, and its data at an old level, in which event has one booking. The
// caller writes the data, and then calls open.
func newOld(t *testing.T, nodes int, level cluster.Level, change func(*node.Config)) (*scenario, *testcluster.OldData) {
	s := &scenario{t: t, Cluster: story.New(t, nodes, frequentSnapshots, change)}
	old := s.OldData(level)
	old.Do(dems.Command{Op: dems.AddEvent, By: manager, Event: event, Capacity: 10_000})
	s.bookOld(old)
	return s, old
}

// bookOld books a seat in old data.
func (s *scenario) bookOld(old *testcluster.OldData) {
	s.t.Helper()
	old.Do(s.nextBooking())
}

// open starts all nodes and the front end, and waits until the cluster is healthy and has reached the floor.
func (s *scenario) open() {
	s.t.Helper()
	s.StartAll()
	s.core = s.Core("fe1")
	s.expectLevel(cluster.Floor)
}

// runFromLevel1 is like runWithNodes, but the cluster has been raised from level 1, where it booked one seat.
func runFromLevel1(t *testing.T, nodes int, change func(*node.Config), test func(*scenario)) {
	story.Run(t, func(t *testing.T) {
		s, old := newOld(t, nodes, cluster.Level1, change)
		old.Write()
		s.open()
		test(s)
	})
}

// nextBooking counts a booking, and returns its command.
func (s *scenario) nextBooking() dems.Command {
	s.booked++
	customer := dems.UserID{City: event.ID.City, Role: dems.Customer, Number: uint16(s.booked)}
	return dems.Command{Op: dems.BookEvent, By: customer, Customer: customer, Event: event}
}

func ask(core *frontend.Core, command dems.Command) (frontend.Reply, error) {
	return story.Ask(core, requestTimeout, command)
}

// book books a seat and reads that it is there.
func (s *scenario) book(core *frontend.Core) {
	s.t.Helper()
	reply, err := ask(core, s.nextBooking())
	if err != nil || reply.Result.Outcome != dems.Booked {
		s.t.Errorf("booking %d: %+v, %v", s.booked, reply.Result.Code, err)
	}

	reply, err = ask(core, dems.Command{Op: dems.GetEvent, By: manager, Event: event})
	if err != nil || int(reply.Result.Event.Booked) != s.booked {
		s.t.Errorf("after booking %d: %+v, %v", s.booked, reply.Result.Event, err)
	}
}

// keepBooking books until stop is called.
func (s *scenario) keepBooking() (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() {
		for ; ctx.Err() == nil && !s.t.Failed(); time.Sleep(30 * time.Millisecond) {
			s.book(s.core)
		}
	})
	return func() {
		cancel()
		running.Wait()
	}
}

func (s *scenario) tryChange(change cluster.Change) error {
	return story.Change(s.core, requestTimeout, change)
}

func (s *scenario) change(change cluster.Change) {
	s.t.Helper()
	if err := s.tryChange(change); err != nil {
		s.t.Fatalf("%+v: %v", change, err)
	}
}

func (s *scenario) expectRejected(change cluster.Change, code dems.Code, text string) {
	s.t.Helper()
	if err := s.tryChange(change); dems.CodeOf(err) != code || !strings.Contains(err.Error(), text) {
		s.t.Errorf("%v, want %v with %q", err, code, text)
	}
}

// putNode returns the change that adds a node, or records a member's new address.
func putNode(id cluster.NodeID, address string) cluster.Change {
	return cluster.Change{Kind: cluster.PutNode, Node: id, Address: address}
}

func removal(id cluster.NodeID) cluster.Change {
	return cluster.Change{Kind: cluster.RemoveNode, Node: id}
}

// add adds a node, starts it, and waits until it is a voting member.
func (s *scenario) add(id cluster.NodeID) {
	s.t.Helper()
	s.Place(id, string(id)+":7000")
	s.change(putNode(id, s.Address(id)))
	s.StartNode(id)
	s.awaitNode(id, "is a healthy voter", func(n cluster.NodeView) bool {
		return n.State == cluster.Healthy && n.Phase == cluster.Joined && n.Problems.All() == nil
	})
}

// remove removes a node and waits until it is gone.
func (s *scenario) remove(id cluster.NodeID) {
	s.t.Helper()
	s.change(removal(id))
	s.awaitNode(id, "is not listed", func(n cluster.NodeView) bool { return n.ID == "" })
	if s.Node(id) != nil {
		s.awaitExit(id, node.ErrRemoved)
	}
	s.Forget(id)
}

// awaitExit checks that a node exits with the error want.
func (s *scenario) awaitExit(id cluster.NodeID, want error) {
	s.t.Helper()
	select {
	case <-s.Node(id).Done():
	case <-time.After(20 * time.Second): // DropNode then stops it, with another result than want
	}
	if err := s.DropNode(id); !errors.Is(err, want) {
		s.t.Fatalf("%s ends with %v, want %v", id, err, want)
	}
}

// awaitNode waits until holds accepts the node's entry in the cluster status. The entry is zero if the node isn't
// listed.
func (s *scenario) awaitNode(id cluster.NodeID, what string, holds func(cluster.NodeView) bool) {
	s.t.Helper()
	s.Eventually(fmt.Sprint(id, " ", what), func(ctx context.Context) error {
		var found cluster.NodeView
		nodes := s.core.Status(ctx).Nodes
		if at := slices.IndexFunc(nodes, func(n cluster.NodeView) bool { return n.ID == id }); at >= 0 {
			found = nodes[at]
		}
		if holds(found) {
			return nil
		}
		time.Sleep(50 * time.Millisecond) // poll less often than Eventually does
		return fmt.Errorf("%+v", found)
	})
}

func (s *scenario) awaitHealth() {
	s.t.Helper()
	for _, id := range s.IDs() {
		s.awaitNode(id, "is healthy", func(n cluster.NodeView) bool { return n.State == cluster.Healthy })
	}
}

// corruptAndAwaitReplacement alters a node's state, and waits until its next incarnation is back.
func (s *scenario) corruptAndAwaitReplacement(id cluster.NodeID) {
	s.t.Helper()
	before := s.Status(id).Incarnation
	s.Inject(id, cluster.WrongState)
	s.awaitNode(id, "is replaced", func(n cluster.NodeView) bool {
		return n.Incarnation == before+1 && n.State == cluster.Healthy && n.Problems.All() == nil
	})
}

func (s *scenario) restartAll() {
	s.t.Helper()
	for _, id := range s.IDs() {
		s.KillNode(id)
	}
	for _, id := range s.IDs() {
		s.StartNode(id)
	}
	s.awaitHealth()
}
