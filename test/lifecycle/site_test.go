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
)

const requestTimeout = 5 * time.Second

// site is a cluster with a front end, and its operator.
type site struct {
	*story.Cluster
	t      *testing.T
	core   *frontend.Core
	booked int
}

func (s *site) logged() string { return s.Log.String() }

var event = dems.EventKey{Type: dems.Seminar, ID: dems.EventID{
	City: dems.City{'M', 'T', 'L'}, Slot: dems.Morning, Date: dems.Date{Year: 27, Month: 5, Day: 1},
}}

var manager = dems.UserID{City: event.ID.City, Role: dems.Manager, Number: 1}

// run runs a test with a healthy cluster that has one event. Change may be nil.
func run(t *testing.T, nodes int, change func(*node.Config), test func(*site)) {
	story.Run(t, func(t *testing.T) { test(start(t, nodes, change)) })
}

func start(t *testing.T, nodes int, change func(*node.Config)) *site {
	frequentSnapshots := func(config *node.Config) {
		config.SnapshotInterval, config.SnapshotThreshold, config.TrailingLogs = 500*time.Millisecond, 40, 20
	}
	s := &site{t: t, Cluster: story.Start(t, nodes, frequentSnapshots, change)}
	s.core = s.Core("fe1")
	if _, err := ask(s.core, dems.Command{Op: dems.AddEvent, By: manager, Event: event, Capacity: 10_000}); err != nil {
		t.Fatal(err)
	}
	s.awaitHealth()
	return s
}

func ask(core *frontend.Core, command dems.Command) (frontend.Reply, error) {
	return story.Ask(core, requestTimeout, command)
}

// book books a seat and reads that it is there.
func (s *site) book(core *frontend.Core) {
	s.t.Helper()
	s.booked++
	customer := dems.UserID{City: event.ID.City, Role: dems.Customer, Number: uint16(s.booked)}
	reply, err := ask(core, dems.Command{Op: dems.BookEvent, By: customer, Customer: customer, Event: event})
	if err != nil || reply.Result.Outcome != dems.Booked {
		s.t.Errorf("booking %d: %+v, %v", s.booked, reply.Result.Code, err)
	}

	reply, err = ask(core, dems.Command{Op: dems.GetEvent, By: manager, Event: event})
	if err != nil || int(reply.Result.Event.Booked) != s.booked {
		s.t.Errorf("after booking %d: %+v, %v", s.booked, reply.Result.Event, err)
	}
}

// load books until stop is called.
func (s *site) load() (stop func()) {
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

func (s *site) try(change cluster.Change) error {
	return story.Change(s.core, requestTimeout, change)
}

func (s *site) change(change cluster.Change) {
	s.t.Helper()
	if err := s.try(change); err != nil {
		s.t.Fatalf("%+v: %v", change, err)
	}
}

func (s *site) refused(change cluster.Change, code dems.Code, text string) {
	s.t.Helper()
	if err := s.try(change); dems.CodeOf(err) != code || !strings.Contains(err.Error(), text) {
		s.t.Errorf("%v, want %v with %q", err, code, text)
	}
}

func put(id cluster.NodeID, address string) cluster.Change {
	return cluster.Change{Kind: cluster.PutNode, Node: id, Address: address}
}

func removal(id cluster.NodeID) cluster.Change {
	return cluster.Change{Kind: cluster.RemoveNode, Node: id}
}

// add adds a node, starts it, and waits until it votes.
func (s *site) add(id cluster.NodeID) {
	s.t.Helper()
	s.Place(id, string(id)+":7000")
	s.change(put(id, s.Address(id)))
	s.StartNode(id)
	s.awaitNode(id, "is a healthy voter", func(n cluster.NodeView) bool {
		return n.State == cluster.Healthy && n.Phase == cluster.Joined && n.Problems.All() == nil
	})
}

// remove removes a node and waits until it is gone.
func (s *site) remove(id cluster.NodeID) {
	s.t.Helper()
	s.change(removal(id))
	s.awaitNode(id, "is not listed", func(n cluster.NodeView) bool { return n.ID == "" })
	if s.Node(id) != nil {
		s.awaitEnd(id, node.ErrRemoved)
	}
	s.Forget(id)
}

func (s *site) awaitEnd(id cluster.NodeID, want error) {
	s.t.Helper()
	select {
	case <-s.Node(id).Done():
	case <-time.After(20 * time.Second):
	}
	if err := s.DropNode(id); !errors.Is(err, want) {
		s.t.Fatalf("%s ends with %v, want %v", id, err, want)
	}
}

func (s *site) awaitNode(id cluster.NodeID, what string, holds func(cluster.NodeView) bool) {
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
		time.Sleep(50 * time.Millisecond)
		return fmt.Errorf("%+v", found)
	})
}

func (s *site) awaitHealth() {
	s.t.Helper()
	for _, id := range s.IDs() {
		s.awaitNode(id, "is healthy", func(n cluster.NodeView) bool { return n.State == cluster.Healthy })
	}
}

// convict alters a node's state, and waits until its next incarnation is back.
func (s *site) convict(id cluster.NodeID) {
	s.t.Helper()
	before := s.Status(id).Incarnation
	s.Inject(id, cluster.WrongState)
	s.awaitNode(id, "is replaced", func(n cluster.NodeView) bool {
		return n.Incarnation == before+1 && n.State == cluster.Healthy && n.Problems.All() == nil
	})
}

func (s *site) restartAll() {
	s.t.Helper()
	for _, id := range s.IDs() {
		s.KillNode(id)
	}
	for _, id := range s.IDs() {
		s.StartNode(id)
	}
	s.awaitHealth()
}
