package lifecycle

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"dems"
	"dems/cluster"
	"dems/node"
	"dems/node/storage"
	"dems/test/faultnet"
	"dems/test/internal/story"
	"dems/test/testcluster"
)

// A cluster whose data is below cluster.Floor raises itself to the floor before it serves anybody.

// withAndWithoutID runs test in virtual time for level 1, whose clusters have no ID, and for the last level below the
// floor.
func withAndWithoutID(t *testing.T, test func(t *testing.T, level cluster.Level)) {
	t.Parallel()
	for _, level := range []cluster.Level{cluster.Level1, cluster.Floor - 1} {
		t.Run(fmt.Sprint("level ", level), func(t *testing.T) {
			story.Run(t, func(t *testing.T) { test(t, level) })
		})
	}
}

// expectKeptID waits until the cluster has reached the floor. It checks that all nodes have one cluster ID, which is
// that of old if it has any.
func (s *scenario) expectKeptID(old *testcluster.OldData) {
	s.t.Helper()
	id := s.expectLevel(cluster.Floor)
	if former := old.Machine.Topology().Cluster; !former.IsZero() && id != former {
		s.t.Errorf("the ID was %s, and is %s", former, id)
	}

	s.WaitEqual()
	for _, member := range s.IDs() {
		if own := s.Status(member).Topology.Cluster; own != id {
			s.t.Errorf("%s has the ID %s in the cluster %s", member, own, id)
		}
	}
}

// expectNoConviction checks that no node has been suspected or replaced.
func (s *scenario) expectNoConviction() {
	s.t.Helper()
	time.Sleep(15 * time.Second) // enough for a replacement, if one is due
	s.awaitProblems()
	for _, view := range s.core.Status(s.t.Context()).Nodes {
		if view.Incarnation != 1 || view.Strikes != 0 {
			s.t.Errorf("%+v", view)
		}
	}
}

// awaitLevelOf waits until the status of the front end shows level.
func (s *scenario) awaitLevelOf(level cluster.Level) {
	s.t.Helper()
	s.Eventually(fmt.Sprint("the status has level ", level), func(ctx context.Context) error {
		if status := s.core.Status(ctx); status.Level != level {
			time.Sleep(50 * time.Millisecond) // poll less often than Eventually does
			return fmt.Errorf("%+v", status)
		}
		return nil
	})
}

// entryLog collects the entries that the nodes apply.
type entryLog struct {
	mu      sync.Mutex
	entries map[uint64]cluster.Entry // by index
}

func (l *entryLog) watch(config *node.Config) {
	config.Applied = func(applied node.AppliedEntry) {
		l.mu.Lock()
		defer l.mu.Unlock()
		if l.entries == nil {
			l.entries = make(map[uint64]cluster.Entry)
		}
		l.entries[applied.Index], _ = cluster.DecodeEntry(applied.Data) // zero for a Raft configuration
	}
}

// after returns the entries that follow index, in order.
func (l *entryLog) after(index uint64) (entries []cluster.Entry) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, at := range slices.Sorted(maps.Keys(l.entries)) {
		if at > index {
			entries = append(entries, l.entries[at])
		}
	}
	return entries
}

func isRaise(entry cluster.Entry) bool { return entry.Change.Kind == cluster.Raise }

// expectNothingBeforeTheRaise checks that no entry of a front end, and no time entry, lies between index and the next raise.
func (l *entryLog) expectNothingBeforeTheRaise(t *testing.T, index uint64) {
	t.Helper()
	entries := l.after(index)
	for _, entry := range entries[:slices.IndexFunc(entries, isRaise)] {
		if entry.Kind == cluster.BatchEntry || entry.Kind == cluster.RegisterFrontEndEntry || entry.Kind == cluster.TimeEntry {
			t.Errorf("executed before the raise: %+v", entry)
		}
	}
}

// holdBriefly adds a hold of one second to old, if its level has holds. A time entry is then due.
func holdBriefly(old *testcluster.OldData) {
	if old.Machine.Level() > cluster.Level1 {
		customer := dems.UserID{City: event.ID.City, Role: dems.Customer, Number: 9999}
		old.Do(dems.Command{Op: dems.HoldSeat, By: customer, Customer: customer, Event: event, Seconds: 1})
	}
}

func TestOldDataRaisesItselfAndSells(t *testing.T) {
	t.Parallel()
	for level := cluster.Level1; level < cluster.Floor; level++ {
		for _, nodes := range []int{1, 3} {
			t.Run(fmt.Sprintf("level %d on %d nodes", level, nodes), func(t *testing.T) {
				story.Run(t, func(t *testing.T) {
					s, old := newOld(t, nodes, level, nil)
					old.Compact()
					keyed := s.nextBooking()
					keyed.Key = "before-the-raise"
					old.Do(keyed)
					old.Write()

					s.open()
					s.expectKeptID(old)
					// Without its idempotency key, the retry would fail with already_booked.
					if outcome := s.do(keyed).Outcome; outcome != dems.Booked {
						t.Errorf("the retry returns %v", outcome)
					}
					s.book(s.core)
				})
			})
		}
	}
}

func TestOldBackupRaisesItselfAndSells(t *testing.T) {
	t.Parallel()
	for level := cluster.Level1; level < cluster.Floor; level++ {
		t.Run(fmt.Sprint("level ", level), func(t *testing.T) {
			story.Run(t, func(t *testing.T) {
				s, old := newOld(t, 3, level, nil)
				s = s.restore(old.Backup(), 1)
				if id := s.expectLevel(cluster.Floor); id == old.Machine.Topology().Cluster {
					t.Errorf("the restored cluster has the ID of the original, %s", id)
				}
			})
		})
	}
}

// n3 has missed the last booking before the upgrade, and is down during the raise.
func TestRaiseNeedsOnlyAMajority(t *testing.T) {
	withAndWithoutID(t, func(t *testing.T, level cluster.Level) {
		s, old := newOld(t, 3, level, nil)
		old.Write("n3")
		s.bookOld(old)
		old.Write("n1", "n2")

		s.StartNode("n1")
		s.StartNode("n2")
		s.core = s.Core("fe1")
		s.awaitLevelOf(cluster.Floor)
		s.book(s.core)
		time.Sleep(20 * time.Second) // the others record that n3 is down

		s.StartNode("n3")
		s.expectKeptID(old)
		s.expectNoConviction()
		s.expectServiceWithout("n1")
	})
}

func TestMinorityDoesNotRaise(t *testing.T) {
	withAndWithoutID(t, func(t *testing.T, level cluster.Level) {
		s, old := newOld(t, 3, level, nil)
		old.Write()
		s.StartNode("n1")
		time.Sleep(10 * time.Second)
		if stored, err := storage.StoredLevel(s.Dir("n1")); stored != level {
			t.Errorf("the directory has level %d: %v", stored, err)
		}

		s.StartNode("n2")
		s.core = s.Core("fe1")
		s.awaitLevelOf(cluster.Floor)
		s.book(s.core)
	})
}

// The raise must keep a city and an address that have changed since the cluster got its ID, although --peers and
// --cities still have the initial ones.
func TestRaiseKeepsTheTopology(t *testing.T) {
	story.Run(t, func(t *testing.T) {
		s, old := newOld(t, 3, cluster.Level2, nil)
		old.Change(cluster.Change{Kind: cluster.PutCity, City: vancouver})
		old.Change(putNode("n2", "new:7000"))
		s.Place("n2", "new:7000")
		old.Write()

		s.open()
		s.expectKeptID(old)
		if before, after := old.Machine.Topology(), s.Status("n1").Topology; !slices.Equal(before.Sites, after.Sites) || before.Cities != after.Cities {
			t.Errorf("the topology was %+v, and is %+v", before, after)
		}
		s.add("n4")
		s.corruptAndAwaitReplacement("n2")
		s.book(s.core)
	})
}

// The servers get new addresses together with the new version. Level 1 has them only in --peers and the registry.
func TestRaiseAtNewAddresses(t *testing.T) {
	withAndWithoutID(t, func(t *testing.T, level cluster.Level) {
		s, old := newOld(t, 3, level, nil)
		old.Write()
		s.Place("n1", "n2:7000")
		s.Place("n2", "n1:7000")
		s.Place("n3", "new:7000")
		for _, id := range s.IDs() {
			s.Reconfigure(id)
		}

		s.open()
		s.expectKeptID(old)
		s.expectServiceWithout("n3")
	})
}

// Copies of the directories from before the raise are started beside the raised cluster. They must not sell.
func TestCopiesFromBeforeTheRaiseStop(t *testing.T) {
	withAndWithoutID(t, func(t *testing.T, level cluster.Level) {
		s, old := newOld(t, 3, level, nil)
		old.Write()
		copied := &scenario{t: t, Cluster: s.Copy("rehearsal")}
		s.open()
		check := s.undisturbed()

		for _, id := range copied.IDs() {
			copied.StartNode(id)
		}
		for _, id := range copied.IDs() {
			copied.awaitExit(id, node.ErrTwin)
		}
		check()
	})
}

func TestWritesWaitForTheRaise(t *testing.T) {
	withAndWithoutID(t, func(t *testing.T, level cluster.Level) {
		var held testcluster.RaiseGate
		var log entryLog
		s, old := newOld(t, 3, level, func(config *node.Config) {
			held.Configure(config)
			log.watch(config)
		})
		holdBriefly(old)
		old.Write()
		s.StartAll()
		s.core = s.Core("fe1")
		s.awaitLevelOf(level)
		time.Sleep(2 * time.Second) // the hold is overdue

		booking := s.nextBooking()
		booking.Time = time.Now()
		if _, err := ask(s.core, booking); dems.CodeOf(err) != dems.Unavailable {
			t.Errorf("a booking before the raise: %v, want unavailable", err)
		}

		// The leader does not rely on the front end.
		leader := s.Node(s.WaitLeader())
		batch := cluster.AppendEntry(nil, &cluster.Entry{Kind: cluster.BatchEntry, Batch: cluster.Batch{
			Session: testcluster.OldSession, Number: 100, Commands: []dems.Command{booking},
		}})
		for _, entry := range [][]byte{batch, testcluster.Registration("fe2", 2)} {
			if _, err := leader.Propose(t.Context(), entry); err == nil || cluster.KindOf(err) != cluster.NotApplied {
				t.Errorf("a proposal before the raise: %v, want one that is not applied", err)
			}
		}

		// A proposal that is waiting when the raise comes is executed after it. Each attempt waits for a second.
		time.AfterFunc(500*time.Millisecond, held.Open)
		results, err := cluster.DecodeResults(s.Propose(batch).Results)
		if err != nil || results[0].Outcome != dems.Booked {
			t.Errorf("the waiting booking: %+v, %v", results, err)
		}
		s.expectKeptID(old)
		s.book(s.core)
		log.expectNothingBeforeTheRaise(t, old.Machine.Index())
	})
}

// The leader must not expire the hold before the raise, so its followers must not blame it for the delay.
func TestOverdueHoldBeforeTheRaiseDeposesNobody(t *testing.T) {
	story.Run(t, func(t *testing.T) {
		var held testcluster.RaiseGate
		s, old := newOld(t, 3, cluster.Floor-1, held.Configure)
		holdBriefly(old)
		old.Write()
		s.StartAll()
		leader := s.WaitLeader()
		term := s.Status(leader).Term

		time.Sleep(30 * time.Second)
		if status := s.Status(leader); status.Term != term {
			t.Errorf("%s led in term %d, and %s leads in term %d", leader, term, status.Leader, status.Term)
		}

		held.Open()
		s.core = s.Core("fe1")
		s.expectKeptID(old)
		s.expectNoConviction()
	})
}

// The front end starts before the nodes, and already has a booking to send.
func TestFirstWriteOutlastsTheRaise(t *testing.T) {
	withAndWithoutID(t, func(t *testing.T, level cluster.Level) {
		s, old := newOld(t, 3, level, nil)
		old.Write()
		s.core = s.Core("fe1")

		var booking sync.WaitGroup
		booking.Go(func() { s.book(s.core) })
		s.StartAll()
		booking.Wait()
	})
}

func TestStatusAndBackupsWorkBeforeTheRaise(t *testing.T) {
	withAndWithoutID(t, func(t *testing.T, level cluster.Level) {
		s, old := newOld(t, 3, level, new(testcluster.RaiseGate).Configure)
		old.Write()
		s.StartAll()
		s.core = s.Core("fe1")
		s.awaitLevelOf(level)
		s.awaitHealth()

		saved := s.takeBackup()
		if got := s.inspect(saved); got.Level != level || got.Bookings != s.booked || !got.Coverage.IsWhole() {
			t.Errorf("%+v", got)
		}
		s.restore(saved, 1).expectLevel(cluster.Floor)
	})
}

// The leader is cut off as it proposes the raise, and is killed a moment later. Which nodes store the raise depends on
// the links that still work.
func TestLeaderDiesDuringTheRaise(t *testing.T) {
	for name, reached := range map[string]int{"only in its own log": 0, "with one follower": 1, "with both": 2} {
		for order, isDownMeanwhile := range map[string]bool{"returns later": true, "restarts at once": false} {
			t.Run(name+", and "+order, func(t *testing.T) {
				withAndWithoutID(t, func(t *testing.T, level cluster.Level) {
					var log entryLog
					var gate testcluster.RaiseGate
					var first sync.Once
					proposer, proceed := make(chan cluster.NodeID), make(chan struct{})
					s, old := newOld(t, 3, level, func(config *node.Config) {
						log.watch(config)
						gate.Configure(config)
						id, passGate := config.ID, config.Proposing
						config.Proposing = func(ctx context.Context, entry []byte) error {
							err := passGate(ctx, entry)
							if err == nil && cluster.IsChange(entry) {
								first.Do(func() {
									proposer <- id
									<-proceed
								})
							}
							return err
						}
					})
					old.Write()
					// Two nodes are enough for the raise, so without the gate it could begin before the leader has reached the third.
					s.StartAll()
					gate.Open()

					leader := <-proposer
					time.Sleep(50 * time.Millisecond) // the followers catch up
					followers := slices.DeleteFunc(s.IDs(), func(id cluster.NodeID) bool { return id == leader })
					for i, id := range followers {
						s.Network.SetLink(s.Address(id), s.Address(leader), cut) // the leader cannot commit
						s.Network.SetLink(s.Address(leader), s.Address(id), faultnet.Link{Cut: i >= reached})
					}
					close(proceed)
					time.Sleep(50 * time.Millisecond)
					s.KillNode(leader)
					for i, id := range append([]cluster.NodeID{leader}, followers...) {
						if stored, err := storage.StoredLevel(s.Dir(id)); (stored == cluster.Floor) != (i <= reached) {
							t.Fatalf("%s has level %d after the crash of %s: %v", id, stored, leader, err)
						}
					}
					s.Network.Heal()

					s.core = s.Core("fe1")
					if isDownMeanwhile {
						s.awaitLevelOf(cluster.Floor)
						s.book(s.core)
					}
					s.StartNode(leader)
					s.expectKeptID(old)
					s.book(s.core)
					s.expectNoConviction()

					id := s.Status(leader).Topology.Cluster
					for _, entry := range log.after(old.Machine.Index()) {
						if isRaise(entry) && entry.Change.Cluster != id {
							t.Errorf("the cluster %s has a raise with the ID %s", id, entry.Change.Cluster)
						}
					}
				})
			})
		}
	}
}

func TestAllNodesCrashRightAfterTheRaise(t *testing.T) {
	withAndWithoutID(t, func(t *testing.T, level cluster.Level) {
		applied := make(chan cluster.ID, 1)
		s, old := newOld(t, 3, level, func(config *node.Config) {
			config.Applied = func(entry node.AppliedEntry) {
				if decoded, _ := cluster.DecodeEntry(entry.Data); isRaise(decoded) && decoded.Change.Level == cluster.Floor {
					select {
					case applied <- decoded.Change.Cluster:
					default:
					}
				}
			}
		})
		old.Write()
		for _, id := range s.IDs() {
			s.StartNode(id)
		}

		first := <-applied
		for _, id := range s.IDs() {
			s.Node(id).Kill()
		}
		for _, id := range s.IDs() {
			s.KillNode(id)
		}

		s.open()
		s.expectKeptID(old)
		if id := s.core.Status(t.Context()).ID; id != first {
			t.Errorf("the ID was %s before the crash, and is %s", first, id)
		}
		s.book(s.core)
	})
}

// A restored cluster is a new one, so a majority is not enough for its raise.
func TestRestoredOldBackupWaitsForEveryNode(t *testing.T) {
	withAndWithoutID(t, func(t *testing.T, level cluster.Level) {
		s, old := newOld(t, 3, level, nil)
		s.Restore(old.Backup())
		s.StartNode("n1")
		s.StartNode("n2")
		s.core = s.Core("fe1")
		time.Sleep(5 * time.Second)

		booking := s.nextBooking()
		if _, err := ask(s.core, booking); dems.CodeOf(err) != dems.Unavailable {
			t.Errorf("a booking without n3: %v, want unavailable", err)
		}
		for _, id := range []cluster.NodeID{"n1", "n2"} {
			s.awaitNode(id, "is waiting", func(n cluster.NodeView) bool { return n.Problems.Has(cluster.Waiting) })
			if stored, err := storage.StoredLevel(s.Dir(id)); stored != level {
				t.Errorf("%s has level %d: %v", id, stored, err)
			}
		}

		s.StartNode("n3")
		s.expectLevel(cluster.Floor)
		s.do(booking)
		s.book(s.core)
	})
}

// n3 consents to the bootstrapping, but cannot register. The other two have a leader, which must not propose the raise
// that gives the cluster its ID. That also holds for a backup that is at the floor already.
func TestRestoredBackupWaitsForEveryRegistration(t *testing.T) {
	t.Parallel()
	for _, level := range []cluster.Level{cluster.Level1, cluster.Floor - 1, cluster.Floor} {
		t.Run(fmt.Sprint("level ", level), func(t *testing.T) {
			story.Run(t, func(t *testing.T) { restoredBackupWaitsForEveryRegistration(t, level) })
		})
	}
}

func restoredBackupWaitsForEveryRegistration(t *testing.T, level cluster.Level) {
	var mayRegister atomic.Bool
	var log entryLog
	s, old := newOld(t, 3, level, func(config *node.Config) {
		log.watch(config)
		config.Proposing = func(_ context.Context, entry []byte) error {
			if decoded, _ := cluster.DecodeEntry(entry); decoded.Registration.ID == "n3" && !mayRegister.Load() {
				return cluster.NewReplicaError(cluster.NotApplied, cluster.ErrBusy)
			}
			return nil
		}
	})
	holdBriefly(old)
	s.Restore(old.Backup())
	s.StartAll()
	s.core = s.Core("fe1")
	time.Sleep(5 * time.Second)

	booking := s.nextBooking()
	if _, err := ask(s.core, booking); dems.CodeOf(err) != dems.Unavailable {
		t.Errorf("a booking without n3: %v, want unavailable", err)
	}
	if status := s.core.Status(t.Context()); status.Leader == "" || len(status.Nodes) != 3 || !status.ID.IsZero() {
		t.Errorf("%+v", status)
	}

	mayRegister.Store(true)
	s.expectLevel(cluster.Floor)
	s.do(booking)
	log.expectNothingBeforeTheRaise(t, old.Machine.Index())
}

func TestLevelBelowTheFloorIsIgnored(t *testing.T) {
	withAndWithoutID(t, func(t *testing.T, level cluster.Level) {
		leftOver := func(config *node.Config) { config.Level = level }
		start(t, 3, leftOver).expectLevel(cluster.Floor)

		s, old := newOld(t, 1, level, leftOver)
		old.Write()
		s.open()
		s.book(s.core)
	})
}

// Below level 9, an event's end date is its last day, even if the event ends at 00:00 on that date.
func TestRaiseLogsTheSalesThatCloseEarlier(t *testing.T) {
	story.Run(t, func(t *testing.T) {
		s, old := newOld(t, 3, cluster.Level8, nil)
		old.Change(cluster.Change{Kind: cluster.PutSettings, KeepsLimit: true, Settings: dems.Settings{CloseWhenOver: new(true)}})
		for name, endHour := range map[string]int{"midnight": 0, "festival": 23} {
			old.Do(dems.Command{
				Op: dems.AddEvent, By: director, Capacity: 1, Event: dems.KeyOf("seminar", dems.EventID{City: toronto, Name: name}),
				Patch: dems.NewPatch(dems.Details{
					Date: dems.Date{Year: 31, Month: 1, Day: 15}, StartTime: dems.NewTimeOfDay(22, 0),
					EndDate: dems.Date{Year: 31, Month: 1, Day: 16}, EndTime: dems.NewTimeOfDay(endHour, 0),
				}),
			})
		}
		old.Write()
		s.open()
		leader := s.WaitLeader()
		s.restartAll() // the replay of the raise must not repeat the warning

		const warning = "the raise closes the sales of an event earlier"
		if strings.Count(s.logged(), warning) != 1 || !strings.Contains(s.Log.Of(string(leader)), warning) ||
			!strings.Contains(s.logged(), "TOR:midnight") || strings.Contains(s.logged(), "TOR:festival") {
			t.Errorf("want one warning from %s, about TOR:midnight", leader)
		}
	})
}
