package lifecycle

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"dems"
	"dems/cluster"
	"dems/internal/wait"
	"dems/test/faultnet"
)

// classificationTime is how long the followers may need to tell a hang from a stall.
const classificationTime = 6 * time.Second

func TestLeaderThatFailsWritesIsDeposed(t *testing.T) {
	for name, bug := range map[string]leaderBug{
		"rejects everything": rejects,
		"drops everything":   drops,
		"rejects bookings":   onlyForBookings(rejects),
		"drops bookings":     onlyForBookings(drops),
	} {
		t.Run(name, func(t *testing.T) {
			runWithFaultyLeaders(t, 3, func(f *faultyLeaders) {
				elections := f.countElections()
				faulty := f.breakLeader(bug)
				stop := f.keepUpdatingThrough("fe2")

				if took := f.timeBooking(); took > resumeLimit {
					f.t.Errorf("the booking took %v, want at most %v", took, resumeLimit)
				}
				stop()
				if got := elections(); got != 1 || f.WaitLeader() == faulty {
					f.t.Errorf("%d elections, and %s leads; want one, and not %s", got, f.WaitLeader(), faulty)
				}

				time.Sleep(classificationTime)
				f.expectProblem(faulty, cluster.CannotLead)
			})
		})
	}
}

// keepUpdatingThrough sends other writes than bookings through the front end id, until stop is called. They keep the log
// growing under a leader that fails only bookings.
func (s *scenario) keepUpdatingThrough(id string) (stop func()) {
	core := s.Core(id)
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() {
		for capacity := 10_001; wait.For(ctx, 5*time.Millisecond); capacity++ {
			if _, err := ask(core, dems.Command{Op: dems.AddEvent, By: manager, Event: event, Capacity: uint32(capacity)}); err != nil {
				s.t.Errorf("an update through %s: %v", id, err)
			}
		}
	})
	return func() {
		cancel()
		running.Wait()
	}
}

func TestFaultyLeaderIsReportedUntilItRestarts(t *testing.T) {
	runWithFaultyLeaders(t, 3, func(f *faultyLeaders) {
		faulty := f.breakLeader(rejects)
		f.book(f.core)

		time.Sleep(11 * time.Minute) // longer than a stall is remembered
		for _, id := range f.IDs() {
			if id != faulty { // the witnesses forget what they have seen, and learn it again from their peers
				f.StopNode(id)
				f.StartNode(id)
				f.awaitHealth()
				time.Sleep(3 * time.Second)
			}
		}
		f.expectProblem(faulty, cluster.CannotLead)
		if err := f.transfer(faulty); dems.CodeOf(err) != dems.UnsafeChange {
			f.t.Errorf("the transfer to the faulty node: %v, want unsafe_change", err)
		}

		f.bugs.Delete(faulty)
		f.StopNode(faulty)
		f.StartNode(faulty)
		f.awaitHealth()
		time.Sleep(2 * time.Second)
		f.expectProblem(faulty, "")
		if err := f.transfer(faulty); err != nil {
			f.t.Errorf("the transfer to the restarted node: %v", err)
		}
	})
}

func TestOneStallRaisesNoAlarm(t *testing.T) {
	runWithFaultyLeaders(t, 3, func(f *faultyLeaders) {
		end := time.Now().Add(2 * time.Second)
		stalled := f.breakLeader(func(context.Context, *cluster.Entry) error {
			time.Sleep(time.Until(end))
			return nil
		})
		f.book(f.core)

		time.Sleep(classificationTime)
		f.expectProblem(stalled, cluster.Deposed)
	})
}

// No write is overdue, because the followers have executed the one at which the leader hangs.
func TestLeaderThatResignsIsReportedAndAvoided(t *testing.T) {
	runWithFaultyLeaders(t, 3, func(f *faultyLeaders) {
		resigning := f.WaitLeader()
		f.stuck.Store(resigning, time.Now().Add(2*time.Second))
		f.book(f.core)
		time.Sleep(900 * time.Millisecond)
		f.bookFor(15 * time.Second)
		f.expectProblem(resigning, cluster.Deposed)
		incidents, err := f.core.Incidents(f.t.Context(), 0)
		hasReason := func(incident cluster.Incident) bool {
			return strings.Contains(incident.Detail, cluster.Resigns.String())
		}
		if err != nil || !slices.ContainsFunc(incidents, hasReason) {
			f.t.Errorf("the incidents are %+v, %v; want one with the same reason as the status", incidents, err)
		}

		for range 4 {
			if err := f.transfer(""); err != nil || f.WaitLeader() == resigning {
				f.t.Fatalf("after a transfer: %v, and %s leads; want another node than %s", err, f.WaitLeader(), resigning)
			}
			f.bookFor(time.Second)
		}
		if err := f.transfer(resigning); err != nil {
			f.t.Errorf("the transfer to that node: %v", err)
		}
	})
}

func TestLeaderThatWasCutOffIsNotReported(t *testing.T) {
	runWithFaultyLeaders(t, 3, func(f *faultyLeaders) {
		elections := f.countElections()
		stop := f.keepBooking()
		time.Sleep(time.Second)

		// The leader steps down in its own term, because the followers cannot elect another one either.
		f.Network.Partition([]string{f.Address("n1")}, []string{f.Address("n2")}, []string{f.Address("n3")})
		time.Sleep(450 * time.Millisecond)
		f.Network.Heal()
		time.Sleep(classificationTime)
		stop()

		if elections() == 0 {
			f.t.Error("the leader has kept its term")
		}
		f.expectProblem("", "")
	})
}

func TestBusyLeaderRaisesNoAlarm(t *testing.T) {
	runWithFaultyLeaders(t, 3, func(f *faultyLeaders) {
		busy := f.breakLeader(func(context.Context, *cluster.Entry) error {
			return cluster.NewReplicaError(cluster.NotApplied, cluster.ErrBusy)
		})
		f.book(f.core)

		time.Sleep(classificationTime)
		f.expectProblem(busy, cluster.Deposed)
	})
}

func TestEarlierSlowWriteDoesNotExcuseTheLeader(t *testing.T) {
	runWithFaultyLeaders(t, 3, func(f *faultyLeaders) {
		f.bookFor(time.Second)
		f.diskDelay.Store(int64(900 * time.Millisecond))
		f.book(f.core)
		f.diskDelay.Store(0)

		f.breakLeader(rejects)
		if took := f.timeBooking(); took > resumeLimit {
			f.t.Errorf("the booking took %v, want at most %v", took, resumeLimit)
		}
	})
}

func TestLeaderThatFailsRegistrationsIsDeposed(t *testing.T) {
	runWithFaultyLeaders(t, 3, func(f *faultyLeaders) {
		faulty := f.breakLeader(onlyFor(cluster.RegisterFrontEndEntry, drops))
		f.core = f.RestartCore("fe1")

		if took := f.timeBooking(); took > resumeLimit || f.WaitLeader() == faulty {
			f.t.Errorf("the first booking took %v, and %s leads; want at most %v, and not %s", took, f.WaitLeader(), resumeLimit, faulty)
		}
	})
}

func TestLeaderThatExpiresNoHoldsIsDeposed(t *testing.T) {
	runWithFaultyLeaders(t, 3, func(f *faultyLeaders) {
		faulty := f.breakLeader(onlyFor(cluster.TimeEntry, rejects))
		customer := dems.UserID{City: event.ID.City, Role: dems.Customer, Number: 1}
		reply, err := ask(f.core, dems.Command{Op: dems.HoldSeat, By: customer, Customer: customer, Event: event, Seconds: 5})
		if err != nil || reply.Result.Code != dems.OK {
			f.t.Fatalf("the hold: %v, %v", reply.Result.Code, err)
		}

		time.Sleep(time.Until(reply.Result.Holds[0].Expires) + resumeLimit)
		reply, err = ask(f.core, dems.Command{Op: dems.GetEvent, By: manager, Event: event})
		if err != nil || reply.Result.Event.Held != 0 {
			f.t.Errorf("after the expiry: %+v, %v; want no held seat", reply.Result.Event, err)
		}
		f.expectProblem(faulty, cluster.CannotLead)
	})
}

func TestWrongLeaderCannotSuppressItsVerdicts(t *testing.T) {
	for name, bug := range map[string]leaderBug{"rejects": rejects, "drops": drops} {
		t.Run(name, func(t *testing.T) {
			runWithFaultyLeaders(t, 3, func(f *faultyLeaders) {
				wrong := f.breakLeader(onlyFor(cluster.VerdictEntry, bug))
				stop := f.keepBooking()
				defer stop()

				f.corruptAndAwaitReplacement(wrong)

				// The next leader has recorded the verdicts, so the nodes don't pause as they would for a shared bug.
				next := f.breakLeader(rejects)
				time.Sleep(resumeLimit + time.Second)
				if f.WaitLeader() == next {
					f.t.Errorf("%s still leads", next)
				}
			})
		})
	}
}

func TestSlowLeaderIsDeposed(t *testing.T) {
	for name, bug := range map[string]leaderBug{
		"by 250 ms": delays(250 * time.Millisecond),
		"by 900 ms": delays(900 * time.Millisecond),
		"every third booking": onlyForBookings(func(ctx context.Context, entry *cluster.Entry) error {
			if entry.Batch.Number%3 != 0 {
				return nil
			}
			return delays(300*time.Millisecond)(ctx, entry)
		}),
	} {
		t.Run(name, func(t *testing.T) {
			runWithFaultyLeaders(t, 3, func(f *faultyLeaders) {
				slow := f.breakLeader(bug)
				f.bookFor(14 * time.Second)

				if took := f.slowestBooking(func() {}); took > maxNormalBooking {
					f.t.Errorf("a booking still takes %v", took)
				}
				f.expectProblem(slow, cluster.Deposed)
			})
		})
	}
}

// Such a stall is nearly over once the write counts as slow.
func TestLeaderThatStallsRegularlyIsDeposed(t *testing.T) {
	for _, every := range []uint64{1, 2, 4} {
		for stall := 230 * time.Millisecond; stall < 500*time.Millisecond; stall += 80 * time.Millisecond {
			t.Run(fmt.Sprintf("%v for one batch in %d", stall, every), func(t *testing.T) {
				runWithFaultyLeaders(t, 3, func(f *faultyLeaders) {
					slow := f.breakLeader(onlyForBookings(stalls(stall, every)))
					f.bookFor(14 * time.Second)
					f.expectProblem(slow, cluster.Deposed)
				})
			})
		}
	}
}

// The batches between two stalls must not use up the front end's escalations.
func TestStallingLeaderIsDeposedAlthoughOtherBatchesVary(t *testing.T) {
	const ms = time.Millisecond
	for _, durations := range [][]time.Duration{
		{500 * ms, 0, 15 * ms, 0},
		{280 * ms, 45 * ms},
		{480 * ms, 150 * ms},
		{230 * ms, 230 * ms, 230 * ms, 230 * ms, 100 * ms},
		{400 * ms, 0, 80 * ms, 0},
		{550 * ms, 0, 0, 120 * ms},
	} {
		t.Run(fmt.Sprint(durations), func(t *testing.T) {
			runWithFaultyLeaders(t, 3, func(f *faultyLeaders) {
				slow := f.breakLeader(onlyForBookings(stallsInTurn(durations...)))
				for end := time.Now().Add(14 * time.Second); time.Now().Before(end) && f.WaitLeader() == slow; time.Sleep(20 * ms) {
					f.book(f.core)
				}

				time.Sleep(time.Second)
				f.expectProblem(slow, cluster.Deposed)
			})
		})
	}
}

func TestSlowLeaderOfQuietClusterIsDeposed(t *testing.T) {
	const lateWrites = 4 // the followers see only the end of the first
	for _, every := range []uint64{1, 2} {
		t.Run(fmt.Sprint("one batch in ", every), func(t *testing.T) {
			runWithFaultyLeaders(t, 3, func(f *faultyLeaders) {
				slow := f.breakLeader(onlyForBookings(stalls(300*time.Millisecond, every)))
				for range lateWrites * every {
					time.Sleep(11 * time.Second)
					f.book(f.core)
				}

				time.Sleep(time.Second)
				f.expectProblem(slow, cluster.Deposed)
			})
		})
	}
}

// The followers find nothing wrong with such a leader, so the front end has to take their route.
func TestFrontEndKeepsRelayingIfOnlyThatWorks(t *testing.T) {
	for name, bug := range map[string]leaderBug{"rejects": rejects, "drops": drops, "delays": delays(500 * time.Millisecond)} {
		t.Run(name, func(t *testing.T) {
			runWithFaultyLeaders(t, 3, func(f *faultyLeaders) {
				elections := f.countElections()
				faulty := f.breakLeader(onlyFromFrontEnds(bug))
				f.bookFor(resumeLimit)

				if slowest := f.slowestBooking(func() { time.Sleep(5 * time.Second) }); slowest > maxNormalBooking || elections() != 0 {
					f.t.Errorf("bookings take up to %v, after %d elections; want fast ones, and no election", slowest, elections())
				}

				// Once the direct route works again, nothing is relayed.
				f.bugs.Delete(faulty)
				f.bookFor(2 * time.Second)
				f.bugs.Store(faulty, leaderBug(func(ctx context.Context, entry *cluster.Entry) error {
					if onlyFromFrontEnds(rejects)(ctx, entry) == nil {
						f.t.Errorf("an entry of kind %d was relayed", entry.Kind)
					}
					return nil
				}))
				f.bookFor(time.Second)
			})
		})
	}
}

func TestTwoFaultyLeadersOfFiveAreDeposed(t *testing.T) {
	runWithFaultyLeaders(t, 5, func(f *faultyLeaders) {
		var mu sync.Mutex
		faulty := map[cluster.NodeID]bool{} // the first two nodes that get a booking
		for _, id := range f.IDs() {
			f.bugs.Store(id, onlyForBookings(func(ctx context.Context, entry *cluster.Entry) error {
				mu.Lock()
				defer mu.Unlock()
				if len(faulty) < 2 || faulty[id] {
					faulty[id] = true
					return rejects(ctx, entry)
				}
				return nil
			}))
		}

		f.book(f.core)
		time.Sleep(classificationTime)

		mu.Lock()
		defer mu.Unlock()
		for _, n := range f.core.Status(f.t.Context()).Nodes {
			if got := n.Problems.Has(cluster.CannotLead); got != faulty[n.ID] {
				f.t.Errorf("%s has the problems %q, and the faulty nodes are %v", n.ID, n.Problems, faulty)
			}
		}
	})
}

// An election needs both followers to reject the leader at the same time, so they must not take turns.
func TestFollowersDeposeTogetherAfterAFailedAttempt(t *testing.T) {
	runWithFaultyLeaders(t, 3, func(f *faultyLeaders) {
		faulty, first, second := f.roles()
		f.liars.Store(second, true)
		f.demandFrom(first) // it rejects the leader alone for a second, and then pauses
		time.Sleep(300 * time.Millisecond)
		f.liars.Clear()
		if !strings.Contains(f.Log.Of(string(first)), "a majority complains") {
			f.t.Fatalf("%s has not tried to depose the leader", first)
		}

		f.bugs.Store(faulty, leaderBug(drops))
		if took := f.timeBooking(); took > resumeLimit {
			f.t.Errorf("the booking took %v, want at most %v", took, resumeLimit)
		}
	})
}

func TestOperatorsDemandEndsThePauseAfterAFailedAttempt(t *testing.T) {
	runWithFaultyLeaders(t, 3, func(f *faultyLeaders) {
		leader, first, second := f.roles()
		f.liars.Store(second, true)
		f.demandFrom(first) // it rejects the leader alone for a second, and then pauses for at least another
		time.Sleep(1200 * time.Millisecond)
		f.liars.Clear()
		if !strings.Contains(f.Log.Of(string(first)), "a majority complains") || f.WaitLeader() != leader {
			f.t.Fatalf("%s has not tried in vain to depose the leader", first)
		}

		f.demandFrom(first)
		f.demandFrom(second)
		time.Sleep(500 * time.Millisecond)
		if f.WaitLeader() == leader {
			f.t.Errorf("%s still leads", leader)
		}
	})
}

func TestDeposedNodeDoesNotWinLeadershipBack(t *testing.T) {
	runWithFaultyLeaders(t, 3, func(f *faultyLeaders) {
		// Among equal logs, the lowest ID would be preferred.
		for f.WaitLeader() != "n1" {
			_ = f.transfer("n1") // the loop retries after an error
		}
		faulty := f.breakLeader(rejects)
		f.book(f.core)
		time.Sleep(classificationTime)

		ways := map[string]func(leader cluster.NodeID){
			"a transfer": func(cluster.NodeID) { _ = f.transfer("") }, // its outcome is checked below
			"a stop":     f.StopNode,
			"a crash":    f.KillNode,
		}
		for way, remove := range ways {
			leader := f.WaitLeader()
			remove(leader)
			f.book(f.core)
			if next := f.WaitLeader(); next == faulty || next == leader {
				f.t.Fatalf("%s leads after %s of %s; want the third node", next, way, leader)
			}

			if f.Node(leader) == nil {
				f.StartNode(leader)
			}
			f.awaitHealth()
			time.Sleep(3 * time.Second)
		}
	})
}

func TestDeposedNodeLeadsOnlyWhileNoOtherCan(t *testing.T) {
	runWithFaultyLeaders(t, 3, func(f *faultyLeaders) {
		deposed := f.breakLeader(delays(300 * time.Millisecond))
		f.bookFor(6 * time.Second)
		leader, first, second := f.roles()
		third := first
		if first == deposed {
			third = second
		}

		f.hang(third)
		f.book(f.core) // only the leader and the deposed node have this committed entry
		f.KillNode(leader)
		f.Network.Heal()
		f.Network.SetAll(faultnet.Link{Delay: 100 * time.Microsecond})
		if next := f.WaitLeader(); leader == deposed || next != deposed {
			f.t.Fatalf("%s leads after %s, want the deposed node %s", next, leader, deposed)
		}

		f.StartNode(leader)
		f.bookFor(14 * time.Second)
		if f.WaitLeader() == deposed {
			f.t.Errorf("%s still leads, although the other nodes are a majority again", deposed)
		}
	})
}
