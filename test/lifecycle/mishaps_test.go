package lifecycle

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"dems"
	"dems/cluster"
	"dems/node"
	"dems/node/offline"
	"dems/test/faultnet"
	"dems/test/internal/story"
	"dems/test/testcluster"
)

func (s *scenario) loseFolder(id cluster.NodeID) {
	s.t.Helper()
	s.KillNode(id)
	if err := os.RemoveAll(s.Dir(id)); err != nil {
		s.t.Fatal(err)
	}
}

// While n1 is down, n3 starts with the data directory of another cluster, which is at level 1 and so has no cluster ID.
// Its log has a later term, so Raft alone would let n2 elect it.
func TestFolderWithoutAnIDNeverLeads(t *testing.T) {
	runWithNodes(t, 3, nil, func(s *scenario) {
		other := testcluster.New(s.t, testcluster.Config{Change: new(testcluster.RaiseGate).Configure})
		other.OldData(cluster.Level1).Write()
		other.StartAll()
		// Each round starts a new term, whose leader writes an entry.
		for range 4 {
			time.Sleep(time.Second)
			if err := other.Node(other.WaitLeader()).Transfer(s.t.Context(), ""); err != nil {
				s.t.Fatal(err)
			}
		}
		time.Sleep(time.Second)
		other.WaitEqual()
		for _, id := range other.IDs() {
			other.KillNode(id)
		}

		s.book(s.core)
		s.WaitEqual()
		s.loseFolder("n3")
		s.StopNode("n1")
		time.Sleep(time.Second) // n2 notices that it has no leader
		if err := os.Rename(other.Dir("n3"), s.Dir("n3")); err != nil {
			s.t.Fatal(err)
		}
		s.StartNode("n3")
		time.Sleep(5 * time.Second) // enough for several elections
		if leader := s.Status("n2").Leader; leader != "" {
			s.t.Errorf("%s leads", leader)
		}

		s.KillNode("n3")
		s.StartNode("n1")
		s.book(s.core)
	})
}

// Only n2 can be elected, because n3 has missed a booking. Without topology.json, n2 has the cluster ID only in the
// raise in its Raft log, and that has to be enough.
func TestStoredRaiseIsEnoughToLead(t *testing.T) {
	runFromLevel1(t, 3, nil, func(s *scenario) {
		s.WaitEqual()
		s.StopNode("n3")
		s.book(s.core)
		s.KillNode("n1")
		s.KillNode("n2")

		if err := os.Remove(s.Dir("n2") + "/topology.json"); err != nil {
			s.t.Fatal(err)
		}
		s.StartNode("n2")
		s.StartNode("n3")
		s.book(s.core)
	})
}

// The only possible majority consists of n4, and of n3, which was down when n4 was added and doesn't know it.
func TestVoteForAnUnknownVoter(t *testing.T) {
	runWithNodes(t, 3, nil, func(s *scenario) {
		s.StopNode("n3")
		s.add("n4")
		s.remove("n1")
		s.KillNode("n2")
		s.StartNode("n3")
		time.Sleep(5 * time.Second)
		if !strings.Contains(s.logged(), "add it to --peers") {
			s.t.Error("n3 does not say what to do")
		}

		s.StopNode("n3")
		s.Reconfigure("n3")
		s.StartNode("n3")
		s.WaitLeader()
		s.book(s.core)
	})
}

// TestLostFolderWithOriginalFlags replaces a node whose flags name none of the other members.
func TestLostFolderWithOriginalFlags(t *testing.T) {
	for name, founders := range map[string]int{"founded alone": 1, "its peers have left": 3} {
		t.Run(name, func(t *testing.T) {
			runWithNodes(t, founders, nil, func(s *scenario) {
				first := s.IDs()
				s.add("n4")
				s.add("n5")
				for _, id := range first[1:] {
					s.remove(id)
				}

				s.loseFolder("n1")
				s.book(s.core)
				if err := s.core.Replace(s.t.Context(), "n1"); err != nil {
					s.t.Fatal(err)
				}
				s.StartNode("n1")
				s.awaitHealth()
			})
		})
	}
}

// A fourth node starts while three empty nodes are bootstrapping a cluster. It must not disturb that, and can be added
// later.
func TestNewNodeStartsWithTheFounders(t *testing.T) {
	runWithNodes(t, 3, nil, func(s *scenario) {
		for _, id := range s.IDs() {
			s.loseFolder(id)
		}
		s.Place("n4", "n4:7000")
		s.Network.SetLink("n1:7000", "n2:7000", faultnet.Link{Cut: true}) // only n4 reaches all
		s.Network.SetLink("n1:7000", "n3:7000", faultnet.Link{Cut: true})
		for _, id := range s.IDs() {
			s.StartNode(id)
		}
		time.Sleep(time.Second)
		s.Network.Heal()

		s.core = s.Core("fe2")
		s.change(putNode("n4", "n4:7000"))
		s.awaitHealth()
	})
}

// n3 is convicted until it is quarantined, and n4 is added in its place. A replaced node needs a majority to confirm
// its removal, and n3 still counts towards the total of four. So n2 can't be replaced until n3 has been removed.
func TestQuarantinedNodeIsExchanged(t *testing.T) {
	runWithNodes(t, 3, nil, func(s *scenario) {
		defer s.keepBooking()()
		for range cluster.MaxReplacementsPerHour {
			s.corruptAndAwaitReplacement("n3")
		}
		if err := s.Node("n3").Inject(s.t.Context(), cluster.Fault{Kind: cluster.WrongState}); err != nil {
			s.t.Fatal(err)
		}
		s.awaitNode("n3", "is out", func(n cluster.NodeView) bool { return n.Suffrage == cluster.None })

		s.add("n4")
		if err := s.core.Replace(s.t.Context(), "n2"); err == nil || !strings.Contains(err.Error(), "3 are needed") {
			s.t.Errorf("a replacement that could not end: %v", err)
		}
		s.remove("n3")
		s.corruptAndAwaitReplacement("n2")
	})
}

// TestRemovalUnderWayIsNotCalledOff adds a node again while the leader is about to take it out.
func TestRemovalUnderWayIsNotCalledOff(t *testing.T) {
	var removing atomic.Bool
	slowRemoval := func(config *node.Config) {
		config.Failpoint = func(step string) {
			if step == "remove" {
				removing.Store(true)
				time.Sleep(time.Second)
			}
		}
	}
	runWithNodes(t, 2, slowRemoval, func(s *scenario) {
		s.change(removal("n2"))
		s.Eventually("the leader removes it", func(context.Context) error {
			if !removing.Load() {
				return errors.New("not yet")
			}
			return nil
		})

		s.expectRejected(putNode("n2", "n2:7000"), dems.UnsafeChange, "is being removed")
		s.awaitExit("n2", node.ErrRemoved)
		s.book(s.core)
	})
}

// n1 wins an election at a new address that the cluster hasn't recorded yet. It must warn only if no follower can dial
// it.
func TestLeaderAtAnUnknownAddress(t *testing.T) {
	for name, test := range map[string]struct {
		isKnownToOne bool
		tolerance    time.Duration
	}{
		"nobody finds it":       {},
		"one follower finds it": {isKnownToOne: true},
		"long election timeout": {tolerance: 2 * time.Second},
	} {
		othersTimeout := 250 * time.Millisecond // the default of testcluster
		configure := func(config *node.Config) {
			config.PauseTolerance = test.tolerance
			if config.ID != "n1" {
				config.HeartbeatTimeout = othersTimeout
			}
		}
		t.Run(name, func(t *testing.T) {
			runWithNodes(t, 3, configure, func(s *scenario) {
				s.WaitEqual()
				for _, id := range s.IDs() {
					s.KillNode(id)
				}

				othersTimeout = 2 * time.Second // so n1 is the first to start an election
				s.Place("n1", "new:7000")
				if test.isKnownToOne {
					s.Reconfigure("n3")
				}
				for _, id := range s.IDs() {
					s.StartNode(id)
				}
				if leader := s.WaitLeader(); leader != "n1" {
					s.t.Fatalf("%s leads", leader)
				}

				s.change(putNode("n1", "new:7000"))
				s.book(s.core)
				if warned := strings.Contains(s.logged(), "they cannot reach it"); warned == test.isKnownToOne {
					s.t.Errorf("warned: %t", warned)
				}
			})
		})
	}
}

// With a long election timeout, a leader stays in office while it is cut off. Nobody dials it then, and nobody responds
// to it, but neither its address nor its peers are the cause.
func TestCutOffLeaderBlamesNeitherItsAddressNorItsPeers(t *testing.T) {
	configure := func(config *node.Config) { config.PauseTolerance = time.Minute }
	runWithNodes(t, 3, configure, func(s *scenario) {
		leader := s.WaitLeader()
		before := s.Status(leader).Term
		var followers []string
		for _, id := range s.IDs() {
			if id != leader {
				followers = append(followers, s.Address(id))
			}
		}

		s.Network.Partition([]string{s.Address(leader)}, followers)
		time.Sleep(45 * time.Second)
		s.Network.Heal()
		s.book(s.core)
		s.WaitEqual()

		if strings.Contains(s.logged(), "they cannot reach it") {
			s.t.Error("the leader has warned about its address")
		}
		incidents, err := s.core.Incidents(s.t.Context(), 0)
		isSuspicion := func(i cluster.Incident) bool { return i.Kind == cluster.SuspicionIncident }
		if err != nil || slices.ContainsFunc(incidents, isSuspicion) {
			s.t.Errorf("the incidents are %+v (%v), want no suspicion", incidents, err)
		}
		if after := s.Status(leader).Term; after != before {
			s.t.Errorf("the term went from %d to %d", before, after)
		}
	})
}

// Two nodes of a restored cluster lose their data. They now agree that they come from no backup, unlike n1. n1 must
// still be reported as the survivor, the only node with data, and not as a node that was restored wrongly.
func TestSurvivorOfARestoredCluster(t *testing.T) {
	for _, level := range []cluster.Level{cluster.Level1, cluster.MaxLevel} {
		t.Run(fmt.Sprint("a backup of level ", level), func(t *testing.T) {
			story.Run(t, func(t *testing.T) {
				s, old := newOld(t, 3, level, nil)
				s.Restore(old.Backup())
				s.StartAll()
				s.core = s.Core("fe1")
				s.book(s.core)
				s.WaitEqual()

				s.KillNode("n1")
				s.loseFolder("n2")
				s.loseFolder("n3")
				for _, id := range s.IDs() {
					s.StartNode(id)
				}
				time.Sleep(8 * time.Second) // time in which n1 might wrongly exit
				s.awaitNode("n1", "is the survivor", func(n cluster.NodeView) bool { return n.Problems.Has(cluster.Survivor) })
			})
		})
	}
}

// fixedStatusNode is a node that always gives one status.
type fixedStatusNode struct {
	*node.Node
	status cluster.NodeStatus
}

func (r fixedStatusNode) Status(context.Context) (cluster.NodeStatus, error) { return r.status, nil }

// The addition of n4 is withdrawn, but the follower n2 keeps reporting a topology that lists it.
func TestRumouredNodeIsNotListed(t *testing.T) {
	runWithNodes(t, 3, nil, func(s *scenario) {
		if err := s.core.Transfer(s.t.Context(), "n1"); err != nil {
			s.t.Fatal(err)
		}
		s.change(putNode("n4", "nowhere:7000"))
		s.WaitEqual()

		status := s.Status("n2")
		status.Topology.Index += 1000 // looks newer than the other nodes' topology
		s.Node("n2").Serve(fixedStatusNode{s.Node("n2").Node, status})
		time.Sleep(2 * time.Second) // the front end polls n2
		s.remove("n4")              // fails unless n4 disappears from the cluster status
	})
}

func TestRecoverSaysThatTheNodeWasRemoved(t *testing.T) {
	runWithNodes(t, 3, nil, func(s *scenario) {
		s.remove("n3")
		recovered, err := offline.Recover(s.t.Context(), s.Dir("n3"), 0, io.Discard)
		if err != nil || !strings.Contains(strings.Join(recovered.Notes, " "), "n3 was removed") {
			s.t.Errorf("%q, %v", recovered.Notes, err)
		}
	})
}
