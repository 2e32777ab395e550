package logarchive

import (
	"context"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"dems/cluster"
	"dems/internal/stored/backupjob"
	"dems/internal/stored/logfile"
)

// list imitates rclone lsf.
func (w *world) list(ctx context.Context, dir string) (string, error) {
	if err := w.fault(ctx, &w.listErr); err != nil {
		return "", err
	}
	names := make(map[string]bool)
	w.with(func() {
		w.lists++
		for path := range w.destination {
			if rest, isInside := strings.CutPrefix(path, dir); isInside {
				names[strings.SplitAfter(rest, "/")[0]] = true
			}
		}
	})
	return strings.Join(slices.Sorted(maps.Keys(names)), "\n"), nil
}

func (w *world) copyBack(ctx context.Context, from, to string) error {
	if err := w.fault(ctx, &w.downloadErr); err != nil {
		return err
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.downloads++
	if w.destination[from] == nil { // as if it could not be decrypted
		return errFault
	}
	return os.WriteFile(to, w.destination[from], 0o600)
}

// snapshot copies the server's disk. rollBack stops the follower, and puts back that copy, including the node's data.
func (w *world) snapshot() (rollBack func()) {
	w.stop()
	defer w.start()
	entries := slices.Clone(w.entries)
	dirs := []string{w.config.Dir, filepath.Dir(w.config.Stamp)}
	copies := []string{w.t.TempDir(), w.t.TempDir()}
	for i, dir := range dirs {
		w.must(os.CopyFS(copies[i], os.DirFS(dir)))
	}

	return func() {
		w.stop()
		w.entries = slices.Clone(entries)
		for i, dir := range dirs {
			w.must(os.RemoveAll(dir))
			w.must(os.CopyFS(dir, os.DirFS(copies[i])))
		}
	}
}

// copyFromOtherServer adds a file to the destination, with the entries from first to last.
func (w *world) copyFromOtherServer(at time.Time, first, last uint64) {
	r := logfile.Range{Head: logfile.Head{Cluster: w.id, After: first - 1, Last: first - 1, Version: "another server's"}}
	for r.Last < last {
		r.Add(&w.entries[r.Last])
	}
	name, pieces := r.Encode()
	w.destination[logfile.HourOf(at)+"/"+name.String()] = slices.Concat(pieces...)
}

func (w *world) lastCopy() string { return slices.Max(slices.Collect(maps.Keys(w.destination))) }

func (w *world) expectCheckIsDone() {
	w.t.Helper()
	if state, _ := os.ReadFile(filepath.Join(w.config.Dir, checkFile)); !strings.Contains(string(state), `"done":true`) {
		w.t.Errorf("the check has the state %s, want it done", state)
	}
}

func TestCopiesProveNothingWithoutALoss(t *testing.T) {
	for name, happen := range map[string]func(w *world, rollBack func()){
		"one server of three is rolled back": func(w *world, rollBack func()) {
			others := w.entries
			rollBack()
			w.entries = others
		},
		"the other two have compacted their logs since": func(w *world, rollBack func()) {
			others := w.entries
			rollBack()
			w.entries = others
			w.sell(9)
			w.compacted = 12
		},
		"the nodes lag": func(w *world, _ func()) {
			w.stop()
			w.sell(2)
			w.copyFromOtherServer(time.Now(), 6, 7)
			w.mislead(cluster.ID{}, 1)
		},
		"a backup is restored on the old disk": func(w *world, rollBack func()) {
			rollBack()
			w.restore(2, 3)
		},
		"a new server shares the destination": func(w *world, _ func()) {
			w.stop()
			w.config.Dir, w.config.Stamp = w.t.TempDir(), filepath.Join(w.t.TempDir(), "stamp")
			w.restore(2, 0)
			w.sell(1)
		},
		"another cluster's file has a name of this cluster": func(w *world, _ func()) {
			w.stop()
			w.sell(9)
			w.id = cluster.ID{2}
			w.copyFromOtherServer(time.Now(), 6, 14)
			w.destination[strings.Replace(w.lastCopy(), w.id.String(), cluster.ID{1}.String(), 1)] = w.destination[w.lastCopy()]
			w.restore(1, 5)
		},
		"a copy is damaged": func(w *world, _ func()) {
			w.stop()
			w.sell(2)
			w.copyFromOtherServer(time.Now(), 6, 7)
			content := w.destination[w.lastCopy()]
			content[len(content)-33] ^= 1 // in the last entry
		},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, func(w *world) {
				rollBack := w.snapshot()
				w.sellAndCopy(2)
				happen(w, rollBack)
				w.start()
				w.expectProof(backupjob.Saved{})
				w.expectCheckIsDone()
			})
		})
	}
}

func TestCopiesProveTheRollbackOfAWholeDisk(t *testing.T) {
	// Each case starts the follower. The destination has two lost files, which end at the indexes 5 and 7.
	for name, test := range map[string]struct {
		happen func(w *world)
		index  uint64
	}{
		"at once": {index: 7, happen: (*world).start},
		"the cluster has grown": {index: 7, happen: func(w *world) {
			w.sell(20)
			w.start()
		}},
		"each server has a subdirectory": {index: 7, happen: func(w *world) {
			for path, content := range maps.Clone(w.destination) {
				delete(w.destination, path)
				w.destination["server-1/"+path] = content
			}
			w.start()
		}},
		"the last copy is empty": {index: 5, happen: func(w *world) {
			w.destination[w.lastCopy()] = []byte{}
			w.start()
		}},
		"the last copy cannot be downloaded": {index: 5, happen: func(w *world) {
			w.destination[w.lastCopy()] = nil
			w.start()
		}},
		"another server has copied later files": {index: 5, happen: func(w *world) {
			w.sell(20)
			w.copyFromOtherServer(time.Now(), 4, 23)
			w.start()
		}},
		"downloads fail at first": {index: 7, happen: func(w *world) {
			w.downloadErr = errFault
			w.start()
			time.Sleep(time.Second)
			w.with(func() { w.downloadErr = nil })
		}},
		"the commands are added later": {index: 7, happen: func(w *world) {
			w.config.ListCopies = nil
			w.start()
			w.sellAndCopy(20)
			w.stop()
			w.config.ListCopies = w.list
			w.start()
		}},
		"the destination returns after hours, a restart and a compaction": {index: 7, happen: func(w *world) {
			w.listErr = errHang
			w.start()
			w.sellAndCopy(20)
			w.expectFiles("1-3 4-23")
			w.expectAlarm(false)
			w.stop()
			time.Sleep(3 * time.Hour)
			w.listErr = errFault
			w.start()
			w.sellAndCopy(20)
			w.restart()
			time.Sleep(time.Minute)
			w.with(func() { w.compacted, w.listErr = 30, nil })
			time.Sleep(maxCopyPause)
		}},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, func(w *world) {
				rollBack := w.snapshot()
				ends := map[uint64]backupjob.Saved{5: w.sellAndCopy(2), 7: w.sellAndCopy(2)}
				rollBack()
				test.happen(w)
				w.expectProof(ends[test.index])
				w.expectCheckIsDone()

				// Once the operator has accepted the loss, nothing may make the record newer.
				w.restart()
				w.expectProof(ends[test.index])
			})
		})
	}
}

func TestAcceptedLossHidesNoLaterOne(t *testing.T) {
	inWorld(t, func(w *world) {
		for _, sales := range []int{50, 2} {
			rollBack := w.snapshot()
			last := w.sellAndCopy(sales)
			rollBack()
			w.start()
			w.expectProof(last)
		}
	})
}

// The other server's copy is of the current history, and contradicts this server's files of the lost one.
func TestCopyFromAfterALossDoesNotRenewIt(t *testing.T) {
	inWorld(t, func(w *world) {
		w.stop()
		w.listErr = errFault
		w.start()
		last := w.sellAndCopy(2)
		w.rollBackData(3)
		w.expectProof(last)

		w.stop()
		w.sell(20)
		w.copyFromOtherServer(time.Now(), 4, 6)
		w.compacted, w.listErr, w.downloads = 15, nil, 0
		w.start()
		w.expectProof(last)
		if w.stop(); w.downloads != 1 {
			w.t.Errorf("%d downloads, want 1", w.downloads)
		}
	})
}

func TestCheckOfCopiesIsCheap(t *testing.T) {
	const hours, filesPerHour = 48, 50
	inWorld(t, func(w *world) {
		expectCost := func(what string, lists, downloads int) {
			w.t.Helper()
			w.lists, w.downloads = 0, 0
			w.start()
			time.Sleep(10 * time.Minute)
			w.stop()
			if got, want := fmt.Sprint(w.lists, w.downloads), fmt.Sprint(lists, downloads); got != want {
				w.t.Errorf("%s: the numbers of listings and downloads are %s, want %s", what, got, want)
			}
		}

		w.stop()
		expectCost("a single server", 2, 0) // the destination, and its last hour
		for range hours {
			time.Sleep(time.Hour)
			for range filesPerHour {
				w.sell(1)
				w.copyFromOtherServer(time.Now(), uint64(len(w.entries)), uint64(len(w.entries)))
			}
		}
		expectCost("a server that was down for two days", 2+hours, hours+sampleFiles)
		expectCost("its next start", 2, 0)
	})
}
