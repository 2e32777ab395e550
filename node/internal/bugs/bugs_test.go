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

func TestWatchTellsHangsFromLongWork(t *testing.T) {
	for name, test := range map[string]struct {
		records int
		work    func(*Task)
		want    error
	}{
		"a hang":        {0, func(*Task) { time.Sleep(time.Minute) }, ErrHang},
		"a large state": {1_000_000, func(*Task) { time.Sleep(time.Minute) }, nil},
		"a slow disk":   {0, func(task *Task) { task.After(func() { time.Sleep(time.Minute) })() }, nil},
		"a panic":       {0, func(*Task) { panic("planted") }, crash.ErrPanic},
		"many long steps": {0, func(task *Task) {
			for range 6 {
				time.Sleep(10 * time.Second)
				task.Step()
			}
		}, nil},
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
				if err := do(func(*Task) {}); errors.Is(err, ErrHang) != (test.want == ErrHang) {
					t.Errorf("the same work again: %v", err)
				}
				time.Sleep(time.Minute)
				if err := do(func(*Task) {}); err != nil || w.Failed() != "" {
					t.Errorf("after its end: %v, and %q has failed", err, w.Failed())
				}
			})
		})
	}
}

func TestRecordCountsOneProgramAtOneEntry(t *testing.T) {
	dir := t.TempDir()
	if err := OpenRecord(dir, 1).AddEntry(Failure{Index: 9, Command: 1, IsUnvoted: true}); err != nil {
		t.Fatal(err)
	}
	for i, index := range []uint64{7, 9, 9} {
		if err := OpenRecord(dir, 1).AddEntry(Failure{Index: index}); err != nil {
			t.Fatal(err)
		}
		if got := OpenRecord(dir, 1).Entry(); got.IsFinal() != (i == 2) {
			t.Fatalf("after failure %d: %+v", i, got)
		}
	}

	path := filepath.Join(dir, RecordFile)
	stored, _ := os.ReadFile(path)
	if OpenRecord(dir, 2).Entry().IsFinal() || UndecidedIn(dir) != 0 {
		t.Error("the next incarnation has the failures")
	}

	members, _, _ := bytes.Cut(stored, []byte(",\n")) // drops the checksum, which earlier versions did not write
	ofAnother := append(bytes.ReplaceAll(members, []byte(program()), []byte("repaired")), '}')
	for _, other := range [][]byte{stored[:20], bytes.ReplaceAll(stored, []byte(":9"), []byte(":8")), ofAnother} {
		if err := os.WriteFile(path, other, 0o600); err != nil || OpenRecord(dir, 1).Entry().IsFinal() {
			t.Errorf("stuck by %s, %v", other, err)
		}
	}
	if UndecidedIn(dir) != 9 {
		t.Error("the repaired program forgets what may have been refused")
	}
}

func TestReadIsHeldLongerTheSecondTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		for _, hold := range []time.Duration{firstHold, laterHold} {
			if err := OpenRecord(dir, 1).AddRead("a read"); err != nil {
				t.Fatal(err)
			}
			time.Sleep(hold - time.Second)
			before := OpenRecord(dir, 1).HeldReads()
			time.Sleep(time.Second)
			if after := OpenRecord(dir, 1).HeldReads(); len(before) != 1 || len(after) != 0 {
				t.Errorf("at %v: %q, then %q", hold, before, after)
			}
		}
	})
}

func TestKillIsNoFailure(t *testing.T) {
	record := OpenRecord(t.TempDir(), 1)
	for range 3 {
		crashes, err := WatchCrashes(record, 9)
		if err != nil {
			t.Fatal(err)
		}
		defer crashes.Close()
		crashes.Mark(7, "putOrder")
	}
	if got := record.Entry(); got.Times != 0 {
		t.Errorf("%+v", got)
	}
}
