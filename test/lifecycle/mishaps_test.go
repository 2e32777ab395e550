package lifecycle

import (
	"bytes"
	"context"
	"errors"
	"io"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"dems"
	"dems/cluster"
	"dems/frontend"
	"dems/node"
	"dems/test/faultnet"
	"dems/test/testcluster"
)

func atLevel1(config *node.Config) { config.Level = cluster.Level1 }

func (s *site) loseFolder(id cluster.NodeID) {
	s.t.Helper()
	s.KillNode(id)
	if err := os.RemoveAll(s.Dir(id)); err != nil {
		s.t.Fatal(err)
	}
}

// TestFolderWithoutAnIDNeverLeads starts n3 with the folder of a level-1 cluster, whose log has a
// later term, while n1 is down.
func TestFolderWithoutAnIDNeverLeads(t *testing.T) {
	run(t, 3, nil, func(s *site) {
		other := testcluster.Start(s.t, testcluster.Config{Change: atLevel1})
		for session := range uint64(4) {
			other.OpenSession(session + 1)
			if err := other.Node(other.WaitLeader()).Transfer(s.t.Context(), ""); err != nil {
				s.t.Fatal(err)
			}
		}
		other.OpenSession(9)
		other.WaitEqual()
		for _, id := range other.IDs() {
			other.KillNode(id)
		}

		s.book(s.core)
		s.WaitEqual()
		s.loseFolder("n3")
		s.StopNode("n1")
		time.Sleep(time.Second)
		if err := os.Rename(other.Dir("n3"), s.Dir("n3")); err != nil {
			s.t.Fatal(err)
		}
		s.StartNode("n3")
		time.Sleep(5 * time.Second)
		if leader := s.Status("n2").Leader; leader != "" {
			s.t.Errorf("%s leads", leader)
		}

		s.KillNode("n3")
		s.StartNode("n1")
		s.book(s.core)
	})
}

// TestStoredRaiseIsEnoughToLead has the only node that can be elected restart without an ID.
func TestStoredRaiseIsEnoughToLead(t *testing.T) {
	run(t, 3, atLevel1, func(s *site) {
		s.change(cluster.Change{Kind: cluster.Raise})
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

// TestVoteForAnUnknownVoter leaves a majority of a new node and one that has never heard of it.
func TestVoteForAnUnknownVoter(t *testing.T) {
	run(t, 3, nil, func(s *site) {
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
			run(t, founders, nil, func(s *site) {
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

func TestNewNodeStartsWithTheFounders(t *testing.T) {
	run(t, 3, nil, func(s *site) {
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
		s.change(put("n4", "n4:7000"))
		s.awaitHealth()
	})
}

// TestQuarantinedNodeIsExchanged adds a node in place of one that is kept out. Until that one is
// removed, too few nodes could prove the removal of another incarnation.
func TestQuarantinedNodeIsExchanged(t *testing.T) {
	run(t, 3, nil, func(s *site) {
		defer s.load()()
		for range cluster.MaxReplacementsPerHour {
			s.convict("n3")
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
		s.convict("n2")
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
	run(t, 2, slowRemoval, func(s *site) {
		s.change(removal("n2"))
		s.Eventually("the leader removes it", func(context.Context) error {
			if !removing.Load() {
				return errors.New("not yet")
			}
			return nil
		})

		s.refused(put("n2", "n2:7000"), dems.UnsafeChange, "is being removed")
		s.awaitEnd("n2", node.ErrRemoved)
		s.book(s.core)
	})
}

// TestLeaderAtAnUnknownAddress has a node win an election at its new address, before its move is ordered.
func TestLeaderAtAnUnknownAddress(t *testing.T) {
	for name, isKnownToOne := range map[string]bool{"nobody finds it": false, "one follower finds it": true} {
		patience := 250 * time.Millisecond
		patientOthers := func(config *node.Config) {
			if config.ID != "n1" {
				config.HeartbeatTimeout = patience
			}
		}
		t.Run(name, func(t *testing.T) {
			run(t, 3, patientOthers, func(s *site) {
				s.WaitEqual()
				for _, id := range s.IDs() {
					s.KillNode(id)
				}

				patience = 2 * time.Second
				s.Place("n1", "new:7000")
				if isKnownToOne {
					s.Reconfigure("n3")
				}
				for _, id := range s.IDs() {
					s.StartNode(id)
				}
				if leader := s.WaitLeader(); leader != "n1" {
					s.t.Fatalf("%s leads", leader)
				}

				s.change(put("n1", "new:7000"))
				s.book(s.core)
				if warned := strings.Contains(s.logged(), "they cannot reach it"); warned == isKnownToOne {
					s.t.Errorf("warned: %t", warned)
				}
			})
		})
	}
}

// TestSurvivorOfARestoredCluster loses two folders of a cluster that comes from a backup. The empty
// nodes come from none, which must not make the survivor look like the odd one.
func TestSurvivorOfARestoredCluster(t *testing.T) {
	for name, change := range map[string]func(*node.Config){"level 1": atLevel1, "level 2": nil} {
		t.Run(name, func(t *testing.T) {
			run(t, 3, change, func(s *site) {
				var saved bytes.Buffer
				if err := s.core.Backup(s.t.Context(), func(frontend.Backup) (io.Writer, error) { return &saved, nil }); err != nil {
					s.t.Fatal(err)
				}
				for _, id := range s.IDs() {
					s.loseFolder(id)
					if _, err := node.Restore(s.t.Context(), bytes.NewReader(saved.Bytes()), nil, s.Dir(id)); err != nil {
						s.t.Fatal(err)
					}
				}
				for _, id := range s.IDs() {
					s.StartNode(id)
				}
				s.core = s.Core("fe2")
				s.book(s.core)
				s.WaitEqual()

				s.KillNode("n1")
				s.loseFolder("n2")
				s.loseFolder("n3")
				for _, id := range s.IDs() {
					s.StartNode(id)
				}
				time.Sleep(8 * time.Second)
				s.awaitNode("n1", "is the survivor", func(n cluster.NodeView) bool { return n.Problems.Has(cluster.Survivor) })
			})
		})
	}
}

// repeater is a node that always gives one status.
type repeater struct {
	*node.Node
	status cluster.NodeStatus
}

func (r repeater) Status(context.Context) (cluster.NodeStatus, error) { return r.status, nil }

// TestRumouredNodeIsNotListed has one node insist on an addition that is withdrawn.
func TestRumouredNodeIsNotListed(t *testing.T) {
	run(t, 3, nil, func(s *site) {
		if err := s.core.Transfer(s.t.Context(), "n1"); err != nil {
			s.t.Fatal(err)
		}
		s.change(put("n4", "nowhere:7000"))
		s.WaitEqual()

		status := s.Status("n2")
		status.Topology.Index += 1000
		s.Node("n2").Serve(repeater{s.Node("n2").Node, status})
		time.Sleep(2 * time.Second)
		s.remove("n4")
	})
}

func TestRecoverSaysThatTheNodeWasRemoved(t *testing.T) {
	run(t, 3, nil, func(s *site) {
		s.remove("n3")
		recovered, err := node.Recover(s.t.Context(), s.Dir("n3"), io.Discard)
		if err != nil || !strings.Contains(strings.Join(recovered.Notes, " "), "n3 was removed") {
			s.t.Errorf("%q, %v", recovered.Notes, err)
		}
	})
}
