package simulation

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"dems/access"
	"dems/cluster"
	"dems/test/faultnet"
)

// playStory runs story instead of random faults, on nodes that aren't started yet. It then applies the simulation's
// usual checks, and returns the log of all servers.
func playStory(t *testing.T, nodes int, story func(context.Context, *simulation) error) (trace string) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		lines, handler := newTrace(level)
		s := newSimulation(t, Options{Seed: plainSeed, Nodes: nodes}, handler)
		err := story(t.Context(), s)
		trace = lines.String()
		if err = errors.Join(s.history.check(), err); err != nil {
			t.Errorf("%s\n%v", trace, err)
		}
		for _, id := range s.running() {
			s.kill(id)
		}
	})
	return trace
}

// plainSeed has one front end, and founds its cluster without an interruption.
const plainSeed = 0

// playOnHealthy plays a story on a cluster that was founded on fast disks.
func playOnHealthy(t *testing.T, nodes int, story func(context.Context, *simulation) error) (trace string) {
	return playStory(t, nodes, func(ctx context.Context, s *simulation) error {
		s.found()
		if err := errors.Join(s.awaitHealth(ctx, startTimeout), s.probe(ctx)); err != nil {
			return err
		}
		return story(ctx, s)
	})
}

func TestElectionOnSlowDisks(t *testing.T) {
	least, most := slices.Min(slowSyncs), slices.Max(slowSyncs)
	for _, c := range []struct {
		nodes    int
		sync     time.Duration // how long each disk takes to sync
		why      upheaval      // the cause of the election
		isSudden bool          // no node has written to its slow disk before the election
	}{
		{nodes: 3, sync: least, why: leaderRestarts},
		{nodes: 3, sync: most, why: leaderKilled},
		{nodes: 3, sync: most, why: leaderKilled, isSudden: true},
		{nodes: 3, sync: most, why: allRestart, isSudden: true},
		{nodes: 3, sync: most, why: handedOver},
		{nodes: 3, sync: most, why: handedOver, isSudden: true},
		{nodes: 5, sync: most, why: leaderRestarts, isSudden: true},
	} {
		t.Run(fmt.Sprintf("%d nodes, %v, %s, sudden %t", c.nodes, c.sync, c.why, c.isSudden), func(t *testing.T) {
			playOnHealthy(t, c.nodes, func(ctx context.Context, s *simulation) error {
				return s.electOnSlowDisks(ctx, c.sync, c.why, c.isSudden)
			})
		})
	}
}

// TestHandoverAsDisksTurnSlow asks for a handover at several moments of a write, just as all disks turn slow. One request
// and one election must be enough.
func TestHandoverAsDisksTurnSlow(t *testing.T) {
	const delay = time.Millisecond
	// The write is just being sent, is on its way to the followers, or has reached all nodes.
	for _, moment := range []time.Duration{0, 3 * delay / 2, 3 * delay} {
		t.Run(moment.String(), func(t *testing.T) {
			playOnHealthy(t, 3, func(ctx context.Context, s *simulation) error {
				s.Network.SetAll(faultnet.Link{Delay: delay})
				leader := s.WaitLeader()
				term := s.statusOf(ctx, leader).Term

				written := make(chan error, 1)
				go func() { written <- s.write(ctx) }()
				time.Sleep(moment)
				s.disks.set(slices.Min(slowSyncs))
				asking, cancel := context.WithTimeout(access.WithBearer(ctx, s.token), commandTimeout)
				defer cancel()
				if err := errors.Join(s.frontEnds[0].Transfer(asking, ""), <-written); err != nil {
					return err
				}

				successor := s.WaitLeader()
				if now := s.statusOf(ctx, successor).Term; successor == leader || now != term+1 {
					return fmt.Errorf("%s leads in term %d, after %s in term %d", successor, now, leader, term)
				}
				return nil
			})
		})
	}
}

// TestFoundingOnSlowDisks founds a cluster and replaces a node. Both need entries that are committed in time.
func TestFoundingOnSlowDisks(t *testing.T) {
	playStory(t, 3, func(ctx context.Context, s *simulation) error {
		s.disks.set(slices.Max(slowSyncs))
		s.found()
		if err := errors.Join(s.awaitSteady(ctx), s.awaitHealth(ctx, startTimeout)); err != nil {
			return err
		}

		id := s.followerOf(s.WaitLeader())
		s.replace(ctx, id)
		if !s.await(RecoveryTime, pollInterval, func() bool { return s.statusOf(ctx, id).Incarnation == 2 }) {
			return fmt.Errorf("%s is not replaced", id)
		}
		return errors.Join(s.awaitHealth(ctx, RecoveryTime), s.awaitSteady(ctx))
	})
}

// TestElectionWithFastMinority has candidates whose own disks do not tell them that a majority is slow.
func TestElectionWithFastMinority(t *testing.T) {
	for _, nodes := range []int{3, 5} {
		t.Run(fmt.Sprint(nodes), func(t *testing.T) {
			playOnHealthy(t, nodes, func(ctx context.Context, s *simulation) error {
				for _, id := range s.IDs() {
					s.kill(id)
				}
				s.disks.set(slices.Max(slowSyncs), s.IDs()[nodes/2:]...) // the smallest majority
				s.startAll()

				// A leader with a slow disk hands over to one of the fast nodes.
				isLedFast := s.await(slowElectionTime, writeInterval, func() bool {
					return s.write(ctx) == nil && s.disks.syncOf(s.WaitLeader()) == 0
				})
				if !isLedFast {
					return errors.New("no node with a fast disk leads")
				}
				return s.awaitSteady(ctx)
			})
		})
	}
}

func TestSlowLeaderHandsOver(t *testing.T) {
	for _, sync := range slowSyncs {
		t.Run(sync.String(), func(t *testing.T) {
			trace := playOnHealthy(t, 3, func(ctx context.Context, s *simulation) error { return s.slowLeader(ctx, sync) })
			if !strings.Contains(trace, "code=slow_disk") {
				t.Errorf("no node logs that its disk is slow:\n%s", trace)
			}
		})
	}
}

// TestSlowLeaderWaitsForItsThirdNode has a slow leader while a follower is missing. Every write and every election then
// needs the slow disk, so a handover would only pause the writes.
func TestSlowLeaderWaitsForItsThirdNode(t *testing.T) {
	for what, sync := range map[ailment]time.Duration{
		dead: slices.Max(slowSyncs),
		// On the slowest disk, the entries that add the node again could use up the deadline of a write.
		replacing: 300 * time.Millisecond,
	} {
		t.Run(string(what), func(t *testing.T) {
			playOnHealthy(t, 3, func(ctx context.Context, s *simulation) error {
				leader := s.WaitLeader()
				term := s.statusOf(ctx, leader).Term
				s.afflict(ctx, s.followerOf(leader), what)
				s.disks.set(sync, leader)
				for began := time.Now(); time.Since(began) < noticeTime; {
					if err := s.checkSteady(ctx); err != nil {
						return err
					}
				}
				if now, named := s.statusOf(ctx, leader), s.namedSlow(ctx); now.Term != term || !slices.Contains(named, leader) {
					return fmt.Errorf("term %d, and the status names the disks of %v; want term %d and %s", now.Term, named, term, leader)
				}

				s.startAll()
				return s.awaitRelief(ctx, leader)
			})
		})
	}
}

// An operator transfers leadership to the only node with a slow disk, which then has to pass it on again. That node
// must be n1. A Raft candidate goes through the nodes in order, so n1 stores its own vote before it asks for others.
// Any other node would ask first, and the fast nodes would time out while it stores its vote.
func TestLeadershipComesBack(t *testing.T) {
	playOnHealthy(t, 3, func(ctx context.Context, s *simulation) error {
		const slow, sync = "n1", 300 * time.Millisecond
		s.transfer(ctx, "n2")
		s.disks.set(sync, slow)
		if err := s.checkSteady(ctx); err != nil {
			return err
		}

		time.Sleep(steadyWrites * syncsPerWrite * sync) // it catches up
		asking, cancel := context.WithTimeout(access.WithBearer(ctx, s.token), commandTimeout)
		defer cancel()
		if err := s.frontEnds[0].Transfer(asking, slow); err != nil {
			return err
		}
		return s.slowLeader(ctx, sync)
	})
}

// The leader stays if a transfer would gain nothing. A disk counts as slow only if more than half of its last eight
// writes have taken at least 100 ms.
func TestLeaderStays(t *testing.T) {
	const slow = 300 * time.Millisecond
	repeating := func(syncs ...time.Duration) func(int) time.Duration {
		return func(write int) time.Duration { return syncs[write%len(syncs)] }
	}
	for name, c := range map[string]struct {
		syncOf    func(write int) time.Duration
		areAll    bool // else only the leader's disk is slow
		wantNamed int  // how many nodes report slow_disk
	}{
		"all are slow":      {syncOf: repeating(slow), areAll: true, wantNamed: 3},
		"it is a bit slow":  {syncOf: repeating(slow / 10)},
		"it has hiccups":    {syncOf: repeating(0, 0, 0, slow)},
		"it is slow, twice": {syncOf: repeating(0, 0, 0, 0, 0, 0, slow, slow)},
	} {
		t.Run(name, func(t *testing.T) {
			playOnHealthy(t, 3, func(ctx context.Context, s *simulation) error {
				leader := s.WaitLeader()
				term, victims := s.statusOf(ctx, leader).Term, s.IDs()
				if !c.areAll {
					victims = []cluster.NodeID{leader}
				}

				for write := range 16 {
					s.disks.set(c.syncOf(write), victims...)
					if err := s.write(ctx); err != nil {
						return err
					}
				}

				if now, named := s.statusOf(ctx, leader), s.namedSlow(ctx); now.Term != term || len(named) != c.wantNamed {
					return fmt.Errorf("term %d after %d, and the status names the disks of %v", now.Term, term, named)
				}
				return nil
			})
		})
	}
}

// TestPauseAfterSlowDisks kills the leader of a cluster whose disks were slow. The limit is that of
// TestPauseOfKilledLeader.
func TestPauseAfterSlowDisks(t *testing.T) {
	playOnHealthy(t, 3, func(ctx context.Context, s *simulation) error {
		s.Network.SetAll(faultnet.Link{Delay: 500 * time.Microsecond}) // timeouts adapt to measured response times, so those must not be zero
		s.disks.set(slices.Max(slowSyncs))
		if err := s.awaitSteady(ctx); err != nil {
			return err
		}

		if err := s.speedUpDisks(ctx); err != nil {
			return err
		}
		if err := s.awaitSteady(ctx); err != nil {
			return err
		}
		pause := s.measurePause(ctx, func() { s.kill(s.WaitLeader()) })
		expectWithin(t, "slowest write", pause, 150*time.Millisecond)
		return nil
	})
}

// followerOf returns a node other than leader.
func (s *simulation) followerOf(leader cluster.NodeID) cluster.NodeID {
	return s.IDs()[(slices.Index(s.IDs(), leader)+1)%len(s.IDs())]
}
