package lifecycle

import (
	"context"
	"maps"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"dems"
	"dems/cluster"
	"dems/node"
	"dems/test/faultnet"
)

// A twin is a second process that runs as the same node, on a copy of its data directory. The copy has to exit with
// node.ErrTwin, and must not disturb the original.

var cut = faultnet.Link{Cut: true}

// copyCluster copies all data directories, as an operator might for a rehearsal, and starts a front end for the copies,
// but no node. Their addresses are rehearsal-n1:7000 and so on. A customer keeps trying to book there, and must never
// succeed.
func (s *scenario) copyCluster() *scenario {
	s.WaitEqual()
	copied := &scenario{t: s.t, Cluster: s.Copy("rehearsal")}
	copied.core = copied.Core("fe9")

	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan struct{})
	go func() {
		defer close(done)
		customer := dems.UserID{City: event.ID.City, Role: dems.Customer, Number: 9999}
		for ctx.Err() == nil {
			booking := dems.Command{Op: dems.BookEvent, By: customer, Customer: customer, Event: event}
			booking.Time = time.Now()
			if _, err := copied.core.Do(ctx, booking); err == nil {
				s.t.Error("the rehearsal has booked")
				return
			}
		}
	}()
	s.t.Cleanup(func() {
		cancel()
		<-done
	})
	return copied
}

// undisturbed returns a function that checks that the cluster has had no election and no new entry since this call, and
// that a booking succeeds.
func (s *scenario) undisturbed() (check func()) {
	time.Sleep(time.Second) // a snapshot may be due
	s.WaitEqual()
	leader := s.WaitLeader()
	before := s.Status(leader)

	return func() {
		s.t.Helper()
		if now := s.Status(leader); now.Term != before.Term || now.Applied != before.Applied {
			s.t.Errorf("term %d and index %d became %d and %d", before.Term, before.Applied, now.Term, now.Applied)
		}
		s.book(s.core)
	}
}

func (s *scenario) expectRunning(id cluster.NodeID) {
	s.t.Helper()
	select {
	case <-s.Node(id).Done():
		s.t.Fatalf("%s has ended: %v", id, s.DropNode(id))
	default:
	}
}

func TestCopiesOfARunningClusterStop(t *testing.T) {
	for name, apart := range map[string]time.Duration{"at once": 0, "2 s apart": 2 * time.Second} {
		t.Run(name, func(t *testing.T) {
			runWithNodes(t, 3, nil, func(s *scenario) {
				check := s.undisturbed()
				copied := s.copyCluster()
				for _, id := range copied.IDs() {
					copied.StartNode(id)
					time.Sleep(apart)
				}

				for _, id := range copied.IDs() {
					copied.awaitExit(id, node.ErrTwin)
				}
				check()
				log := s.logged()
				if !strings.Contains(log, "demsd recover") || !strings.Contains(log, "demsd restore") {
					s.t.Error("the copies do not say what to do")
				}
			})
		})
	}
}

// A copy of n2 starts with the real n1 and n3 in its --peers. The original's registration, with its address, is only in
// a Raft snapshot by then.
func TestOneCopiedFolderStops(t *testing.T) {
	for name, own := range map[string]string{"own address": "rehearsal-n2:7000", "same flags": "n2:7000"} {
		t.Run(name, func(t *testing.T) {
			runWithNodes(t, 3, nil, func(s *scenario) {
				for range bookingsForASnapshot {
					s.book(s.core)
				}
				check := s.undisturbed()

				copied := s.copyCluster()
				peers := maps.Clone(s.NodeConfig("n2").Peers)
				peers["n2"] = own
				copied.SetPeers("n2", peers)
				copied.StartNode("n2")
				copied.awaitExit("n2", node.ErrTwin)
				check()
			})
		})
	}
}

func TestCopyWaitsWhileItsOriginalIsDown(t *testing.T) {
	runWithNodes(t, 3, nil, func(s *scenario) {
		copied := s.copyCluster()
		s.StopNode("n2")
		s.book(s.core)
		time.Sleep(5 * time.Second) // until the leader has recorded that n2 is down
		check := s.undisturbed()

		for _, id := range []cluster.NodeID{"n2", "n1", "n3"} {
			copied.StartNode(id)
		}
		time.Sleep(4 * time.Second) // time in which a copy might wrongly start to serve
		check()
		if !strings.Contains(s.logged(), "may be a copy") {
			s.t.Error("the copy does not say why it waits")
		}

		s.StartNode("n2")
		for _, id := range copied.IDs() {
			copied.awaitExit(id, node.ErrTwin)
		}
		s.awaitHealth()
		s.book(s.core)
	})
}

// TestCopyWaitsWhileItsOriginalStarts has an original that listens and has not opened its folder yet.
func TestCopyWaitsWhileItsOriginalStarts(t *testing.T) {
	runWithNodes(t, 1, nil, func(s *scenario) {
		copied := s.copyCluster()
		s.StopNode("n1")
		starting := s.Endpoint("node", "n1")
		copied.StartNode("n1")
		time.Sleep(4 * time.Second) // time in which a copy might wrongly start to serve

		_ = starting.Close() // always nil
		s.StartNode("n1")
		copied.awaitExit("n1", node.ErrTwin)
		s.book(s.core)
	})
}

// TestCopiesStopWhenTheOriginalsReturn starts copies that cannot be told from a cluster that has moved.
func TestCopiesStopWhenTheOriginalsReturn(t *testing.T) {
	runWithNodes(t, 3, nil, func(s *scenario) {
		s.WaitEqual()
		copied := &scenario{t: s.t, Cluster: s.Copy("rehearsal")}
		for _, id := range s.IDs() {
			s.KillNode(id)
		}
		for _, id := range copied.IDs() {
			copied.StartNode(id)
		}
		copied.book(copied.Core("fe9"))

		for _, id := range s.IDs() {
			s.StartNode(id)
		}
		for _, id := range copied.IDs() {
			copied.awaitExit(id, node.ErrTwin)
		}
		s.book(s.core)

		check := s.undisturbed()
		for _, id := range copied.IDs() { // they have registered at their addresses
			copied.StartNode(id)
		}
		for _, id := range copied.IDs() {
			copied.awaitExit(id, node.ErrTwin)
		}
		check()
	})
}

// TestFolderLeftBehindByAMoveStops starts the old machine of a moved node again. The moved node stays,
// also when it restarts meanwhile with its first flags.
func TestFolderLeftBehindByAMoveStops(t *testing.T) {
	runWithNodes(t, 3, nil, func(s *scenario) {
		left := &scenario{t: s.t, Cluster: s.Copy("left")}
		left.Place("n2", "n2:7000")
		left.SetPeers("n2", s.NodeConfig("n2").Peers)

		s.StopNode("n2")
		s.Place("n2", "new:7000")
		s.change(putNode("n2", "new:7000"))
		s.StartNode("n2")
		s.awaitHealth()

		left.StartNode("n2")
		s.StopNode("n2")
		s.Network.SetLink("new:7000", "new:7000", cut) // it can't reach its own address, as behind NAT
		s.StartNode("n2")
		left.awaitExit("n2", node.ErrTwin)
		s.awaitHealth()
		s.expectRunning("n2")
	})
}

// All nodes have moved, and nobody has recorded that in the topology. The copy has to find its original at the address
// in the registry.
func TestCopyOfAClusterWithUnrecordedAddressesStops(t *testing.T) {
	runWithNodes(t, 3, nil, func(s *scenario) {
		for _, id := range s.IDs() {
			s.KillNode(id)
			s.Place(id, "new-"+s.Address(id))
		}
		for _, id := range s.IDs() {
			s.Reconfigure(id)
			s.StartNode(id)
		}
		s.core = s.Core("fe2")
		for range bookingsForASnapshot {
			s.book(s.core)
		}
		time.Sleep(time.Second)

		copied := s.copyCluster()
		copied.StartNode("n1")
		copied.awaitExit("n1", node.ErrTwin)
		s.expectRunning("n1")
	})
}

// misleader is a node that reports a forged, seemingly newer topology, with another address for n2.
type misleader struct{ *node.Node }

func (m misleader) Status(ctx context.Context) (cluster.NodeStatus, error) {
	status, err := liar{Node: m.Node}.Status(ctx)
	status.Topology.Sites[1].Address = "rehearsal-n2:7000"
	return status, err
}

// TestLiarStopsNoOriginal has n3 say that n2 has moved to where a copy of it answers.
func TestLiarStopsNoOriginal(t *testing.T) {
	runWithNodes(t, 3, nil, func(s *scenario) {
		copied := s.Copy("rehearsal")
		endpoint := copied.Endpoint("node", "n2")
		defer endpoint.Close()
		endpoint.Serve(s.Node("n2").Node)
		s.Node("n3").Serve(misleader{s.Node("n3").Node})

		s.StopNode("n1")
		s.Network.SetLink("n3:7000", "n2:7000", faultnet.Link{Delay: 400 * time.Millisecond}) // too slow for a leader to stay elected
		time.Sleep(10 * time.Second)
		s.expectRunning("n2")
	})
}

// The search for a twin must not delay a normal restart, whether the node's address is literal, a DNS name, or
// translated by NAT so that only its peers reach it.
func TestRestartWaitsForNoTwin(t *testing.T) {
	for name, prepare := range map[string]func(*scenario){
		"literal": func(*scenario) {},
		"name":    func(s *scenario) { s.moveBehindName("n2", "inner:7000") },
		"translated": func(s *scenario) {
			s.moveBehindName("n2", "inner:7000")
			s.Network.SetLink("inner:7000", "inner:7000", cut)
		},
	} {
		t.Run(name, func(t *testing.T) {
			runWithNodes(t, 3, nil, func(s *scenario) {
				s.StopNode("n2")
				prepare(s)
				s.StartNode("n2")
				if name == "translated" {
					time.Sleep(500 * time.Millisecond) // its peers dial it, which ends the search before its limit of 1.4 s
				}

				synctest.Wait()
				if _, err := s.Replica("n2").Status(s.t.Context()); err != nil {
					s.t.Error(err)
				}
				s.awaitHealth()
			})
		})
	}
}

// TestAddressesChangeOneAfterTheOther restarts each node with the future addresses of all.
func TestAddressesChangeOneAfterTheOther(t *testing.T) {
	runWithNodes(t, 3, nil, func(s *scenario) {
		for _, id := range s.IDs() {
			s.Place(id, "new-"+s.Address(id))
		}
		for _, id := range s.IDs() {
			s.StopNode(id)
			s.Reconfigure(id)
			s.StartNode(id)
			time.Sleep(2 * time.Second)
		}
		s.book(s.Core("fe2"))
	})
}
