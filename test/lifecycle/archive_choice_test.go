package lifecycle

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"dems/internal/stored/backupjob"
	"dems/internal/stored/logfile"
	"dems/node/offline"
)

// practiseRestore replaces the cluster with one that is restored from saved, a backup with the given number of
// bookings. It books one more seat, and archives the new cluster in the same directories. It returns the path of its
// first log file.
func (v *vault) practiseRestore(saved []byte, bookings int) (path string) {
	v.saveLog()
	v.booked = bookings
	v.scenario = v.restore(saved, 1)
	v.after = 0 // the new cluster's log is archived from its start
	path = v.saveLog()
	v.saveBackup()
	return path
}

// Each restore starts a new line of log entries in the archive, which demsd recover calls a history. After two restores
// there are three, and a recovery has to choose the last one without being told.
func TestRecoveryChoosesTheHistoryThatReplacedTheOthers(t *testing.T) {
	for name, test := range map[string]struct {
		before, undone int  // sales before and after the backup that is restored
		isPruned       bool // the first log file after each restore has since been deleted
	}{
		"after sales, long ago":           {before: 2, undone: 1, isPruned: true},
		"before the first sale, long ago": {isPruned: true},
		"undoing the first sale":          {undone: 1},
	} {
		t.Run(name, func(t *testing.T) {
			runWithNodes(t, 1, keepingTheLog, func(s *scenario) {
				v := newVault(s)
				v.saveBackup()
				for range test.before {
					v.bookAndSaveLog()
				}
				saved, beforeRestore := v.takeBackup(), time.Now()
				for range test.undone {
					v.bookAndSaveLog()
				}
				first := v.practiseRestore(saved, test.before)
				second := v.practiseRestore(v.takeBackup(), v.booked)
				v.bookAndSaveLog()
				if test.isPruned {
					s.must(os.Remove(first))
					s.must(os.Remove(second))
				}

				v.expectBookings(everything, test.before+3) // one booking after each restore, and the last one
				if _, _, err := v.recoverBefore(cutAt(beforeRestore), io.Discard); strings.Count(fmt.Sprint(err), "--history") != 3 {
					s.t.Errorf("a moment before the restores: %v, want a list of three histories", err)
				}
			})
		})
	}
}

// An operator practises a restore, and the practice cluster writes to the archive of the live one. Both continue after
// the backup, so a recovery can't choose between them, and has to list both.
func TestRecoveryListsARehearsal(t *testing.T) {
	runWithNodes(t, 1, keepingTheLog, func(s *scenario) {
		live := newVault(s)
		live.saveBackup()
		live.bookAndSaveLog()
		rehearsal := *live
		rehearsal.practiseRestore(live.takeBackup(), 1)

		s.StartNode("n1") // the restore has stopped the live cluster
		s.awaitHealth()
		live.bookAndSaveLog()
		live.bookAndSaveLog()
		rehearsal.saveBackup() // the rehearsal even outlives the live cluster

		// Both have the first ticket. The live cluster has sold two more, and the practice cluster one.
		names := live.histories(2)
		_, _, err := live.recoverBefore(everything, io.Discard)
		if want := names[0] + "  3 tickets.*" + names[1] + "\n.*  2 tickets"; !regexp.MustCompile(want).MatchString(err.Error()) {
			s.t.Errorf("%v, want %q", err, want)
		}
	})
}

var wrongClocks = map[string]time.Duration{"ahead": 30 * 24 * time.Hour, "behind": -30 * 24 * time.Hour}

// shiftLog rewrites the file at path as if the clock had been wrong by skew. That changes the entries' hashes, so
// call it for consecutive files in order.
func (v *vault) shiftLog(path string, skew time.Duration) {
	file, err := logfile.Read(path)
	v.must(err)
	shifted := logfile.Range{Head: file.Head}
	shifted.Previous = v.lastShifted
	for entry := range file.Entries() {
		entry.AppendedAt = entry.AppendedAt.Add(skew)
		shifted.Add(&entry)
		v.lastShifted = entry.Hash()
	}
	v.must(os.Remove(path))
	v.write(&shifted)
}

// If the clock was wrong for a while, the log passes the same time twice. A recovery up to that time has to fail, and
// offer both positions as values for --before.
func TestAmbiguousTimeIsRejected(t *testing.T) {
	for name, test := range map[string]struct {
		clock      string
		afterSales int   // recover up to the time after this many of the five sales
		candidates []int // the number of bookings at each position that is offered
	}{
		// The third sale has the wrong time. If it seems later, the recovery could also stop before it, at 2 bookings.
		// If it seems earlier, the recovery could also include it, at 3.
		"ahead":                {clock: "ahead", afterSales: 4, candidates: []int{2, 4}},
		"ahead, after the log": {clock: "ahead", afterSales: 5, candidates: []int{2, 5}},
		"behind":               {clock: "behind", afterSales: 1, candidates: []int{1, 3}},
	} {
		t.Run(name, func(t *testing.T) {
			runWithNodes(t, 1, keepingTheLog, func(s *scenario) {
				v := newVault(s)
				v.saveBackup()
				var moments []time.Time
				for _, skew := range []time.Duration{0, 0, wrongClocks[test.clock], 0, 0} {
					v.shiftLog(v.bookAndSaveLog(), skew)
					moments = append(moments, time.Now().Add(-time.Millisecond)) // just before the next sale
				}

				_, _, err := v.recoverBefore(cutAt(moments[test.afterSales-1]), io.Discard)
				flags := regexp.MustCompile(`--before (\d+)`).FindAllStringSubmatch(fmt.Sprint(err), -1)
				if len(flags) != len(test.candidates) {
					s.t.Fatalf("%v, want %d candidates", err, len(test.candidates))
				}
				for i, flag := range flags {
					index, _ := strconv.ParseUint(flag[1], 10, 64)
					v.expectBookings(offline.Cut{Index: index}, test.candidates[i])
				}
			})
		})
	}
}

func TestRepeatedHourIsRejected(t *testing.T) {
	runWithNodes(t, 1, keepingTheLog, func(s *scenario) {
		v := newVault(s)
		v.saveBackup()
		v.bookAndSaveLog()
		// Toronto, the default time zone, set its clocks back that night, so 01:30 occurred twice.
		endOfSummerTime := func(zone *time.Location) time.Time { return time.Date(2000, 10, 29, 1, 30, 0, 0, zone) }
		_, _, err := v.recoverBefore(offline.Cut{Time: endOfSummerTime}, io.Discard)
		if got := regexp.MustCompile(`-0\d:00`).FindAllString(fmt.Sprint(err), -1); !slices.Equal(got, []string{"-04:00", "-05:00"}) {
			s.t.Errorf("%v, want both of Toronto's offsets", err)
		}
	})
}

func TestMisdatedBackupIsNoOtherHistory(t *testing.T) {
	for name, skew := range wrongClocks {
		t.Run(name, func(t *testing.T) {
			runWithNodes(t, 1, keepingTheLog, func(s *scenario) {
				v := newVault(s)
				saveMisdated := func() {
					path := v.saveBackup()
					name := backupjob.FileName(time.Now().Add(skew), v.core.Status(s.t.Context()).ID)
					s.must(os.Rename(path, filepath.Join(v.request.Backups, name)))
				}
				saveMisdated()
				v.bookAndSaveLog()
				v.expectBookings(everything, 1)

				s.book(s.core) // only the next backup has this booking, and the archived log doesn't
				saveMisdated()
				v.expectBookings(everything, 2)
			})
		})
	}
}

func TestGapAfterAClockThatWasAheadIsNoOtherHistory(t *testing.T) {
	runWithNodes(t, 1, keepingTheLog, func(s *scenario) {
		v := newVault(s)
		v.shiftLog(v.bookAndSaveLog(), wrongClocks["ahead"])
		s.must(os.Remove(v.bookAndSaveLog())) // the gap; the next backup still has this booking
		v.saveBackup()
		v.bookAndSaveLog()
		v.expectBookings(everything, 3)
	})
}
