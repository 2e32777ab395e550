package lifecycle

import (
	"context"
	"errors"
	"strings"
	"sync"
	"testing"
	"time"

	"dems"
	"dems/cluster"
	"dems/node"
	"dems/test/faultnet"
	"dems/test/race"
)

// maxNormalBooking is the longest that a booking takes if no leadership transfer delays it. A follower may learn of a commit
// 100 ms late.
const maxNormalBooking = 150 * time.Millisecond

func productionTimeouts(config *node.Config) { config.Settings = node.DefaultConfig().Settings }

func (s *scenario) transfer(to cluster.NodeID) error {
	ctx, cancel := context.WithTimeout(context.Background(), requestTimeout)
	defer cancel()
	return s.core.Transfer(ctx, to)
}

// roles returns the leader and the two followers of a cluster of three.
func (s *scenario) roles() (leader, first, second cluster.NodeID) {
	leader = s.WaitLeader()
	var followers []cluster.NodeID
	for _, id := range s.IDs() {
		if id != leader {
			followers = append(followers, id)
		}
	}
	return leader, followers[0], followers[1]
}

// slowestBooking books while something happens, and for a second afterwards.
func (s *scenario) slowestBooking(happen func()) (slowest time.Duration) {
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() {
		for ; ctx.Err() == nil && !s.t.Failed(); time.Sleep(30 * time.Millisecond) {
			began := time.Now()
			s.book(s.core)
			slowest = max(slowest, time.Since(began))
		}
	})

	time.Sleep(100 * time.Millisecond) // the first bookings are under way
	happen()
	time.Sleep(time.Second)
	cancel()
	running.Wait()
	return slowest
}

// hang cuts a node off from all other servers, so that it looks hung to them.
func (s *scenario) hang(id cluster.NodeID) {
	others := []string{"fe1:7000"}
	for _, other := range s.IDs() {
		if other != id {
			others = append(others, s.Address(other))
		}
	}
	s.Network.Partition([]string{s.Address(id)}, others)
}

// followerFaults are the ways in which a follower is unfit to lead.
var followerFaults = map[string]func(s *scenario, leader, follower cluster.NodeID){
	"dead": func(s *scenario, _, follower cluster.NodeID) { s.KillNode(follower) },
	"hung": func(s *scenario, _, follower cluster.NodeID) { s.hang(follower) },
	"mute": func(s *scenario, _, follower cluster.NodeID) {
		if err := s.Node(follower).Inject(s.t.Context(), cluster.Fault{Kind: cluster.Mute}); err != nil {
			s.t.Fatal(err)
		}
	},
	"cut off from the leader": func(s *scenario, leader, follower cluster.NodeID) {
		s.Network.SetLink(s.Address(leader), s.Address(follower), faultnet.Link{Cut: true})
	},
}

func TestTransferToUnfitNodeIsRefused(t *testing.T) {
	for name, inject := range followerFaults {
		t.Run(name, func(t *testing.T) {
			runWithNodes(t, 3, productionTimeouts, func(s *scenario) {
				leader, unfit, fit := s.roles()
				inject(s, leader, unfit)

				pause := s.slowestBooking(func() {
					time.Sleep(6 * time.Second) // the leader's Raft messages to it time out after 5 s
					for range 3 {               // repeated requests must not pause writes either
						err := s.transfer(unfit)
						if dems.CodeOf(err) != dems.UnsafeChange || !strings.Contains(err.Error(), "does not respond") {
							s.t.Errorf("the transfer: %v", err)
						}
					}
				})
				if now := s.WaitLeader(); pause > maxNormalBooking || now != leader {
					s.t.Errorf("writes pause for %v, and %s leads after %s", pause, now, leader)
				}

				pause = s.slowestBooking(func() {
					if err := s.transfer(""); err != nil {
						s.t.Errorf("the transfer to any node: %v", err)
					}
				})
				if now := s.WaitLeader(); pause > maxNormalBooking || now != fit {
					s.t.Errorf("writes pause for %v, and %s leads instead of %s", pause, now, fit)
				}
			})
		})
	}
}

// TestSuccessorFailsDuringHandover cuts the successor off at every moment of a handover.
func TestSuccessorFailsDuringHandover(t *testing.T) {
	const delay = 2 * time.Millisecond
	runWithNodes(t, 3, productionTimeouts, func(s *scenario) {
		// Step through seven round trips, one message at a time, or in larger steps under the race detector.
		for moment := time.Duration(0); moment < 14*delay; moment += race.Slowdown * delay {
			s.Network.SetAll(faultnet.Link{Delay: delay})
			_, successor, _ := s.roles()

			pause := s.slowestBooking(func() {
				var asking sync.WaitGroup
				for range 2 { // two concurrent requests
					asking.Go(func() { _ = s.transfer(successor) }) // it may succeed or not
				}
				time.Sleep(moment)
				s.hang(successor)
				asking.Wait()
			})
			if pause > 2500*time.Millisecond { // allows for the transfer to time out, and for an election
				s.t.Errorf("cut off after %v: writes pause for %v", moment, pause)
			}

			s.Network.Heal()
			s.awaitHealth()
		}
	})
}

func TestStoppingLeaderPassesOverDeadFollower(t *testing.T) {
	runWithNodes(t, 5, nil, func(s *scenario) {
		for s.WaitLeader() != "n5" {
			_ = s.transfer("n5") // the loop retries after an error
		}
		s.KillNode("n1") // its log is up to date, so it still looks like a good successor

		s.StopNode("n5")
		if log := s.logged(); strings.Contains(log, "could not be handed over") {
			s.t.Error("the leader has not handed over")
		}
		s.book(s.core)
	})
}

// TestCommandsOutliveHungLeader gives commands while the front end takes a hung node for the leader.
func TestCommandsOutliveHungLeader(t *testing.T) {
	for name, command := range map[string]func(s *scenario, ctx context.Context, hung, other cluster.NodeID) error{
		"transfer": func(s *scenario, ctx context.Context, _, other cluster.NodeID) error {
			return s.core.Transfer(ctx, other)
		},
		"replace": func(s *scenario, ctx context.Context, hung, _ cluster.NodeID) error { return s.core.Replace(ctx, hung) },
		"remove":  func(s *scenario, _ context.Context, hung, _ cluster.NodeID) error { return s.tryChange(removal(hung)) },
		"revoke": func(s *scenario, ctx context.Context, hung, _ cluster.NodeID) error {
			_, err := s.core.Revoke(ctx, cluster.Revocation{Subject: "MTLC9999", Before: time.Now()})
			return err
		},
	} {
		t.Run(name, func(t *testing.T) {
			runWithNodes(t, 3, nil, func(s *scenario) {
				leader, other, _ := s.roles()
				s.hang(leader)

				ctx, cancel := context.WithTimeout(s.t.Context(), requestTimeout)
				defer cancel()
				if err := command(s, ctx, leader, other); err != nil {
					s.t.Error(err)
				}
				s.book(s.core)
			})
		})
	}
}

func TestNodeThatIsNeededIsNotRevoked(t *testing.T) {
	runWithNodes(t, 3, nil, func(s *scenario) {
		revoke := func(id cluster.NodeID) error {
			ctx, cancel := context.WithTimeout(s.t.Context(), requestTimeout)
			defer cancel()
			_, err := s.core.Revoke(ctx, cluster.Revocation{Subject: "node/" + string(id), Before: time.Now()})
			return err
		}

		leader, dead, other := s.roles()
		s.KillNode(dead)
		for _, needed := range []cluster.NodeID{leader, other} {
			if err := revoke(needed); err == nil || !strings.Contains(err.Error(), "writes would stop because of "+string(dead)) {
				s.t.Errorf("%s is revoked: %v", needed, err)
			}
		}
		if err := revoke(dead); err != nil {
			s.t.Error(err)
		}
		s.book(s.core)
	})
}

// A mute leader responds to no call, but keeps sending heartbeats. Without writes, nothing else would replace it.
func TestTransferGetsAwayFromAFaultyLeader(t *testing.T) {
	for name, successorOf := range map[string]func(first, second cluster.NodeID) cluster.NodeID{
		"to any node":           func(_, _ cluster.NodeID) cluster.NodeID { return "" },
		"to the preferred node": func(first, _ cluster.NodeID) cluster.NodeID { return first },
		"to the other follower": func(_, second cluster.NodeID) cluster.NodeID { return second },
	} {
		t.Run(name, func(t *testing.T) {
			runWithNodes(t, 3, productionTimeouts, func(s *scenario) {
				faulty, first, second := s.roles()
				s.Inject(faulty, cluster.Mute)

				wanted := successorOf(first, second)
				if err := s.transfer(wanted); err != nil {
					s.t.Fatal(err)
				}
				if leader := s.Status(first).Leader; leader == faulty || wanted != "" && leader != wanted {
					s.t.Errorf("%s leads after a transfer from %s to %q", leader, faulty, wanted)
				}
				s.book(s.core)
			})
		})
	}
}

func TestTransferToADistantNodeDeposesNobody(t *testing.T) {
	runWithFaultyLeaders(t, 3, func(f *faultyLeaders) {
		leader, near, distant := f.roles()
		for _, id := range []cluster.NodeID{leader, near} {
			f.Network.SetLink(f.Address(id), f.Address(distant), faultnet.Link{Delay: 200 * time.Millisecond})
			f.Network.SetLink(f.Address(distant), f.Address(id), faultnet.Link{Delay: 200 * time.Millisecond})
		}
		stop := f.keepBooking()
		defer stop()
		time.Sleep(5 * time.Second)

		elections := f.countElections()
		if err := f.transfer(distant); dems.CodeOf(err) != dems.UnsafeChange || elections() != 0 {
			f.t.Errorf("got %v after %d elections, want unsafe_change and none", err, elections())
		}
	})
}

// refusingLeader is a node that never hands over.
type refusingLeader struct{ *node.Node }

func (refusingLeader) Transfer(context.Context, cluster.NodeID) error {
	return cluster.NewReplicaError(cluster.BadRequest, errors.New("a planted bug"))
}

func TestFailedTransferAdmitsADeposal(t *testing.T) {
	runWithFaultyLeaders(t, 3, func(f *faultyLeaders) {
		leader, preferred, wanted := f.roles()
		f.Node(leader).Serve(refusingLeader{f.Node(leader).Node})
		f.Node(preferred).Serve(refusingLeader{f.Node(preferred).Node})

		// unsafe_change would say that the leader has not changed.
		if err := f.transfer(wanted); dems.CodeOf(err) != dems.Indeterminate || f.WaitLeader() != preferred {
			f.t.Errorf("got %v, and %s leads; want indeterminate, and %s", err, f.WaitLeader(), preferred)
		}
	})
}
