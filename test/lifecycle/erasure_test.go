package lifecycle

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"dems"
	"dems/cluster"
	"dems/internal/contact"
	"dems/node"
	"dems/node/offline"
	"dems/node/storage"
	"dems/test/internal/story"
)

// Even in virtual time, days of heartbeats are too expensive, so these tests move the nodes' clocks.
const (
	erasedMark = "qzerased" // in every name and address that must disappear
	keptMark   = "qzkept"

	sweepDue = 3*oneDay + time.Minute
	// sweepTime is enough for each node to notice that a sweep is due, and to have its turn.
	sweepTime = 20 * time.Second
)

// erasing is a quiet cluster whose nodes take no snapshots of their own accord.
type erasing struct {
	*scenario
	ahead     atomic.Int64 // how far the clocks are ahead, as a time.Duration
	failpoint atomic.Pointer[func(id cluster.NodeID, step string)]
	shortOf   atomic.Value

	mu    sync.Mutex
	swept []time.Time // when a node has replaced its raft.db
}

func runErasing(t *testing.T, nodes int, test func(*testing.T, *erasing)) {
	story.Run(t, func(t *testing.T) {
		e := &erasing{}
		e.scenario = start(t, nodes, e.configure)
		test(t, e)
	})
}

func (e *erasing) configure(config *node.Config) {
	defaults := node.DefaultConfig()
	config.SnapshotThreshold, config.TrailingLogs = defaults.SnapshotThreshold, defaults.TrailingLogs
	config.Now = func() time.Time { return time.Now().Add(time.Duration(e.ahead.Load())) }
	config.ShortOf = func() string { short, _ := e.shortOf.Load().(string); return short }
	config.Failpoint = func(step string) {
		if failpoint := e.failpoint.Load(); failpoint != nil {
			(*failpoint)(config.ID, step)
		}
		if step == "rewrite-synced" {
			e.mu.Lock()
			defer e.mu.Unlock()
			e.swept = append(e.swept, time.Now())
		}
	}
}

func (e *erasing) sweeps() []time.Time {
	e.mu.Lock()
	defer e.mu.Unlock()
	return slices.Clone(e.swept)
}

// pass moves the clocks, and gives the nodes time for any sweep that is then due.
func (e *erasing) pass(d time.Duration) {
	e.ahead.Add(int64(d))
	time.Sleep(sweepTime)
}

func guest(name string) dems.UserID {
	return dems.UserID{City: event.ID.City, Role: dems.Customer, Name: name}
}

func (e *erasing) contactCommand(write dems.ContactWrite) dems.Command {
	e.t.Helper()
	command, err := contact.Command(manager, write, time.Now())
	e.must(err)
	return command
}

func (e *erasing) writeContact(write dems.ContactWrite) {
	e.t.Helper()
	if reply, err := ask(e.core, e.contactCommand(write)); err != nil || reply.Result.Code != dems.OK {
		e.t.Fatalf("%+v: %v, %v", write, reply.Result.Code, err)
	}
}

var (
	keptContact   = dems.ContactWrite{Customer: guest("ann"), Name: "Ann " + keptMark}
	erasedContact = dems.ContactWrite{Customer: guest("zoe"), Name: "Zoë " + erasedMark, Email: erasedMark + "@example.org"}
	erasure       = dems.ContactWrite{Customer: guest("zoe"), Erase: true}
)

// storeContacts stores two contacts, and waits until all nodes have them.
func (e *erasing) storeContacts() {
	e.writeContact(keptContact)
	e.writeContact(erasedContact)
	e.book(e.core)
	e.WaitEqual()
}

// filesWith returns the files of node id whose bytes contain mark.
func (e *erasing) filesWith(id cluster.NodeID, mark string) (paths []string) {
	e.t.Helper()
	e.must(filepath.WalkDir(e.Dir(id), func(path string, _ fs.DirEntry, _ error) error {
		if data, _ := os.ReadFile(path); bytes.Contains(data, []byte(mark)) {
			paths = append(paths, path)
		}
		return nil
	}))
	return paths
}

func (e *erasing) expectRemaining() {
	e.t.Helper()
	for _, id := range e.IDs() {
		if e.filesWith(id, erasedMark) == nil {
			e.t.Fatalf("%s no longer has the erased contact", id)
		}
	}
}

// expectGone checks that no node has or serves the erased contact, and that nothing else is lost, even in a restart.
func (e *erasing) expectGone() {
	e.t.Helper()
	for _, id := range e.IDs() {
		if found := e.filesWith(id, erasedMark); found != nil || e.filesWith(id, keptMark) == nil {
			e.t.Fatalf("%s has the erased contact in %q, and the other one in %q", id, found, e.filesWith(id, keptMark))
		}
	}
	for _, after := range []uint64{0, 1} {
		if served, err := e.core.ReadLog(e.t.Context(), after); err != nil || bytes.Contains(served.Encoded, []byte(erasedMark)) {
			e.t.Errorf("the log after %d is served with the erased contact, or fails: %v", after, err)
		}
	}

	e.restartAll()
	e.book(e.core)
	e.WaitEqual()
}

func TestErasedContactLeavesAllFiles(t *testing.T) {
	for name, discard := range map[string]dems.ContactWrite{
		"erased":      erasure,
		"pruned":      {Customer: erasure.Customer, Erase: true, Before: dems.Date{Year: 99, Month: 1, Day: 1}},
		"overwritten": {Customer: erasure.Customer, Name: "Zoë"},
	} {
		t.Run(name, func(t *testing.T) {
			runErasing(t, 1, func(t *testing.T, e *erasing) {
				e.storeContacts()
				e.writeContact(discard)

				// A restart neither forgets the erasure, nor postpones the sweep.
				e.pass(2 * oneDay)
				e.restartAll()
				e.expectRemaining()
				e.pass(sweepDue - 2*oneDay)
				e.expectGone()

				e.pass(14 * oneDay)
				if sweeps := e.sweeps(); len(sweeps) != 1 {
					t.Errorf("%d sweeps, want 1", len(sweeps))
				}
			})
		})
	}
}

func TestNodesSweepOneAtATime(t *testing.T) {
	runErasing(t, 3, func(t *testing.T, e *erasing) {
		e.storeContacts()
		e.writeContact(erasure)
		e.ahead.Add(int64(sweepDue))
		for range sweepTime / time.Second {
			e.book(e.core)
			time.Sleep(time.Second)
		}

		sweeps := e.sweeps()
		if len(sweeps) != 3 || sweeps[1].Sub(sweeps[0]) < time.Second || sweeps[2].Sub(sweeps[1]) < time.Second {
			t.Errorf("got sweeps at %v, want three that are apart", sweeps)
		}
		e.expectNoConviction()

		// A node that joins later gets no old entries.
		e.add("n4")
		e.expectGone()
	})
}

func TestClusterWithoutErasuresNeverSweeps(t *testing.T) {
	runErasing(t, 1, func(t *testing.T, e *erasing) {
		e.storeContacts()
		e.writeContact(keptContact)
		e.restartAll()
		e.pass(30 * oneDay)
		if sweeps := e.sweeps(); len(sweeps) > 0 {
			t.Errorf("%d sweeps, want none", len(sweeps))
		}
	})
}

func TestErasureOfThePreviousReleaseIsSwept(t *testing.T) {
	story.Run(t, func(t *testing.T) {
		e := &erasing{}
		s, old := newOld(t, 1, cluster.Floor, func(config *node.Config) {
			e.configure(config)
			config.Level = cluster.Floor
		})
		e.scenario = s
		old.Do(e.contactCommand(keptContact))
		old.Do(e.contactCommand(erasedContact))
		old.Snapshot()
		old.Do(e.contactCommand(erasure))
		old.Snapshot() // so the node never applies the erasure
		old.Write()
		e.open()

		e.expectRemaining()
		e.pass(sweepDue)
		e.expectGone()
		e.pass(14 * oneDay)
		if sweeps := e.sweeps(); len(sweeps) != 1 {
			t.Errorf("%d sweeps, want 1", len(sweeps))
		}
		e.expectLevel(cluster.Floor)
	})
}

// The node learns of the erasure only through a snapshot, and doesn't wait another three days.
func TestNodeThatMissedAnErasureSweeps(t *testing.T) {
	runErasing(t, 3, func(t *testing.T, e *erasing) {
		e.storeContacts()
		e.StopNode("n3")
		e.writeContact(dems.ContactWrite{Customer: erasure.Customer, Name: "Zoë"})
		e.pass(14 * oneDay)

		e.StartNode("n3")
		e.pass(0)
		if !strings.Contains(e.logged(), "installed a snapshot from the leader") {
			t.Error("the node has caught up from the log")
		}
		e.expectGone()
	})
}

func TestRestoredClusterSweeps(t *testing.T) {
	runErasing(t, 1, func(t *testing.T, e *erasing) {
		e.storeContacts()
		saved := e.takeBackup()
		e.StopNode("n1")

		e.scenario = &scenario{t: t, booked: e.booked, Cluster: story.New(t, 1, frequentSnapshots, e.configure)}
		e.Restore(saved)
		e.StartAll()
		e.core = e.Core("fe1")
		e.writeContact(erasure)
		e.expectRemaining()
		e.pass(sweepDue)
		e.expectGone()
	})
}

// The hash of the account's address expires by the time in the log, so the first sweep after an outage is too early.
func TestHashOfAnErasedAddressGetsAnotherSweep(t *testing.T) {
	runErasing(t, 1, func(t *testing.T, e *erasing) {
		account := erasedContact
		account.SignIn = new(true)
		e.writeContact(account)
		e.writeContact(erasure)

		for want, d := range []time.Duration{0, sweepDue, sweepDue} {
			e.pass(d)
			if got := len(e.sweeps()); got != want {
				t.Fatalf("%d sweeps, want %d", got, want)
			}
		}
		e.pass(14 * oneDay)
		if got := len(e.sweeps()); got != 2 {
			t.Errorf("%d sweeps, want no third", got)
		}
	})
}

// poll asks for new entries twice a second for the duration d, as the continuous backup does. A single request may reach
// only a majority of the nodes.
func poll(v *vault, d time.Duration) {
	for end := time.Now().Add(d); time.Now().Before(end); time.Sleep(500 * time.Millisecond) {
		_, err := v.core.ReadLog(v.t.Context(), v.after)
		v.must(err)
	}
}

func TestSweepWaitsForTheLogArchive(t *testing.T) {
	runErasing(t, 3, func(t *testing.T, e *erasing) {
		v := newVault(e.scenario)
		v.saveBackup()
		v.bookAndSaveLog()
		poll(v, 5*time.Second)
		e.storeContacts()
		e.writeContact(erasure)
		moment := offline.Cut{Index: e.Status("n1").Applied + 1}
		e.book(e.core)

		e.pass(sweepDue)
		e.restartAll() // the nodes remember the archive
		e.pass(6 * oneDay)
		e.expectRemaining()

		// saveLog fails if there is a gap.
		v.bookAndSaveLog()
		poll(v, sweepTime)
		v.bookAndSaveLog()
		v.expectBookings(moment, 2)
		v.expectBookings(offline.Cut{}, e.booked)
		e.expectGone()
	})
}

func TestStalledLogArchiveDelaysASweepBySevenDays(t *testing.T) {
	runErasing(t, 1, func(t *testing.T, e *erasing) {
		newVault(e.scenario).bookAndSaveLog()
		e.storeContacts()
		e.writeContact(erasure)

		e.pass(sweepDue)
		time.Sleep(time.Minute)
		e.expectRemaining()
		e.pass(7 * oneDay)
		e.expectGone()
	})
}

func TestFailedSweepIsReportedAndRepeated(t *testing.T) {
	obstacles := map[string]func(*erasing) (clear func()){
		"a full disk": func(e *erasing) func() {
			e.shortOf.Store("disk")
			return func() { e.shortOf.Store("") }
		},
		"no copy": func(e *erasing) func() {
			path := filepath.Join(e.Dir("n1"), "raft.db.tmp")
			e.must(os.MkdirAll(filepath.Join(path, "obstacle"), 0o700))
			return func() { e.must(os.RemoveAll(path)) }
		},
		"no snapshot": func(e *erasing) func() {
			path := filepath.Join(e.Dir("n1"), "snapshots")
			e.must(errors.Join(os.Remove(path), os.WriteFile(path, nil, 0o600)))
			return func() { e.must(errors.Join(os.Remove(path), os.Mkdir(path, 0o700))) }
		},
	}
	for name, obstruct := range obstacles {
		t.Run(name, func(t *testing.T) {
			runErasing(t, 1, func(t *testing.T, e *erasing) {
				e.storeContacts()
				e.writeContact(erasure)
				clear := obstruct(e)
				e.pass(sweepDue)
				e.awaitNode("n1", "reports it", func(n cluster.NodeView) bool { return n.Problems.Has(cluster.ErasureFailing) })
				e.expectRemaining()
				if name != "a full disk" { // that stops new bookings by itself
					e.book(e.core)
				}

				clear()
				time.Sleep(time.Minute)
				if problems := e.core.Status(t.Context()).Nodes[0].Problems; problems.Has(cluster.ErasureFailing) {
					t.Errorf("it still reports %v", problems)
				}
				e.expectGone()
			})
		})
	}
}

func TestNodeIsKilledDuringASweep(t *testing.T) {
	runErasing(t, 3, func(t *testing.T, e *erasing) {
		e.storeContacts()
		e.writeContact(erasure)
		e.ahead.Add(int64(sweepDue))

		// The process can't end at a step, so the node continues from a copy of the files that it had there. Such a copy is
		// consistent only during the last steps, when writes wait. TestRewriteIsKilled has all steps.
		victim := e.WaitLeader()
		for _, step := range storage.RewriteSteps[2:] {
			left, member, reached := t.TempDir(), e.Node(victim), make(chan error, 1)
			e.failpoint.Store(new(func(id cluster.NodeID, at string) {
				if id == victim && at == step {
					member.Kill()
					e.Unplug(victim)
					reached <- os.CopyFS(left, os.DirFS(e.Dir(victim)))
				}
			}))
			e.must(<-reached)
			e.failpoint.Store(nil)
			_ = e.DropNode(victim)
			e.book(e.core)
			e.must(errors.Join(os.RemoveAll(e.Dir(victim)), os.Rename(left, e.Dir(victim))))
			e.StartNode(victim)
		}

		e.pass(0)
		e.expectNoConviction()
		e.expectGone()
	})
}

// The node normally deletes replaced/ after a day. Here it can't, because that goes by the machine's own clock.
func TestContactsLeaveReplacedDataThatStays(t *testing.T) {
	runErasing(t, 3, func(t *testing.T, e *erasing) {
		e.storeContacts()
		e.corruptAndAwaitReplacement("n3")
		e.writeContact(erasure)
		replaced := filepath.Join(e.Dir("n3"), storage.ReplacedFolder)
		if !slices.Contains(e.filesWith("n3", erasedMark), filepath.Join(replaced, "raft.db")) {
			t.Fatal("replaced/ lacks the contact")
		}

		e.pass(11 * oneDay)
		e.expectGone()
		if _, err := os.Stat(filepath.Join(replaced, storage.HistoryFolder)); err != nil {
			t.Errorf("the history may be the only copy, and must stay: %v", err)
		}
	})
}

func TestStatusNamesDataThatWasMovedAside(t *testing.T) {
	runErasing(t, 1, func(t *testing.T, e *erasing) {
		aside := e.Dir("n1") + ".before-2027-01-01T000000Z"
		e.must(os.Mkdir(aside, 0))
		e.Eventually("the status names it", func(ctx context.Context) error {
			time.Sleep(time.Second)
			all := e.core.Status(ctx).Nodes[0].Problems.All()
			if len(all) != 1 || all[0].Code != cluster.OldDataKept || !strings.Contains(all[0].Detail, " "+filepath.Base(aside)) {
				return fmt.Errorf("%v", all)
			}
			return nil
		})

		e.must(os.Remove(aside))
		e.awaitProblems()
	})
}
