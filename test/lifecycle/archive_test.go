package lifecycle

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"dems"
	"dems/backup"
	"dems/cluster"
	"dems/internal/stored/backupjob"
	"dems/internal/stored/logfile"
	"dems/node"
	"dems/node/offline"
	"dems/test/internal/story"
)

// vault stands in for the continuous backup of a cluster: a directory of backups, and one of archived Raft log entries.
type vault struct {
	*scenario
	request offline.Request
	after   uint64 // the index of the last archived entry; 0 makes saveLog start from the beginning

	lastShifted cluster.Digest // the hash of the last entry that shiftLog wrote
}

func newVault(s *scenario) *vault {
	return &vault{scenario: s, request: offline.Request{Backups: s.t.TempDir(), Log: s.t.TempDir()}}
}

func (v *vault) saveBackup() (path string) {
	time.Sleep(time.Second) // the file is named after the current second
	return v.keepBackup(v.takeBackup(), v.core.Status(v.t.Context()).ID)
}

// keepBackup stores saved, a backup of the cluster id.
func (v *vault) keepBackup(saved []byte, id cluster.ID) (path string) {
	path = filepath.Join(v.request.Backups, backupjob.FileName(time.Now(), id))
	v.must(os.WriteFile(path, saved, 0o600))
	return path
}

// saveLog saves all new entries in one file.
func (v *vault) saveLog() (path string) {
	v.t.Helper()
	time.Sleep(time.Second) // all nodes apply the last entry
	var file logfile.Range
	for {
		next, err := v.core.ReadLog(v.t.Context(), v.after)
		if err != nil || v.after != 0 && next.After != v.after {
			v.t.Fatalf("after %d: %+v, %v", v.after, next, err)
		}
		if next.IsEmpty() {
			return v.write(&file)
		}
		file.Extend(&next.Range)
		v.after = next.Last
	}
}

func (v *vault) write(file *logfile.Range) (path string) {
	name, pieces := file.Encode()
	path = filepath.Join(v.request.Log, name.String())
	v.must(os.WriteFile(path, slices.Concat(pieces...), 0o600))
	return path
}

// changeDigest replaces a log file with one that has a valid checksum, but a wrong state digest.
func (v *vault) changeDigest(path string) error {
	file, err := logfile.Read(path)
	v.must(err)
	file.State[0]++
	v.write(file)
	return os.Remove(path)
}

// bookAndSaveLog books a seat, and saves the log.
func (v *vault) bookAndSaveLog() (path string) {
	v.book(v.core)
	return v.saveLog()
}

// recoverBefore recovers from the archive as demsd recover does, without the entries from cut on, and writes a backup to to.
func (v *vault) recoverBefore(cut offline.Cut, to io.Writer) (offline.Recovered, offline.Details, error) {
	request := v.request
	request.Before = cut
	return offline.RecoverFrom(v.t.Context(), request, to)
}

func (v *vault) expectBookings(cut offline.Cut, want int) offline.Details {
	v.t.Helper()
	got, details, err := v.recoverBefore(cut, io.Discard)
	if err != nil || got.Bookings != want {
		v.t.Fatalf("%d bookings, %+v, %v, want %d", got.Bookings, details, err, want)
	}
	return details
}

// expectRecoveryOfCurrentState checks that the recovered backup has the state and the whole history of a new backup.
func (v *vault) expectRecoveryOfCurrentState() backup.Contents {
	v.t.Helper()
	want := v.inspect(v.takeBackup())
	v.saveLog()
	var recovered bytes.Buffer
	_, _, err := v.recoverBefore(offline.Cut{Index: want.Head.ID.Index + 1}, &recovered)
	v.must(err)

	got := v.inspect(recovered.Bytes())
	if got.Head.ID != want.Head.ID || !got.Coverage.IsWhole() {
		v.t.Fatalf("%v with %+v, want %v", got.Head.ID, got.Coverage, want.Head.ID)
	}
	return got
}

// histories returns the choices for --history that a recovery offers when the archive has several diverging logs.
func (v *vault) histories(want int) (names []string) {
	v.t.Helper()
	_, _, err := v.recoverBefore(everything, io.Discard)
	for _, match := range regexp.MustCompile(`--history (\S+)`).FindAllStringSubmatch(fmt.Sprint(err), -1) {
		names = append(names, match[1])
	}
	if len(names) != want {
		v.t.Fatalf("%v, want %d histories", err, want)
	}
	return names
}

// everything is the cut that leaves out no entry.
var everything offline.Cut

func cutAt(moment time.Time) offline.Cut {
	return offline.Cut{Time: func(*time.Location) time.Time { return moment }}
}

// keepingTheLog stops nodes from discarding log entries after a Raft snapshot.
func keepingTheLog(config *node.Config) { config.TrailingLogs = 1 << 20 }

func TestArchiveFollowsTheLifeOfACluster(t *testing.T) {
	configure := func(config *node.Config) {
		clockAhead(config)
		keepingTheLog(config)
	}
	story.Run(t, func(t *testing.T) {
		s, old := newOld(t, 1, cluster.Level1, configure)
		v := newVault(s)
		v.keepBackup(old.Backup(), cluster.ID{})
		old.Change(raiseTo(cluster.Level2))
		s.bookOld(old)
		old.Do(dems.Command{Op: dems.AddEvent, By: manager, Event: event, Capacity: 10_000, Time: day(1)}) // seals a segment
		v.keepBackup(old.Backup(), old.Machine.Topology().Cluster)
		s.bookOld(old)
		old.Write()

		s.open() // the recovery has to replay this raise onto the backup of level 2
		s.add("n2")
		s.sealSegments(3)
		got := v.expectRecoveryOfCurrentState()
		if got.Level != cluster.Floor || got.Coverage.Segments < 3 || len(backup.Level1Logs(&got.History)) == 0 {
			s.t.Errorf("level %d, with %+v", got.Level, got.History)
		}

		s.change(cluster.Change{Kind: cluster.TrimHistory, Before: day(1).Add(time.Hour)})
		if trimmed := v.expectRecoveryOfCurrentState(); trimmed.Coverage.Segments >= got.Coverage.Segments {
			s.t.Errorf("nothing was trimmed: %+v", trimmed.Coverage)
		}
	})
}

// The nodes have agreed to skip a command that triggers a bug. A replay of the archive has to skip it too.
func TestArchiveKeepsARefusal(t *testing.T) {
	story.Run(t, func(t *testing.T) {
		c := startLastSeat(t, 3)
		v := newVault(&scenario{Cluster: c.Cluster, t: t, core: c.core})
		v.saveBackup()
		c.plantBug(everyTime, c.IDs()...)
		c.expectSoldToY()
		v.expectRecoveryOfCurrentState()
	})
}

func TestArchiveOutvotesALiar(t *testing.T) {
	runWithNodes(t, 3, keepingTheLog, func(s *scenario) {
		v := newVault(s)
		v.saveBackup()
		s.book(s.core)
		s.Inject("n2", cluster.WrongResults)
		for range s.IDs() { // any of the nodes may be the one that supplies the entries
			got, err := s.core.ReadLog(s.t.Context(), 0)
			if err != nil || got.Agreeing != 2 {
				s.t.Fatalf("%+v, %v, want 2 votes", got, err)
			}
			v.write(&got.Range)
		}
		v.expectBookings(everything, 1)
	})
}

// If the archive falls behind, the nodes still discard their old entries. ReadLog then skips to the end of the log.
func TestNodesKeepNoLogForTheArchive(t *testing.T) {
	runWithNodes(t, 3, nil, func(s *scenario) {
		v := newVault(s)
		v.saveLog()
		s.bookUntilSnapshot()
		applied := s.Status("n1").Applied
		got, err := s.core.ReadLog(s.t.Context(), v.after)
		if err != nil || !got.IsEmpty() || got.After != applied || s.Status("n1").Applied != applied {
			s.t.Errorf("%+v, %v, want nothing after %d", got, err, applied)
		}
	})
}

// partialFileBytes is an arbitrary length that is less than that of any of these log files.
const partialFileBytes = 70

// The second of three log files is bad, and each has one booking. A case's name is also the text that the error must have.
func TestArchiveWithABadFile(t *testing.T) {
	for name, damage := range map[string]func(v *vault, path string) error{
		"missing":    func(_ *vault, path string) error { return os.Remove(path) },
		"checksum":   func(_ *vault, path string) error { return flipBit(path) },
		"incomplete": func(_ *vault, path string) error { return os.Truncate(path, partialFileBytes) },
		"too large":  func(_ *vault, path string) error { return os.Truncate(path, 1<<32) },
		"digest":     (*vault).changeDigest,
	} {
		t.Run(name, func(t *testing.T) {
			runWithNodes(t, 1, keepingTheLog, func(s *scenario) {
				v := newVault(s)
				v.saveBackup()
				time.Sleep(time.Second)
				v.bookAndSaveLog()
				s.must(damage(v, v.bookAndSaveLog()))
				v.bookAndSaveLog()

				// The recovery fails, and offers a cut that keeps the first booking and leaves out the other two.
				_, _, err := v.recoverBefore(everything, io.Discard)
				obstacle, found := errors.AsType[*offline.Obstacle](err)
				cause := strings.ReplaceAll(fmt.Sprint(err), v.request.Log, "") // the directory's path has the name of the case
				if !found || !strings.Contains(cause, name) || !strings.Contains(cause, logfile.Extension) || len(obstacle.LeftOut) != 2 {
					s.t.Fatalf("%v, %#v", err, obstacle)
				}
				v.expectBookings(offline.Cut{Index: obstacle.Before}, 1)

				// A later backup bridges the bad file. That leaves two recoverable periods (spans): before the file,
				// and from that backup on. The first begins before any booking.
				later := v.saveBackup()
				v.bookAndSaveLog()
				v.request.FindSpans = true
				got := v.expectBookings(everything, 4)
				if got.Base != later || len(got.Findings) == 0 || len(got.Spans) != 2 || got.Spans[0].Last != obstacle.Before-1 {
					s.t.Fatalf("%+v, want two spans, and a replay from %s", got, later)
				}
				v.expectBookings(cutAt(got.Spans[0].From.Add(time.Millisecond)), 0)
			})
		})
	}
}

// The first booking's log file is missing, but a backup has that booking. Only the second booking has to be left out.
func TestArchiveAdvisesTheLatestCutThatWorks(t *testing.T) {
	runWithNodes(t, 1, keepingTheLog, func(s *scenario) {
		v := newVault(s)
		v.saveBackup()
		s.must(os.Remove(v.bookAndSaveLog()))
		v.saveBackup()
		s.must(v.changeDigest(v.bookAndSaveLog()))

		_, _, err := v.recoverBefore(everything, io.Discard)
		obstacle, found := errors.AsType[*offline.Obstacle](err)
		if !found {
			s.t.Fatal(err)
		}
		v.expectBookings(offline.Cut{Index: obstacle.Before}, 1)
	})
}

func TestArchiveThatEndsTooEarly(t *testing.T) {
	runWithNodes(t, 1, keepingTheLog, func(s *scenario) {
		v := newVault(s)
		expectAdvice := func(cut offline.Cut, bookings int) {
			_, _, err := v.recoverBefore(cut, io.Discard)
			obstacle, found := errors.AsType[*offline.Obstacle](err)
			if !found {
				s.t.Fatalf("%+v: %v, want an obstacle", cut, err)
			}
			v.expectBookings(offline.Cut{Index: obstacle.Before}, bookings)
		}

		v.saveBackup()
		expectAdvice(everything, 0) // there is no log file yet
		v.bookAndSaveLog()
		expectAdvice(offline.Cut{Index: v.after + 2}, 1) // needs one entry more than the archive has
		if got := v.expectBookings(cutAt(day(1)), 1); len(got.Findings) != 1 {
			s.t.Errorf("%q, want a warning about the time", got.Findings)
		}
	})
}

func TestArchiveWithABadEnd(t *testing.T) {
	runWithNodes(t, 1, keepingTheLog, func(s *scenario) {
		v := newVault(s)
		older := filepath.Join(v.request.Backups, "tonight") // a backup is found under any name
		s.must(os.Rename(v.saveBackup(), older))
		v.bookAndSaveLog()
		s.must(flipBit(v.saveBackup()))
		v.bookAndSaveLog()
		last := v.bookAndSaveLog()

		// A damaged last file is an error.
		s.must(flipBit(last))
		if _, _, err := v.recoverBefore(everything, io.Discard); !strings.Contains(fmt.Sprint(err), last) {
			s.t.Errorf("%v, want an error about %s", err, last)
		}
		// An incomplete one may be an interrupted copy, so it is skipped, with the third booking. So is the damaged
		// backup.
		s.must(os.Truncate(last, partialFileBytes))
		if got := v.expectBookings(everything, 2); got.Base != older || len(got.Findings) != 2 {
			s.t.Errorf("%+v, want a replay from %s, and findings about two files", got, older)
		}

		s.book(s.core)
		v.saveBackup() // has all four bookings
		v.expectBookings(everything, 4)
	})
}

func TestArchiveOfARestoredCluster(t *testing.T) {
	runWithNodes(t, 3, keepingTheLog, func(s *scenario) {
		v := newVault(s)
		saved, err := os.ReadFile(v.saveBackup())
		s.must(err)
		v.bookAndSaveLog()
		v.bookAndSaveLog()
		v.after = 0 // a second server saves the same entries in other files
		v.bookAndSaveLog()
		v.expectBookings(everything, 3)

		// The restored cluster starts without bookings, and restore adds one. A recovery prefers it to the old cluster.
		superseded := s.core.Status(s.t.Context()).ID.String()
		s.booked = 0
		v.scenario, v.after = s.restore(saved, 3), 0
		v.saveLog()
		v.expectBookings(everything, 1)

		// A prefix of the old cluster's ID, in either case, still selects that one.
		v.request.History = strings.ToUpper(superseded[:8])
		successor := v.core.Status(s.t.Context()).ID.String()
		if got := v.expectBookings(everything, 3); !strings.Contains(fmt.Sprint(got.Findings), successor) {
			s.t.Errorf("%q, want a warning about %s", got.Findings, successor)
		}
	})
}

func TestArchiveOfARolledBackServer(t *testing.T) {
	runWithNodes(t, 1, keepingTheLog, func(s *scenario) {
		v := newVault(s)
		v.saveBackup()
		v.bookAndSaveLog()
		disk := s.Copy("earlier")
		for range 8 {
			v.saveBackup()
			v.bookAndSaveLog()
		}
		s.book(s.core)
		v.saveBackup()

		// Roll the disk back to when it had one booking.
		s.StopCore("fe1")
		s.StopNode("n1")
		s.must(errors.Join(os.RemoveAll(s.Dir("n1")), os.Rename(disk.Dir("n1"), s.Dir("n1"))))
		s.StartNode("n1")
		s.core, s.booked, v.after = s.RestartCore("fe1"), 1, 0
		s.awaitHealth()
		v.bookAndSaveLog()
		// Neither this backup nor the last one before the rollback is in a log, so nothing shows where they belong.
		s.book(s.core)
		v.saveBackup()

		// Before the rollback, the log ends with 1+8 bookings and the last backup has 10. After it, they have 2 and 3.
		var bookings []int
		for _, v.request.History = range v.histories(4) {
			got, _, err := v.recoverBefore(everything, io.Discard)
			s.must(err)
			bookings = append(bookings, got.Bookings)
		}
		if slices.Sort(bookings); !slices.Equal(bookings, []int{2, 3, 9, 10}) {
			s.t.Errorf("the histories have %v bookings, want 2, 3, 9 and 10", bookings)
		}
	})
}

func TestRecoveryChoosesTheHistoryThatAcceptedTheLoss(t *testing.T) {
	runWithNodes(t, 1, keepingTheLog, func(s *scenario) {
		v := newVault(s)
		v.saveBackup()
		v.bookAndSaveLog()
		disk := s.Copy("earlier")
		for range 8 {
			v.bookAndSaveLog()
		}
		time.Sleep(time.Second)
		beforeRollback := time.Now()

		s.StopCore("fe1")
		s.StopNode("n1")
		s.must(errors.Join(os.RemoveAll(s.Dir("n1")), os.Rename(disk.Dir("n1"), s.Dir("n1"))))
		s.StartNode("n1")
		s.core, s.booked, v.after = s.RestartCore("fe1"), 1, 0
		s.awaitHealth()
		v.bookAndSaveLog()
		v.histories(2)

		time.Sleep(time.Second)
		s.change(cluster.Change{Kind: cluster.AcceptLoss})
		v.bookAndSaveLog()
		v.expectBookings(everything, 3)
		if _, _, err := v.recoverBefore(cutAt(beforeRollback), io.Discard); err == nil {
			t.Error("a moment at which the other history was selling was recovered without a choice")
		}
	})
}

func TestRecoverBeforeATime(t *testing.T) {
	runWithNodes(t, 1, keepingTheLog, func(s *scenario) {
		v := newVault(s)
		v.saveBackup()
		v.bookAndSaveLog()
		time.Sleep(time.Minute)
		v.bookAndSaveLog()
		v.saveBackup()
		v.bookAndSaveLog()

		// Virtual time begins at 19:00 in Toronto, so 19:01 lies between the first two bookings.
		local := offline.Cut{Time: func(zone *time.Location) time.Time { return time.Date(1999, 12, 31, 19, 1, 0, 0, zone) }}
		// bothSources runs check for a recovery from the data directory, and for one from the archive.
		bothSources := func(check func()) {
			s.StopNode("n1")
			for _, v.request.DataDir = range []string{s.Dir("n1"), ""} {
				check()
			}
			s.StartNode("n1")
			s.awaitHealth()
		}
		bothSources(func() {
			if got := v.expectBookings(local, 1); got.Moment.Location().String() != dems.DefaultZone {
				s.t.Errorf("the moment is %v", got.Moment)
			}
			v.expectBookings(cutAt(day(1)), 3)
		})

		s.change(cluster.Change{Kind: cluster.PutZone, City: dems.NamedCity{City: event.ID.City}, Zone: "Europe/Paris"})
		// A node keeps two Raft snapshots. Both are to be from after the change.
		s.bookUntilSnapshot()
		s.bookUntilSnapshot()
		v.saveLog()
		bothSources(func() {
			// The cities now have different time zones, so a local time is ambiguous.
			if _, _, err := v.recoverBefore(local, io.Discard); !errors.Is(err, offline.ErrNoZone) {
				s.t.Errorf("with two zones: %v", err)
			}
			if got, _, err := v.recoverBefore(cutAt(day(-1)), io.Discard); err == nil {
				s.t.Errorf("before the cluster existed: %+v", got)
			}
		})
	})
}
