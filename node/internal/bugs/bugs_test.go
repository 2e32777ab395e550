package bugs

import (
	"bytes"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"dems/internal/program/crash"
)

const incarnation = 1 // of the node that owns the records

// One step of a task may take StepLimit (15 s), plus 200 µs for each record in the state. Time within Task.After
// doesn't count.
func TestWatchTellsHangsFromLongWork(t *testing.T) {
	for name, test := range map[string]struct {
		records int
		work    func(*Task)
		want    error
	}{
		"a hang":        {work: func(*Task) { time.Sleep(time.Minute) }, want: ErrHang},
		"a large state": {records: 1_000_000, work: func(*Task) { time.Sleep(time.Minute) }, want: nil},
		"a slow disk":   {work: func(task *Task) { task.After(func() { time.Sleep(time.Minute) })() }, want: nil},
		"a panic":       {work: func(*Task) { panic("planted") }, want: crash.ErrPanic},
		"many long steps": {work: func(task *Task) {
			for range 6 {
				time.Sleep(10 * time.Second)
				task.Step()
			}
		}, want: nil},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := NewWatch(slog.New(slog.DiscardHandler))
				w.Scale(test.records)
				go w.Run(t.Context())
				do := func(work func(*Task)) error {
					defer synctest.Wait()
					return w.Do("work", func(task *Task) error { work(task); return nil })
				}

				if err := do(test.work); err != test.want {
					t.Errorf("got %v", err)
				}
				// Work that still hangs is not started a second time.
				if err := do(func(*Task) {}); errors.Is(err, ErrHang) != (test.want == ErrHang) {
					t.Errorf("the same work again: %v", err)
				}
				time.Sleep(time.Minute) // until the hanging work has returned
				if err := do(func(*Task) {}); err != nil || w.Failed() != "" {
					t.Errorf("after its end: %v, and %q has failed", err, w.Failed())
				}
			})
		})
	}
}

// A failure is final once the same binary, in the same incarnation, has failed twice in a row at one entry.
func TestRecordCountsOneProgramAtOneEntry(t *testing.T) {
	dir := t.TempDir()

	// A failed command without a vote leaves entry 9 undecided: the other nodes may have refused that command.
	if err := OpenRecord(dir, incarnation).AddEntry(Failure{Index: 9, Command: 1, IsUnvoted: true}); err != nil {
		t.Fatal(err)
	}
	for i, index := range []uint64{7, 9, 9} {
		if err := OpenRecord(dir, incarnation).AddEntry(Failure{Index: index}); err != nil {
			t.Fatal(err)
		}
		if got := OpenRecord(dir, incarnation).Entry(); got.IsFinal() != (i == 2) { // the second 9 in a row
			t.Fatalf("after failure %d: %+v", i, got)
		}
	}

	path := filepath.Join(dir, RecordFile)
	stored, _ := os.ReadFile(path)
	if OpenRecord(dir, incarnation+1).Entry().IsFinal() || UndecidedIn(dir) != 0 {
		t.Error("the next incarnation has the failures")
	}

	fields, _, _ := bytes.Cut(stored, []byte(",\n")) // drops the checksum, which earlier versions did not write
	ofAnotherBinary := append(bytes.ReplaceAll(fields, []byte(program()), []byte("repaired")), '}')
	truncated, wrongChecksum := stored[:20], bytes.ReplaceAll(stored, []byte(":9"), []byte(":8"))
	for _, other := range [][]byte{truncated, wrongChecksum, ofAnotherBinary} {
		if err := os.WriteFile(path, other, 0o600); err != nil || OpenRecord(dir, incarnation).Entry().IsFinal() {
			t.Errorf("stuck by %s, %v", other, err)
		}
	}
	if UndecidedIn(dir) != 9 {
		t.Error("the repaired program forgets what may have been refused")
	}
}

// After a read has hung, the node holds it, which means that it rejects that read for a while.
func TestReadIsHeldLongerTheSecondTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		for _, hold := range []time.Duration{firstHold, laterHold} {
			if err := OpenRecord(dir, incarnation).AddRead("a read"); err != nil {
				t.Fatal(err)
			}
			time.Sleep(hold - time.Second)
			before := OpenRecord(dir, incarnation).HeldReads()
			time.Sleep(time.Second)
			if after := OpenRecord(dir, incarnation).HeldReads(); len(before) != 1 || len(after) != 0 {
				t.Errorf("at %v: %q, then %q", hold, before, after)
			}
		}
	})
}

// Each round is a start of the process that ends during an entry. Like a kill, it leaves no crash report.
func TestKillIsNoFailure(t *testing.T) {
	const applying, lastInLog = 7, 9
	record := OpenRecord(t.TempDir(), incarnation)
	for range 3 {
		crashes, err := WatchCrashes(record, lastInLog)
		if err != nil {
			t.Fatal(err)
		}
		defer crashes.Close()
		crashes.Mark(applying, "putOrder")
	}
	if got := record.Entry(); got.Times != 0 {
		t.Errorf("%+v", got)
	}
}
