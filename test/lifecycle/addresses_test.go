package lifecycle

import (
	"context"
	"errors"
	"testing"
	"time"

	"dems/cluster"
	"dems/transport"
)

// moveBehindName gives a stopped node a new address, and points its DNS name, such as n2:7000, to that address.
func (s *scenario) moveBehindName(id cluster.NodeID, address string) {
	s.Place(id, address)
	s.Network.SetName(string(id)+":7000", address)
}

// swapAddresses restarts n1 and n2 at each other's address. DNS isn't updated, so each one's name leads to the other node.
func (s *scenario) swapAddresses() {
	first, second := s.Address("n1"), s.Address("n2")
	s.KillNode("n1")
	s.KillNode("n2")
	s.Place("n1", second)
	s.Place("n2", first)
	s.StartNode("n1")
	s.StartNode("n2")
}

// updateDNS points the DNS name of every node to its current address.
func (s *scenario) updateDNS() {
	for _, id := range s.IDs() {
		s.Network.SetName(string(id)+":7000", s.Address(id))
	}
}

// expectServiceWithout waits until all nodes are healthy, and checks that bookings still succeed when id is killed. That shows
// that the other two nodes reach each other, and that the front end reaches both.
func (s *scenario) expectServiceWithout(id cluster.NodeID) {
	s.t.Helper()
	s.awaitHealth()
	s.book(s.core)
	s.KillNode(id)
	s.book(s.core)
}

func TestNodesSwapAddressesBeforeTheirNames(t *testing.T) {
	runWithNodes(t, 3, nil, func(s *scenario) {
		s.swapAddresses()
		time.Sleep(5 * time.Second) // DNS is out of date for this long
		s.updateDNS()
		s.expectServiceWithout("n3")
	})
}

// A front end starts while the DNS names of n1 and n2 each lead to the other node.
func TestFrontEndStartsDuringASwap(t *testing.T) {
	runWithNodes(t, 3, nil, func(s *scenario) {
		s.swapAddresses()
		s.core = s.Core("fe2")
		time.Sleep(2 * time.Second) // DNS is out of date for this long
		s.updateDNS()
		s.awaitHealth()

		s.restartAll()
		s.expectServiceWithout("n3")
	})
}

// TestNodesSwapAddressesForGood edits the flags of the nodes, and leaves the front end running.
func TestNodesSwapAddressesForGood(t *testing.T) {
	runWithNodes(t, 3, nil, func(s *scenario) {
		for _, id := range s.IDs() {
			s.KillNode(id)
		}
		s.Place("n1", "n2:7000")
		s.Place("n2", "n1:7000")
		for _, id := range s.IDs() {
			s.Reconfigure(id)
			s.StartNode(id)
		}
		s.expectServiceWithout("n3")
	})
}

// Another server, with a certificate from the same CA, takes over the address of n2. n2 starts at a new address, and
// DNS is updated later. (Beside creates a second cluster on the same network, and Place sets a node's address.)
func TestAddressGoesToAStranger(t *testing.T) {
	for name, occupy := range map[string]func(*scenario){
		"n2 of another cluster": func(s *scenario) {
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
		"an empty n2": func(s *scenario) {
			other := s.Beside("other", nil)
			other.Place("n2", "n2:7000")
			other.StartNode("n2")
		},
		"a new node": func(s *scenario) {
			other := s.Beside("other", nil)
			other.Place("n4", "n2:7000")
			other.StartNode("n4")
		},
		"a front end": func(s *scenario) {
			other := s.Beside("other", nil)
			other.Place("fe3", "n2:7000")
			endpoint := other.Endpoint(transport.RoleFrontEnd, "fe3")
			s.t.Cleanup(func() { _ = endpoint.Close() }) // always nil
		},
	} {
		t.Run(name, func(t *testing.T) {
			runWithNodes(t, 3, nil, func(s *scenario) {
				s.StopNode("n2")
				// Keep n1 and n3 away while the other server starts, so that it can bootstrap its own cluster.
				s.Network.Partition([]string{"n2:7000"}, []string{"n1:7000", "n3:7000"})
				occupy(s)
				s.Network.Heal()

				s.Place("n2", "new:7000")
				s.StartNode("n2")
				time.Sleep(5 * time.Second) // DNS is out of date for this long
				s.book(s.core)
				s.updateDNS()
				s.expectServiceWithout("n3")
			})
		})
	}
}
