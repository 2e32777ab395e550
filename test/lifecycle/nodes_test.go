package lifecycle

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"dems"
	"dems/cluster"
	"dems/node"
	"dems/node/storage"
	"dems/test/testcluster"
)

func TestGrowAndShrink(t *testing.T) {
	runWithNodes(t, 1, nil, func(s *scenario) {
		stop := s.keepBooking()
		defer stop()

		s.add("n2")
		s.add("n3")
		s.corruptAndAwaitReplacement("n2")
		s.add("n4")
		s.add("n5")
		s.corruptAndAwaitReplacement("n4")
		s.remove("n1")
		s.remove("n2")
		s.corruptAndAwaitReplacement("n3")
		s.remove("n3")
		s.remove("n4")
		stop()

		s.restartAll()
		s.book(s.core)
	})
}

// TestNewNodeWaits starts a node before it is added, and with other cities than the cluster's.
func TestNewNodeWaits(t *testing.T) {
	otherCities := func(config *node.Config) {
		if config.ID == "n4" {
			config.Cities = config.Cities[:1]
		}
	}
	runWithNodes(t, 3, otherCities, func(s *scenario) {
		s.Place("n4", "n4:7000")
		s.StartNode("n4")
		time.Sleep(2 * time.Second) // n4 asks its peers, and learns that it isn't a member
		if !strings.Contains(s.logged(), "demsctl cluster add n4 n4:7000") {
			s.t.Error("the node does not print the command that admits it")
		}

		s.change(putNode("n4", "n4:7000"))
		s.awaitHealth()
		s.restartAll()
		s.book(s.core)
		s.corruptAndAwaitReplacement("n4")

		s.KillNode("n4")
		if err := os.RemoveAll(s.Dir("n4")); err != nil {
			s.t.Fatal(err)
		}
		s.StartNode("n4")
		s.awaitExit("n4", node.ErrLostData)
		if err := s.core.Replace(s.t.Context(), "n4"); err != nil {
			s.t.Fatal(err)
		}
		s.StartNode("n4")
		s.awaitHealth()
	})
}

func TestNodeThatNeverComes(t *testing.T) {
	runWithNodes(t, 3, nil, func(s *scenario) {
		defer s.keepBooking()()

		s.change(putNode("n4", "nowhere:7000"))
		s.expectRejected(putNode("n5", "n5:7000"), dems.UnsafeChange, "n4 is being added")
		s.corruptAndAwaitReplacement("n2")
		s.remove("n4")
		s.add("n4")
	})
}

func TestRefusedChanges(t *testing.T) {
	runWithNodes(t, 3, nil, func(s *scenario) {
		defer s.keepBooking()()

		s.expectRejected(putNode("n4", "n4"), dems.MalformedRequest, "HOST:PORT")
		s.expectRejected(putNode("n4", "n2:7000"), dems.UnsafeChange, "node n2 is running there")
		s.expectRejected(putNode("n2", "nowhere:7000"), dems.UnsafeChange, "taken") // n2 is still running at its old address
		s.expectRejected(removal("n7"), dems.NotFound, "no node n7")

		s.StopNode("n3")
		s.expectRejected(removal("n1"), dems.UnsafeChange, "would be healthy") // n2 alone is no majority of n2 and n3
		s.remove("n3")
		s.expectRejected(putNode("n3", "n3:7000"), dems.UnsafeChange, "permanently removed")
		s.remove("n2")
		s.expectRejected(removal("n1"), dems.UnsafeChange, "last node")
	})
}

func TestNodeOfAnotherCluster(t *testing.T) {
	alone := func(config *node.Config) {
		if config.ID == "n4" {
			config.Peers = map[cluster.NodeID]string{"n4": "n4:7000"}
		}
	}
	runWithNodes(t, 3, alone, func(s *scenario) {
		s.Place("n4", "n4:7000")
		s.StartNode("n4")
		time.Sleep(2 * time.Second) // n4 bootstraps its own cluster
		s.expectRejected(putNode("n4", "n4:7000"), dems.UnsafeChange, "another cluster")

		// While n4 is down, the leader can't check it, and accepts the change. The clusters must still not
		// merge.
		s.StopNode("n4")
		s.change(putNode("n4", "n4:7000"))
		s.StartNode("n4")
		time.Sleep(3 * time.Second)
		if ours, theirs := s.Status("n1").Members, s.Status("n4").Members; len(ours) != 3 || len(theirs) != 1 {
			s.t.Errorf("the clusters have %v and %v", ours, theirs)
		}
		s.book(s.core)
	})
}

// TestFolderOfAnotherCluster starts n3 with the folder of another cluster's n3.
func TestFolderOfAnotherCluster(t *testing.T) {
	runWithNodes(t, 3, nil, func(s *scenario) {
		other := testcluster.Start(s.t, testcluster.Config{})
		other.OpenSession(1) // writes an entry
		other.WaitEqual()
		for _, id := range other.IDs() {
			other.KillNode(id)
		}

		s.StopNode("n3")
		if err := errors.Join(os.RemoveAll(s.Dir("n3")), os.Rename(other.Dir("n3"), s.Dir("n3"))); err != nil {
			s.t.Fatal(err)
		}
		s.StartNode("n3")
		s.book(s.core)
		if err := s.core.Replace(s.t.Context(), "n3"); err != nil {
			s.t.Fatal(err)
		}

		s.awaitExit("n3", storage.ErrReplace)
		if !strings.Contains(s.logged(), "[n1 n2] belong to another cluster") {
			s.t.Error("it does not say why it ends")
		}
		if _, err := os.Stat(filepath.Join(s.Dir("n3"), storage.ReplacedFolder)); err == nil {
			s.t.Error("another cluster has emptied it")
		}
	})
}

func TestMove(t *testing.T) {
	runWithNodes(t, 3, nil, func(s *scenario) {
		stop := s.keepBooking()
		defer stop()

		for i, id := range s.IDs() {
			s.StopNode(id)
			s.Place(id, "new-"+s.Address(id))
			if i%2 == 0 { // the node may start before or after its move is recorded
				s.StartNode(id)
				s.change(putNode(id, s.Address(id)))
			} else {
				s.change(putNode(id, s.Address(id)))
				s.StartNode(id)
			}
			s.awaitHealth()
		}
		stop()

		s.restartAll()
		s.book(s.core)
	})
}

func TestAllAddressesChangeAtOnce(t *testing.T) {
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
		s.book(s.core)
		for _, id := range s.IDs() {
			s.change(putNode(id, s.Address(id)))
		}
		s.awaitHealth()
	})
}

// n3 and n1 are down while the members change. n3 has to catch up, although both peers that it knows are gone. n1 has
// to find out that it was removed.
func TestNodesThatSleptThroughChanges(t *testing.T) {
	runWithNodes(t, 3, nil, func(s *scenario) {
		s.StopNode("n3")
		s.add("n4")
		s.add("n5")
		s.StopNode("n1")
		s.remove("n1")
		s.remove("n2")

		s.StartNode("n3")
		s.awaitHealth()
		s.KillNode("n4")
		s.book(s.core)

		s.StartNode("n4") // n1 believes its removal only if three of the five nodes that it knows confirm it
		s.Place("n1", "n1:7000")
		s.StartNode("n1")
		s.awaitExit("n1", node.ErrRemoved)
		if _, err := s.TryStartNode("n1"); !errors.Is(err, node.ErrRemoved) {
			s.t.Errorf("a removed node starts again: %v", err)
		}
	})
}

// fe2 is cut off while the cluster grows from three nodes to five. It then reaches only n1 and n2, which have missed a
// booking. They are a majority of the nodes that it knew, but it must not return their stale result.
func TestFrontEndThatSleptThroughChanges(t *testing.T) {
	runWithNodes(t, 3, nil, func(s *scenario) {
		fe2 := s.Core("fe2")
		s.book(fe2)
		s.Network.Partition([]string{"fe2:7000"}, []string{"n1:7000", "n2:7000", "n3:7000"})
		s.add("n4")
		s.add("n5")
		s.awaitHealth()

		s.Network.Partition([]string{"fe2:7000"}, []string{"n1:7000", "n2:7000"}, []string{"n3:7000", "n4:7000", "n5:7000"})
		s.book(s.core)
		s.Network.Partition([]string{"fe2:7000", "n1:7000", "n2:7000"}, []string{"n3:7000", "n4:7000", "n5:7000"})
		reply, err := ask(fe2, dems.Command{Op: dems.GetEvent, By: manager, Event: event})
		if dems.CodeOf(err) != dems.Unavailable || !strings.Contains(err.Error(), "--nodes") {
			s.t.Errorf("%d of %d bookings, %v", reply.Result.Event.Booked, s.booked, err)
		}

		// fe2 is cut off again, while all three initial nodes are removed. It must still find the cluster.
		s.Network.Partition([]string{"fe2:7000"}, []string{"n1:7000", "n2:7000", "n3:7000", "n4:7000", "n5:7000"})
		s.awaitHealth()
		s.add("n6")
		s.remove("n1")
		s.remove("n2")
		s.remove("n3")
		s.Network.Heal()
		s.book(fe2)
	})
}
