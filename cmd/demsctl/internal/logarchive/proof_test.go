package logarchive

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"dems/cluster"
	"dems/internal/stored/backupjob"
)

// proofTime is how soon a proof must be on record.
const proofTime = 5 * time.Second

// sellAndCopy adds a file with count entries to the archive and to the destination, and describes its last entry.
func (w *world) sellAndCopy(count int) (last backupjob.Saved) {
	w.sell(count)
	w.with(func() { last = identify(w.id, w.entries[len(w.entries)-1]) })
	time.Sleep(2 * filePeriod)
	return last
}

// expectProof waits for proofTime, and compares the record of a rollback with want, which is zero for none.
func (w *world) expectProof(want backupjob.Saved) {
	w.t.Helper()
	time.Sleep(proofTime)
	if got, _ := backupjob.Rollback(w.config.Stamp); !isSame(got, want) {
		w.with(func() { w.t.Errorf("the record of a rollback is %+v, want %+v; the log:\n%s", got, want, &w.log) })
	}
}

func isSame(a, b backupjob.Saved) bool {
	return a.Equal(b) && a.At.Equal(b.At)
}

func (w *world) must(err error) {
	w.t.Helper()
	if err != nil {
		w.t.Fatal(err)
	}
}

// restore replaces the cluster with one that has the ID id, and the first count entries.
func (w *world) restore(id byte, count int) {
	w.with(func() {
		w.id = cluster.ID{id}
		w.entries = w.entries[:count]
	})
}

func (w *world) rollBackData(count int) { w.with(func() { w.entries = w.entries[:count] }) }

// mislead makes the front end report the cluster stale, unless that is zero, and hide lag entries.
func (w *world) mislead(stale cluster.ID, lag uint64) {
	w.with(func() {
		w.stale = stale
		w.lag = lag
		w.misleadsUntil = time.Now().Add(1500 * time.Millisecond) // a poll of the nodes, and its timeout
	})
}

func TestNoProofWithoutALoss(t *testing.T) {
	for name, happen := range map[string]func(w *world){
		"the nodes lag": func(w *world) { w.mislead(cluster.ID{}, 2) },
		"a restore":     func(w *world) { w.restore(2, 2) },
		"a front end has not noticed a restore": func(w *world) {
			w.mislead(w.id, 0)
			w.restore(2, 2)
		},
		"a second front end has not noticed a restore": func(w *world) {
			w.restore(2, 2)
			time.Sleep(proofTime)
			w.mislead(cluster.ID{1}, 0)
		},
		"the same backup is restored twice": func(w *world) {
			w.restore(2, 2)
			w.sellAndCopy(5)
			w.restore(3, 2)
		},
		"a gap": func(w *world) {
			w.with(func() {
				w.sellLocked(10, nil)
				w.compacted = 9
			})
		},
		"entries are lost that were never saved": func(w *world) {
			w.with(func() {
				w.sellLocked(10, nil)
				w.compacted = 9
			})
			time.Sleep(proofTime)
			w.rollBackData(11)
			time.Sleep(proofTime)
			w.sell(1)
			w.expectFiles("1-3 10-11 12-12")
		},
		"the clock is set back": func(w *world) {
			w.with(func() { w.clockError = -24 * time.Hour })
			w.sellAndCopy(2)
		},
		"the newest file is damaged": func(w *world) {
			w.sellAndCopy(2)
			w.must(os.Truncate(w.paths()[1], 60))
		},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, func(w *world) {
				happen(w)
				w.expectProof(backupjob.Saved{})
				w.restart()
				w.expectProof(backupjob.Saved{})

				if last := w.sellAndCopy(1); !isSame(backupjob.LastSaved(w.config.Stamp), last) {
					w.t.Errorf("the newest entry is %+v, want %+v", backupjob.LastSaved(w.config.Stamp), last)
				}
			})
		})
	}
}

func TestReturnOfTheClusterBeforeARestoreOnlyRaisesTheAlarm(t *testing.T) {
	inWorld(t, func(w *world) {
		before := slices.Clone(w.entries)
		w.restore(2, 2)
		missing := w.sellAndCopy(5)
		w.with(func() { w.id, w.entries = cluster.ID{1}, before })
		w.expectProof(backupjob.Saved{Cluster: cluster.ID{1}, At: missing.At}) // a record without an index is no proof
	})
}

func TestLossOfASavedEntryIsRecordedUntilARestore(t *testing.T) {
	for name, happen := range map[string]func(w *world){
		"the log is shorter": func(w *world) { w.rollBackData(2) },
		"the log has other entries": func(w *world) {
			w.with(func() {
				w.entries = w.entries[:2]
				w.sellLocked(9, nil)
			})
		},
		"the log grows between the two reads": func(w *world) {
			w.rollBackData(2)
			time.Sleep(time.Second)
			w.sell(9)
		},
		"the archive was rolled back too, but not the stamp": func(w *world) {
			w.stop()
			w.must(os.Remove(w.paths()[1]))
			clear(w.destination)
			w.rollBackData(3)
			w.start()
		},
		"the data is from before a restore": func(w *world) {
			w.restore(2, 5)
			time.Sleep(proofTime)
			w.restore(1, 3)
		},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, func(w *world) {
				last := w.sellAndCopy(2)
				happen(w)
				w.expectProof(last)
				w.restart()
				w.expectProof(last)

				w.restore(9, 2)
				w.expectProof(backupjob.Saved{})
			})
		})
	}
}

func TestOutdatedFrontEndClearsNoProof(t *testing.T) {
	inWorld(t, func(w *world) {
		w.restore(2, 3)
		last := w.sellAndCopy(2)
		w.rollBackData(3)
		w.expectProof(last)

		w.mislead(cluster.ID{1}, 0)
		w.expectProof(last)
	})
}

func TestNewestEntryStaysUntilItsLossIsRecorded(t *testing.T) {
	inWorld(t, func(w *world) {
		last := w.sellAndCopy(2)
		obstacle := w.config.Stamp + ".rolled-back.tmp"
		w.must(os.MkdirAll(filepath.Join(obstacle, "not empty"), 0o700))
		w.rollBackData(2)
		time.Sleep(proofTime)
		w.expectFiles("1-2 1-3 4-5")
		if got := backupjob.LastSaved(w.config.Stamp); !isSame(got, last) {
			w.t.Errorf("the newest entry is %+v, want %+v", got, last)
		}

		w.must(os.RemoveAll(obstacle))
		w.expectProof(last)
	})
}

func TestLossFromAClockThatWasAheadCanBeAccepted(t *testing.T) {
	inWorld(t, func(w *world) {
		w.with(func() { w.clockError = 365 * 24 * time.Hour })
		last := w.sellAndCopy(2)
		w.rollBackData(3)
		time.Sleep(proofTime)

		first, _ := backupjob.Rollback(w.config.Stamp)
		if first.Hash != last.Hash || first.At.After(time.Now()) {
			w.t.Errorf("the record is %+v, want entry %d and no time in the future", first, last.Index)
		}
		w.must(RecordLoss(w.config.Stamp, last))
		w.expectProof(first)
	})
}

func TestBackupIsLostEvenIfTheLogPassesItBetweenTheReads(t *testing.T) {
	inWorld(t, func(w *world) {
		time.AfterFunc(confirmPause/2, func() { w.sell(9) })
		if isLost, err := IsLost(w.t.Context(), w, backupjob.Saved{Cluster: w.id, Index: 5}); !isLost {
			w.t.Errorf("the backup is not lost: %v", err)
		}
	})
}
