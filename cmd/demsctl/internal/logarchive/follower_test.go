package logarchive

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"dems"
	"dems/client"
	"dems/cluster"
	"dems/internal/stored/backupjob"
	"dems/internal/stored/logfile"
)

// world is a cluster, a disk and a destination for copies.
type world struct {
	t      *testing.T
	config Config
	stop   func()

	mu                                   sync.Mutex
	id                                   cluster.ID
	entries                              []logfile.Entry
	compacted                            uint64
	readErr, roomErr, copyErr, backupErr error
	copies                               []string // the hour of each successful call
	copied                               map[logfile.Name]bool
	backups                              []time.Time
	log                                  strings.Builder

	clockError time.Duration // of the leader
	// stale is the cluster ID, and lag the number of missing entries, in the responses before misleadsUntil.
	stale         cluster.ID
	lag           uint64
	misleadsUntil time.Time

	destination          map[string][]byte // the content of each path
	listErr, downloadErr error
	lists, downloads     int
}

var (
	errHang  = errors.New("the call hangs")
	errFault = errors.New("the call fails")
)

func inWorld(t *testing.T, test func(w *world)) {
	synctest.Test(t, func(t *testing.T) {
		w := &world{t: t, id: cluster.ID{1}, copied: make(map[logfile.Name]bool), destination: make(map[string][]byte)}
		w.config = Config{
			Dir: t.TempDir(), Source: w, Pruner: w, Copy: w.copy, ListCopies: w.list, CopyBack: w.copyBack, TakeBackup: w.takeBackup,
			Stamp: filepath.Join(t.TempDir(), "stamp"), Logger: slog.New(slog.NewTextHandler(w, nil)),
		}
		w.start()
		defer func() { w.stop() }()
		w.sell(3)
		time.Sleep(5 * time.Second)
		test(w)
	})
}

func (w *world) start() {
	ctx, cancel := context.WithCancel(w.t.Context())
	var running sync.WaitGroup
	running.Go(func() {
		if err := Follow(ctx, w.config); err != nil {
			w.t.Error(err)
		}
	})
	w.stop = func() {
		cancel()
		running.Wait()
	}
}

func (w *world) restart() {
	w.stop()
	w.start()
}

func (w *world) with(do func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	do()
}

func (w *world) fault(ctx context.Context, field *error) (err error) {
	if w.with(func() { err = *field }); err == errHang {
		<-ctx.Done()
		return &client.Error{Code: dems.Unavailable}
	}
	return err
}

func (w *world) Write(line []byte) (int, error) {
	w.with(func() { w.log.Write(line) })
	return len(line), nil
}

func (w *world) Prune(cluster.ID) error            { return nil }
func (w *world) MakeRoom(cluster.ID, uint64) error { return w.fault(w.t.Context(), &w.roomErr) }

func (w *world) BackupLog(ctx context.Context, after uint64) (*client.BackupLogView, error) {
	if err := w.fault(ctx, &w.readErr); err != nil {
		return nil, err
	}
	w.mu.Lock()
	defer w.mu.Unlock()

	id, newest := w.id, uint64(len(w.entries))
	if time.Now().Before(w.misleadsUntil) {
		id = cmp.Or(w.stale, id)
		newest -= w.lag
	}
	if after == 0 {
		after = w.compacted
	} else if after < w.compacted || after > newest {
		after = newest
	}
	r := logfile.Range{Head: logfile.Head{Cluster: id, After: after, Last: after}}
	if after > w.compacted {
		r.Previous = w.entries[after-1].Hash()
	}
	for r.Last < newest && len(r.Encoded) < logfile.ReplyBytes {
		r.Add(&w.entries[r.Last])
	}
	_, pieces := r.Encode()
	return &client.BackupLogView{File: slices.Concat(pieces...), Newest: newest}, nil
}

const copyTime = 300 * time.Millisecond

func (w *world) copy(ctx context.Context, dir string) error {
	names, _ := logfile.Names(dir)
	if err := w.fault(ctx, &w.copyErr); err != nil {
		return err
	}
	time.Sleep(copyTime)
	w.with(func() {
		w.copies = append(w.copies, filepath.Base(dir))
		for _, name := range names {
			w.copied[name] = true
			w.destination[filepath.Base(dir)+"/"+name.String()], _ = os.ReadFile(filepath.Join(dir, name.String()))
		}
	})
	return nil
}

func (w *world) takeBackup(ctx context.Context) error {
	w.with(func() { w.backups = append(w.backups, time.Now()) })
	return w.fault(ctx, &w.backupErr)
}

func (w *world) sell(count int) { w.with(func() { w.sellLocked(count, []byte("sale")) }) }

func (w *world) sellLocked(count int, data []byte) {
	for range count {
		at := time.Now().Add(w.clockError)
		w.entries = append(w.entries, logfile.Entry{Index: uint64(len(w.entries) + 1), AppendedAt: at, Data: data})
	}
}

func (w *world) paths() []string {
	paths, _ := filepath.Glob(filepath.Join(w.config.Dir, "*", "*"))
	return paths
}

// expectFiles waits for the next file, and compares the ranges of all files with want.
func (w *world) expectFiles(want string) {
	w.t.Helper()
	time.Sleep(2 * filePeriod)
	var ranges []string
	for _, path := range w.paths() {
		if r, err := logfile.Read(path); err == nil {
			ranges = append(ranges, fmt.Sprint(r.After+1, "-", r.Last))
		}
	}
	if got := strings.Join(ranges, " "); got != want {
		w.t.Errorf("the files have %q, want %q", got, want)
	}
}

func (w *world) expectAlarm(want bool) {
	w.t.Helper()
	safeAt, isActive := backupjob.Progress(w.config.Stamp)
	if age := time.Since(safeAt); !isActive || want && age < 5*time.Minute || !want && age.Abs() > 5*time.Second {
		w.t.Errorf("the stamp is %v old (active: %t), want an alarm: %t", age, isActive, want)
	}
}

func (w *world) expectBackups(want int) {
	w.t.Helper()
	var got []time.Time
	if w.with(func() { got = w.backups }); len(got) != want {
		w.t.Errorf("backups at %v, want %d", got, want)
	}
}

func TestLossIsBounded(t *testing.T) {
	inWorld(t, func(w *world) {
		for range 200 {
			w.sell(1)
			time.Sleep(100 * time.Millisecond)
			w.with(func() {
				var safe uint64
				for name := range w.copied {
					safe = max(safe, name.Last)
				}
				if lost := w.entries[safe:]; len(lost) > 0 && time.Since(lost[0].AppendedAt) > filePeriod+2*copyTime {
					w.t.Errorf("entry %d is not copied after %v", safe+1, time.Since(lost[0].AppendedAt))
				}
			})
		}
		if count := len(w.paths()); count > 12 {
			w.t.Errorf("%d files in 20 s", count)
		}
	})
}

func TestIdleTimeCostsNothing(t *testing.T) {
	inWorld(t, func(w *world) {
		time.Sleep(10 * time.Minute)
		w.expectFiles("1-3")
		w.expectAlarm(false)
		w.stop()
		if len(w.copies) != 1 {
			w.t.Errorf("%d copies, want 1", len(w.copies))
		}
	})
}

func TestContinuesAfterAHalfWrittenFile(t *testing.T) {
	inWorld(t, func(w *world) {
		w.restart()
		w.sell(2)
		w.expectFiles("1-3 4-5")
		w.stop()
		if err := os.Truncate(w.paths()[1], 60); err != nil {
			w.t.Fatal(err)
		}
		w.sell(1)
		w.start()
		w.expectFiles("1-3 4-6")
		w.expectBackups(1)
	})
}

func TestEveryDelayRaisesTheAlarmAndIsCaughtUp(t *testing.T) {
	for name, test := range map[string]struct {
		begin func(w *world)
		saved string
	}{
		"the copy fails":          {func(w *world) { w.copyErr = errFault }, "1-3 4-5"},
		"the copy hangs":          {func(w *world) { w.copyErr = errHang }, "1-3 4-5"},
		"the disk is short":       {func(w *world) { w.roomErr = errFault }, "1-3"},
		"the front end is silent": {func(w *world) { w.readErr = errHang }, "1-3"},
		"the raise is awaited":    {func(w *world) { w.readErr = &client.Error{Code: dems.UpgradeRequired} }, "1-3"},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, func(w *world) {
				w.with(func() { test.begin(w) })
				time.Sleep(time.Second)
				w.sell(2)
				time.Sleep(3 * time.Minute)
				w.restart() // must not reset the alarm's timer
				time.Sleep(2 * time.Minute)
				w.expectFiles(test.saved)
				w.expectAlarm(true)

				w.with(func() { w.copyErr, w.roomErr, w.readErr = nil, nil, nil })
				time.Sleep(copyTimeout + maxCopyPause)
				w.expectFiles("1-3 4-5")
				w.expectAlarm(false)
				w.stop()

				log := w.log.String()
				isQuiet := strings.Count(log, "level=INFO") == strings.Count(log, "\n")
				if len(w.copied) != 2 || isQuiet || strings.Count(log, "\n") > 15 {
					w.t.Errorf("%d of 2 files are copied; the log:\n%s", len(w.copied), log)
				}
			})
		})
	}
}

func TestCopiesOldestHourFirst(t *testing.T) {
	inWorld(t, func(w *world) {
		w.with(func() { w.copyErr = errFault })
		for range 2 {
			w.stop()
			time.Sleep(time.Hour)
			w.sell(1)
			w.start()
			time.Sleep(time.Second)
		}

		hours := []string{"2000-01-01T00", "2000-01-01T01", "2000-01-01T02"}
		expectCopies := func(destination string, want []string) {
			w.stop()
			w.copyErr, w.copies, w.config.Destination = nil, nil, destination
			w.start()
			time.Sleep(5 * time.Second)
			if w.stop(); !slices.Equal(w.copies, want) {
				w.t.Errorf("copied %q, want %q", w.copies, want)
			}
		}
		expectCopies("", hours[1:])
		expectCopies("", nil)
		expectCopies("elsewhere", hours)
	})
}

func TestGapsGetABackupEvery15Minutes(t *testing.T) {
	inWorld(t, func(w *world) {
		rush := func() {
			w.with(func() {
				w.sellLocked(10, nil)
				w.compacted = uint64(len(w.entries) - 2)
			})
			time.Sleep(time.Second)
			w.sell(1)
		}
		rush()
		w.expectFiles("1-3 14-14")
		w.expectBackups(2)
		w.expectAlarm(false)

		rush()
		w.expectFiles("1-3 14-14 25-25")
		w.restart()
		w.with(func() { w.backupErr = errFault })
		time.Sleep(14 * time.Minute)
		w.expectBackups(2)
		time.Sleep(time.Minute)
		w.expectBackups(3)
		w.expectAlarm(true)

		w.with(func() { w.backupErr = nil })
		time.Sleep(backupPause)
		w.expectBackups(4)
		w.expectAlarm(false)
	})
}

func TestRestartDoesNotDelayTheFirstBackupOfACluster(t *testing.T) {
	inWorld(t, func(w *world) {
		// The backup for this gap starts the pause.
		w.with(func() {
			w.sellLocked(10, nil)
			w.compacted = uint64(len(w.entries) - 2)
		})
		time.Sleep(2 * filePeriod)
		w.expectBackups(2)

		w.with(func() { w.id, w.backupErr = cluster.ID{2}, errHang })
		time.Sleep(2 * filePeriod)
		w.expectBackups(3)

		w.with(func() { w.backupErr = nil })
		w.restart()
		time.Sleep(2 * filePeriod)
		w.expectBackups(4)
		w.expectAlarm(false)
	})
}

// A shutdown can cancel the backup command before it stops the follower, which then sees failures.
func TestFailuresOfAFirstBackupDelayOnlyASecondRestart(t *testing.T) {
	inWorld(t, func(w *world) {
		w.with(func() { w.id, w.backupErr = cluster.ID{2}, errFault })
		time.Sleep(2 * filePeriod)
		w.expectBackups(3) // the previous cluster's, and two attempts

		for range 2 {
			w.restart()
			time.Sleep(2 * filePeriod)
			w.expectBackups(4)
		}
	})
}

func TestAnotherBackupCoversAGap(t *testing.T) {
	t.Run("without a command", func(t *testing.T) { testAnotherBackupCoversAGap(t, nil) })
	t.Run("after a failure", func(t *testing.T) { testAnotherBackupCoversAGap(t, func(context.Context) error { return errFault }) })
}

func testAnotherBackupCoversAGap(t *testing.T, command func(context.Context) error) {
	inWorld(t, func(w *world) {
		w.stop()
		w.sell(10)
		w.compacted, w.config.TakeBackup = 9, command
		w.start()
		time.Sleep(5 * time.Minute)
		w.expectAlarm(true)

		if err := errors.Join(os.WriteFile(w.config.Stamp, nil, 0o600), os.Chtimes(w.config.Stamp, time.Now(), time.Now())); err != nil {
			w.t.Fatal(err)
		}
		time.Sleep(2 * filePeriod)
		w.expectAlarm(false)
	})
}

func TestContinuesAfterTheClockWasAhead(t *testing.T) {
	inWorld(t, func(w *world) {
		if err := os.Rename(filepath.Dir(w.paths()[0]), filepath.Join(w.config.Dir, "2001-01-01T00")); err != nil {
			w.t.Fatal(err)
		}
		w.sell(2)
		w.expectFiles("4-5 1-3")
		w.stop()
		w.sell(1)
		w.compacted = 4
		w.start()
		w.expectFiles("4-5 6-6 1-3")
	})
}

func TestAnotherHistoryIsSavedFromItsStart(t *testing.T) {
	for want, change := range map[string]func(w *world){
		"1-3 3-3": func(w *world) { w.id, w.compacted = cluster.ID{2}, 2 },
		"1-2 1-3": func(w *world) { w.entries = w.entries[:2] },
		"1-3 1-6": func(w *world) {
			w.entries = w.entries[:2]
			w.sellLocked(4, nil)
		},
	} {
		inWorld(t, func(w *world) {
			w.with(func() { change(w) })
			time.Sleep(confirmPause)
			w.expectFiles(want)
			w.expectBackups(2)
		})
	}
}

func TestBacklogIsSplitIntoReadableFiles(t *testing.T) {
	inWorld(t, func(w *world) {
		w.with(func() { w.sellLocked(13, make([]byte, cluster.MaxPlanEntryBytes)) })
		time.Sleep(filePeriod)
		w.expectFiles("1-3 4-4 5-14 15-16")
	})
}

func TestProblemsThatNeedAPerson(t *testing.T) {
	inWorld(t, func(w *world) {
		if err := Follow(w.t.Context(), w.config); err == nil {
			w.t.Error("a second follower has used the directory")
		}
		w.stop()
		w.readErr = &client.Error{Code: dems.ForbiddenRole, Status: 403}
		if err := Follow(w.t.Context(), w.config); !errors.Is(err, w.readErr) {
			w.t.Errorf("%v, want %v", err, w.readErr)
		}
	})
}

func TestDamagedFileIsNotCopiedAgain(t *testing.T) {
	inWorld(t, func(w *world) {
		w.with(func() { clear(w.copied) })
		if err := os.Truncate(w.paths()[0], 60); err != nil {
			w.t.Fatal(err)
		}
		w.sell(2)
		w.expectFiles("4-5")
		if w.stop(); len(w.copied) != 1 || len(w.paths()) != 2 {
			w.t.Errorf("copied %v of %q, want only the new one of two files", w.copied, w.paths())
		}
	})
}

func TestStampInTheFutureCoversNoGap(t *testing.T) {
	inWorld(t, func(w *world) {
		w.stop()
		future := time.Now().AddDate(0, 1, 0)
		if err := errors.Join(os.WriteFile(w.config.Stamp, nil, 0o600), os.Chtimes(w.config.Stamp, future, future)); err != nil {
			w.t.Fatal(err)
		}
		w.sell(10)
		w.compacted = 9
		w.backupErr = errFault
		w.start()
		time.Sleep(5 * time.Minute)
		w.expectAlarm(true)
	})
}
