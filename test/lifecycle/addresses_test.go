package lifecycle

import (
	"context"
	"errors"
	"testing"
	"time"

	"dems/cluster"
	"dems/transport"
)

// moveBehindName gives a stopped node another address, and has its first one resolve to that.
func (s *site) moveBehindName(id cluster.NodeID, address string) {
	s.Place(id, address)
	s.Network.SetName(string(id)+":7000", address)
}

// swap starts n1 and n2 each at the other's address. Their names stay as they are.
func (s *site) swap() {
	first, second := s.Address("n1"), s.Address("n2")
	s.KillNode("n1")
	s.KillNode("n2")
	s.Place("n1", second)
	s.Place("n2", first)
	s.StartNode("n1")
	s.StartNode("n2")
}

func (s *site) namesFollow() {
	for _, id := range s.IDs() {
		s.Network.SetName(string(id)+":7000", s.Address(id))
	}
}

// servesWithout checks that the cluster heals, and that the other nodes are a majority without one.
func (s *site) servesWithout(id cluster.NodeID) {
	s.t.Helper()
	s.awaitHealth()
	s.book(s.core)
	s.KillNode(id)
	s.book(s.core)
}

func TestNodesSwapAddressesBeforeTheirNames(t *testing.T) {
	atBothLevels(t, func(s *site) {
		s.swap()
		time.Sleep(5 * time.Second)
		s.namesFollow()
		s.servesWithout("n3")
	})
}

// TestFrontEndStartsDuringASwap has a front end meet each node under the other's name first.
func TestFrontEndStartsDuringASwap(t *testing.T) {
	atBothLevels(t, func(s *site) {
		s.swap()
		s.core = s.Core("fe2")
		time.Sleep(2 * time.Second)
		s.namesFollow()
		s.awaitHealth()

		s.restartAll()
		s.servesWithout("n3")
	})
}

// TestNodesSwapAddressesForGood edits the flags of the nodes, and leaves the front end running.
func TestNodesSwapAddressesForGood(t *testing.T) {
	atBothLevels(t, func(s *site) {
		for _, id := range s.IDs() {
			s.KillNode(id)
		}
		s.Place("n1", "n2:7000")
		s.Place("n2", "n1:7000")
		for _, id := range s.IDs() {
			s.Reconfigure(id)
			s.StartNode(id)
		}
		s.servesWithout("n3")
	})
}

// TestAddressGoesToAStranger gives the address of n2 to another server with a certificate of the same
// authority. The name of n2 follows it to its new address 5 s later.
func TestAddressGoesToAStranger(t *testing.T) {
	for name, occupy := range map[string]func(*site){
		"n2 of another cluster": func(s *site) {
			other := s.Beside("other", nil)
			other.Place("n2", "n2:7000")
			for _, id := range other.IDs() {
				other.Reconfigure(id)
				other.StartNode(id)
			}
			other.Eventually("the other cluster has an ID", func(context.Context) error {
				if other.Status("n2").Topology.Cluster.IsZero() {
					return errors.New("n2 knows none")
				}
				return nil
			})
		},
		"an empty n2": func(s *site) {
			other := s.Beside("other", nil)
			other.Place("n2", "n2:7000")
			other.StartNode("n2")
		},
		"a new node": func(s *site) {
			other := s.Beside("other", nil)
			other.Place("n4", "n2:7000")
			other.StartNode("n4")
		},
		"a front end": func(s *site) {
			other := s.Beside("other", nil)
			other.Place("fe3", "n2:7000")
			endpoint := other.Endpoint(transport.RoleFrontEnd, "fe3")
			s.t.Cleanup(func() { _ = endpoint.Close() }) // always nil
		},
	} {
		t.Run(name, func(t *testing.T) {
			run(t, 3, nil, func(s *site) {
				s.StopNode("n2")
				s.Network.Partition([]string{"n2:7000"}, []string{"n1:7000", "n3:7000"}) // until it has founded its own
				occupy(s)
				s.Network.Heal()

				s.Place("n2", "new:7000")
				s.StartNode("n2")
				time.Sleep(5 * time.Second)
				s.book(s.core)
				s.namesFollow()
				s.servesWithout("n3")
			})
		})
	}
}
