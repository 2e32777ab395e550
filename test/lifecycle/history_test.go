package lifecycle

import (
	"bytes"
	"context"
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
	"dems/frontend"
	"dems/node"
	"dems/node/offline"
	"dems/node/storage"
	"dems/test/internal/story"
	"dems/test/testcluster"
)

// day returns the noon of a day, counted from the start of virtual time.
func day(number int) time.Time { return time.Date(2000, 1, 1+number, 12, 0, 0, 0, time.UTC) }

// clockAhead sets a node's clock ten days ahead. Nodes reject commands from the future, and sealSegments sends some that are
// dated on the next days.
func clockAhead(config *node.Config) {
	config.Now = func() time.Time { return time.Now().AddDate(0, 0, 10) }
}

// sealSegments seals that many history segments, and waits until Raft snapshots cover them. A segment spans at most a day, so a
// command that is dated day(n) seals segment n, and becomes the first record of the next one.
func (s *scenario) sealSegments(segments int) {
	s.t.Helper()
	for number := 1; number <= segments; number++ {
		for range 2 {
			s.book(s.core)
		}
		s.do(dems.Command{Op: dems.AddEvent, By: manager, Event: event, Capacity: 10_000, Time: day(number)})
	}
	s.bookUntilSnapshot()
}

// bookUntilSnapshot books enough seats for a Raft snapshot, and gives the nodes time to take it.
func (s *scenario) bookUntilSnapshot() {
	s.t.Helper()
	for range bookingsForASnapshot {
		s.book(s.core)
	}
	time.Sleep(2 * time.Second)
}

func (s *scenario) do(command dems.Command) dems.Result {
	s.t.Helper()
	ctx, cancel := context.WithTimeout(s.t.Context(), requestTimeout)
	defer cancel()

	if command.Time.IsZero() {
		command.Time = time.Now()
	}
	reply, err := s.core.Do(ctx, command)
	if err != nil || reply.Result.Code != dems.OK {
		s.t.Fatalf("%v: %v, %v", command.Op, reply.Result.Code, err)
	}
	return reply.Result
}

// segmentFiles returns the paths of a node's segments in order.
func (s *scenario) segmentFiles(id cluster.NodeID) []string {
	paths, _ := filepath.Glob(filepath.Join(s.Dir(id), storage.HistoryFolder, "*.zst"))
	return paths
}

// level1File returns where a node keeps the records that Montreal's city log had when the cluster left level 1.
func (s *scenario) level1File(id cluster.NodeID) string {
	return filepath.Join(s.Dir(id), storage.Level1Folder, "MTL.log")
}

func (s *scenario) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

// flipBit flips a bit in the middle of a file.
func flipBit(path string) error {
	data, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	data[len(data)/2] ^= 1
	return os.WriteFile(path, data, 0o600)
}

// whileStopped stops all nodes, changes the folder of each, and starts them again.
func (s *scenario) whileStopped(change func(id cluster.NodeID) error) {
	s.t.Helper()
	for _, id := range s.IDs() {
		s.StopNode(id)
	}
	for _, id := range s.IDs() {
		s.must(change(id))
	}
	for _, id := range s.IDs() {
		s.StartNode(id)
	}
	s.awaitHealth()
}

func (s *scenario) inspect(saved []byte) backup.Contents {
	s.t.Helper()
	contents, err := backup.Inspect(bytes.NewReader(saved))
	s.must(err)
	return contents
}

// takeBackupAt returns the backup that one node gives.
func (s *scenario) takeBackupAt(id cluster.NodeID) []byte {
	s.t.Helper()
	var saved []byte
	s.must(s.Node(id).Backup(s.t.Context(), 0, func(part cluster.BackupPart) error {
		saved = append(saved, part.Data...)
		return nil
	}))
	return saved
}

// awaitProblems waits until every node is healthy, and reports exactly these problems.
func (s *scenario) awaitProblems(want ...cluster.ProblemCode) {
	s.t.Helper()
	for _, id := range s.IDs() {
		s.awaitNode(id, fmt.Sprint("is healthy with the problems ", want), func(n cluster.NodeView) bool {
			var codes []cluster.ProblemCode
			for _, problem := range n.Problems.All() {
				codes = append(codes, problem.Code)
			}
			return n.State == cluster.Healthy && slices.Equal(slices.Compact(codes), want)
		})
	}
}

// expectHistory checks that the cluster's history is complete, has that many sealed segments, and begins where
// promised says. The change feed must be readable from there, and from no earlier position.
func (s *scenario) expectHistory(promised *backup.Coverage, segments uint64) {
	s.t.Helper()
	time.Sleep(10 * time.Second) // a missing file would be noticed
	s.awaitProblems()

	got := s.inspect(s.takeBackup()).Coverage
	if !got.IsWhole() || got.Segments != segments || got.After != promised.After || !got.Oldest.Equal(promised.Oldest) {
		s.t.Errorf("%+v, restored from %+v", got, promised)
	}

	before := dems.Position{Index: promised.After.Index - 1}
	query := frontend.ChangesQuery{Start: frontend.StartAfter, After: before, Limit: 1000}
	if _, err := s.core.Changes(s.t.Context(), query); dems.CodeOf(err) != dems.HistoryGone {
		s.t.Errorf("the changes after %s: %v", before, err)
	}

	query.After = promised.After
	if page, err := s.core.Changes(s.t.Context(), query); err != nil || page.Count < bookingsForASnapshot { // sealSegments ends with these
		s.t.Errorf("%d changes after %s: %v", page.Count, query.After, err)
	}
}

// addFullEvent makes a full event with details, a hold and a waiting list. It returns a check of them.
func (s *scenario) addFullEvent() (expect func(*scenario)) {
	s.t.Helper()
	full := event
	full.ID.Slot = dems.Evening
	customer := func(number uint16) dems.UserID {
		return dems.UserID{City: full.ID.City, Role: dems.Customer, Number: 9000 + number} // above the numbers that book uses
	}

	patch := dems.NewPatch(dems.Details{Title: "Nuit blanche à Montréal"})
	s.do(dems.Command{Op: dems.AddEvent, By: manager, Event: full, Capacity: 1, Patch: patch})
	s.do(dems.Command{Op: dems.HoldSeat, By: customer(1), Customer: customer(1), Event: full, Seconds: 900})
	for _, waiting := range []dems.UserID{customer(3), customer(2)} {
		s.do(dems.Command{Op: dems.JoinWaitlist, By: waiting, Customer: waiting, Event: full})
	}

	return func(s *scenario) {
		s.t.Helper()
		got, err := ask(s.core, dems.Command{Op: dems.GetEvent, By: manager, Event: full})
		view := got.Result.Event
		if err != nil || view.Held != 1 || view.Waiting != 2 || view.Details.Title != patch.Details.Title {
			s.t.Errorf("%+v, %v", view, err)
		}

		// Customer 3 joined the waiting list first, and so gets the seat.
		s.do(dems.Command{Op: dems.ReleaseHold, By: customer(1), Customer: customer(1), Event: full})
		got, err = ask(s.core, dems.Command{Op: dems.ListWaitlist, By: manager, Event: full, Limit: 10})
		if waits := got.Result.Waits; err != nil || len(waits) != 1 || waits[0].Customer != customer(2) {
			s.t.Errorf("after the release: %+v, %v", waits, err)
		}
	}
}

func TestBackupCarriesTheHistory(t *testing.T) {
	runFromLevel1(t, 3, clockAhead, func(s *scenario) {
		s.sealSegments(3)
		expectFullEvent := s.addFullEvent()
		s.WaitEqual() // n1 may lag, and saves what it has
		level1, err := os.ReadFile(s.level1File("n1"))
		s.must(err)

		// No node notices this damage before the backup reads the files. n1 has to fetch intact copies from its peers.
		s.must(errors.Join(flipBit(s.segmentFiles("n1")[1]), flipBit(s.level1File("n1")), os.Remove(s.segmentFiles("n2")[1])))
		for _, id := range s.IDs() {
			s.must(os.RemoveAll(filepath.Join(s.Dir(id), storage.CityLogFolder, "MTL.log")))
		}

		saved := s.takeBackupAt("n1")
		promised := s.inspect(saved).Coverage
		if !promised.IsWhole() || promised.Segments != 3 {
			s.t.Fatalf("%+v", promised)
		}

		s = s.restore(saved, 1)
		s.expectHistory(&promised, 3)
		expectFullEvent(s)
		if got, err := os.ReadFile(s.level1File("n1")); err != nil || !bytes.Equal(got, level1) {
			s.t.Errorf("the level-1 records are %q: %v", got, err)
		}
	})
}

var historyComplaint = regexp.MustCompile(`level=(WARN|ERROR).*(history|city log).*`)

func TestBackupWithoutHistory(t *testing.T) {
	runFromLevel1(t, 1, clockAhead, func(s *scenario) {
		var saved bytes.Buffer
		s.sealSegments(3)
		expectFullEvent := s.addFullEvent()
		s.must(s.core.BackupState(s.t.Context(), func(frontend.Backup) (io.Writer, error) { return &saved, nil }))
		contents := s.inspect(saved.Bytes())
		// The backup lacks all three segments, and the level-1 records of Montreal.
		promised, last := contents.Coverage, contents.History.Sealed[2]
		if promised.Missing != 3 || len(promised.LostLogs) != 1 || promised.After != last.LastChange {
			s.t.Fatalf("%+v", promised)
		}

		s = s.restore(saved.Bytes(), 3)
		s.expectHistory(&promised, 0)
		expectFullEvent(s)
		s.restartAll()
		s.expectHistory(&promised, 0)
		if complaint := historyComplaint.FindString(s.logged()); complaint != "" {
			s.t.Errorf("history that was left out on purpose is missed: %s", complaint)
		}

		s.corruptAndAwaitReplacement("n2")
		s.restartAll()
		s.expectHistory(&promised, 0)
	})
}

func TestReadersGetEverythingAroundALostSegment(t *testing.T) {
	runWithNodes(t, 3, clockAhead, func(s *scenario) {
		s.sealSegments(3)
		sealed := s.Node("n1").History().Sealed
		s.whileStopped(func(id cluster.NodeID) error { return os.Remove(s.segmentFiles(id)[1]) })
		s.awaitProblems(cluster.HistoryLost)

		query := frontend.ChangesQuery{Start: frontend.StartAfter, Limit: 1000}
		page, err := s.core.Changes(s.t.Context(), query)
		if err != nil || page.End != sealed[0].LastChange || !page.More {
			s.t.Errorf("the changes before the gap: %+v, %v", page, err)
		}
		query.After = sealed[0].LastChange
		if _, err := s.core.Changes(s.t.Context(), query); dems.CodeOf(err) != dems.Unavailable {
			s.t.Errorf("the changes in the gap: %v", err)
		}

		city := event.ID.City
		lost := sealed[1].City(city)
		records, err := s.core.CityLog(s.t.Context(), city, 0)
		if err != nil || uint64(bytes.Count(records.Records, []byte("\n"))) != lost.First {
			s.t.Errorf("the records before the gap: %q, %v", records.Records, err)
		}

		next := lost.First + lost.Records
		_, err = s.core.CityLog(s.t.Context(), city, lost.First)
		if err == nil || !strings.Contains(err.Error(), fmt.Sprintf("start at record %d.", next)) {
			s.t.Errorf("the records in the gap: %v", err)
		}
		records, err = s.core.CityLog(s.t.Context(), city, next)
		if err != nil || next+uint64(bytes.Count(records.Records, []byte("\n"))) != records.Total {
			s.t.Errorf("the records after the gap: %q, %v", records.Records, err)
		}

		if warnings := strings.Count(s.logged(), "no node could provide a history segment"); warnings != 1 {
			s.t.Errorf("%d warnings about one segment", warnings)
		}
	})
}

func TestHistoryThatAllNodesHaveLost(t *testing.T) {
	runFromLevel1(t, 3, clockAhead, func(s *scenario) {
		s.sealSegments(3)
		s.whileStopped(func(id cluster.NodeID) error {
			return errors.Join(os.Remove(s.segmentFiles(id)[1]), os.Remove(s.level1File(id)))
		})
		s.awaitProblems(cluster.HistoryLost)

		s.KillNode("n3") // the backup must not wait for n3, although it might have the files
		time.Sleep(5 * time.Second)
		saved := s.takeBackup()
		promised := s.inspect(saved).Coverage
		// Segment 2 is missing. A history can't have gaps, so a restore keeps only segment 3, and segment 1 is
		// stranded.
		if promised.Missing != 1 || promised.KeepFrom != 3 || promised.Stranded != 1 || len(promised.LostLogs) != 1 {
			s.t.Fatalf("%+v", promised)
		}

		s.remove("n3")
		s.restore(saved, 1).expectHistory(&promised, 1)
	})
}

// The backup is taken at level 1, before the raise.
func TestCityLogThatAllNodesHaveLost(t *testing.T) {
	story.Run(t, func(t *testing.T) {
		s, old := newOld(t, 3, cluster.Level1, new(testcluster.RaiseGate).Configure)
		old.Compact()
		old.Write()
		for _, id := range s.IDs() {
			s.must(os.Remove(s.CityLogPath(id, event.ID.City)))
		}
		s.StartAll()
		s.core = s.Core("fe1")
		time.Sleep(30 * time.Second) // the nodes try in vain to fetch it from each other

		saved := s.takeBackup()
		if contents := s.inspect(saved); contents.Level != cluster.Level1 || len(contents.Coverage.LostLogs) != 1 {
			s.t.Fatalf("%+v", contents.Coverage)
		}

		s = s.restore(saved, 1)
		s.awaitProblems(cluster.HistoryLost)

		// Trimming the lost records clears the problem.
		s.change(cluster.Change{Kind: cluster.TrimHistory, Before: day(1)})
		s.awaitProblems()
	})
}

func TestTrim(t *testing.T) {
	runFromLevel1(t, 3, clockAhead, func(s *scenario) {
		trim := func(before time.Time) cluster.Trimmed {
			changed, err := s.core.Change(s.t.Context(), cluster.Change{Kind: cluster.TrimHistory, Before: before})
			s.must(err)
			return changed.Trimmed
		}

		s.sealSegments(3)
		before := s.inspect(s.takeBackup()).History
		if got := trim(day(-5)); got.Segments+got.Records+got.Level1Records != 0 || got.After != before.Floor {
			s.t.Errorf("before everything: %+v", got)
		}

		// The first two segments have nothing later than day 1. The third begins on day 2.
		got := trim(day(1).Add(time.Hour))
		want := cluster.Trimmed{
			Index: got.Index, Segments: 2, Records: before.Sealed[0].Records + before.Sealed[1].Records,
			Level1Records: before.Level1[0].Records, After: before.Sealed[1].LastChange, Oldest: got.Oldest,
		}
		if got != want || !got.Oldest.Equal(day(2)) {
			s.t.Errorf("%+v, want %+v", got, want)
		}

		s.expectHistory(&backup.Coverage{After: got.After, Oldest: got.Oldest}, 1)
		for _, id := range s.IDs() {
			if files := s.segmentFiles(id); len(files) != 1 {
				s.t.Errorf("%s has %q", id, files)
			}
		}
	})
}

func TestRecoverWithoutDamagedHistory(t *testing.T) {
	runFromLevel1(t, 1, clockAhead, func(s *scenario) {
		s.sealSegments(3)
		expectFullEvent := s.addFullEvent()
		// Seal a fourth segment, which no Raft snapshot covers, and give the node time to write it.
		s.do(dems.Command{Op: dems.AddEvent, By: manager, Event: event, Capacity: 10_000, Time: day(4)})
		time.Sleep(100 * time.Millisecond)
		s.KillNode("n1")

		files := s.segmentFiles("n1")
		// recoverAfter recovers n1 after a step that has damaged it, and expects a note about each of the named files.
		recoverAfter := func(damage error, named ...string) ([]byte, backup.Coverage) {
			s.must(damage)
			var saved bytes.Buffer
			recovered, err := offline.Recover(s.t.Context(), s.Dir("n1"), 0, &saved)
			s.must(err)

			if !slices.EqualFunc(recovered.Notes, named, strings.Contains) {
				s.t.Errorf("%q, want %q", recovered.Notes, named)
			}
			return saved.Bytes(), s.inspect(saved.Bytes()).Coverage
		}

		// The Raft log seals the last segment again, and the rendered logs are not needed.
		whole, _ := recoverAfter(os.RemoveAll(filepath.Join(s.Dir("n1"), storage.CityLogFolder)))
		again, coverage := recoverAfter(os.Remove(files[3]), files[3])
		if !bytes.Equal(again, whole) || !coverage.IsWhole() || coverage.Segments != 4 {
			s.t.Errorf("%+v", coverage)
		}

		// Without segment 1, the restored history consists of segments 2 to 4.
		level1 := s.level1File("n1")
		saved, coverage := recoverAfter(errors.Join(flipBit(level1), flipBit(files[0])), level1, files[0], files[3])
		if coverage.KeepFrom != 2 || len(coverage.LostLogs) != 1 {
			s.t.Errorf("%+v", coverage)
		}

		s.Forget("n1")
		s = s.restore(saved, 1)
		s.expectHistory(&coverage, 3)
		expectFullEvent(s)
	})
}

// TestRecoverAcrossTheRaise reads a folder whose snapshot is of level 1 and whose log has the raise.
func TestRecoverAcrossTheRaise(t *testing.T) {
	story.Run(t, func(t *testing.T) {
		s, old := newOld(t, 1, cluster.Level1, withoutSnapshots)
		old.Compact()
		s.bookOld(old)
		old.Write()
		s.open()
		s.book(s.core)
		time.Sleep(time.Second)
		want := s.takeBackupAt("n1")
		s.KillNode("n1")

		logs := filepath.Join(s.Dir("n1"), storage.CityLogFolder)
		// After the raise, a node moves its level-1 records from the city logs' directory into the history's.
		for _, moved := range []bool{true, false} {
			if !moved { // a crash has come before the move
				s.must(errors.Join(os.RemoveAll(logs), os.Rename(filepath.Dir(s.level1File("n1")), logs)))
			}

			var saved bytes.Buffer
			got, err := offline.Recover(s.t.Context(), s.Dir("n1"), 0, &saved)
			if err != nil || got.Notes != nil || !bytes.Equal(saved.Bytes(), want) {
				s.t.Errorf("moved: %t: %+v, %v", moved, got, err)
			}
		}
	})
}

// blockSegment deletes a node's segment file, and keeps the node from storing it again until allow is called. It does so by
// putting a directory where the temporary file would go.
func (s *scenario) blockSegment(id cluster.NodeID, name string) (allow func()) {
	s.t.Helper()
	path := filepath.Join(s.Dir(id), storage.HistoryFolder, name)
	s.must(errors.Join(os.RemoveAll(path), os.MkdirAll(filepath.Join(path+".tmp", "in the way"), 0o700)))
	return func() { s.must(os.RemoveAll(path + ".tmp")) }
}

// No node is removed or replaced while one of the remaining nodes lacks history that it could still fetch.
func TestChangesWaitForHistory(t *testing.T) {
	runWithNodes(t, 3, clockAhead, func(s *scenario) {
		s.sealSegments(3)
		first := filepath.Base(s.segmentFiles("n1")[0])

		// All lack the second segment, which must not hide that n3 lacks the first.
		var allow func()
		s.whileStopped(func(id cluster.NodeID) error {
			err := os.Remove(s.segmentFiles(id)[1])
			if id == "n3" {
				allow = s.blockSegment(id, first)
			}
			return err
		})
		s.expectRejected(removal("n1"), dems.UnsafeChange, "the complete history")

		s.must(s.core.Replace(s.t.Context(), "n2"))
		time.Sleep(20 * time.Second) // ample time for it, if nothing held it back
		if status := s.Status("n2"); status.Incarnation != 1 {
			s.t.Fatalf("n2 was emptied: %+v", status)
		}

		allow()
		s.awaitNode("n2", "is replaced", func(n cluster.NodeView) bool {
			return n.Incarnation == 2 && n.State == cluster.Healthy && !n.Problems.Has(cluster.HistoryMissing)
		})
		s.remove("n1")
		if got := s.inspect(s.takeBackup()).Coverage; got.Segments != 2 || got.Missing != 1 { // only the second segment is lost
			s.t.Errorf("%+v", got)
		}
	})
}

// All nodes but n3 are removed. One of its segments is damaged, although its size and modification time are unchanged.
func TestRemovalsWaitForUnnoticedDamage(t *testing.T) {
	runWithNodes(t, 3, clockAhead, func(s *scenario) {
		s.sealSegments(3)
		path := s.segmentFiles("n3")[1]
		before, err := os.Stat(path)
		s.must(err)
		s.must(errors.Join(flipBit(path), os.Chtimes(path, before.ModTime(), before.ModTime())))
		s.must(os.MkdirAll(filepath.Join(path+".tmp", "in the way"), 0o700)) // blocks the repair's temporary file

		s.change(removal("n1"))
		time.Sleep(20 * time.Second) // ample time for it, if nothing held it back
		topology := s.Status("n3").Topology
		if phase := topology.Site("n1").Phase; phase != cluster.Leaving {
			s.t.Fatalf("n1 is %s before the file is repaired", phase)
		}

		s.must(os.RemoveAll(path + ".tmp"))
		s.awaitExit("n1", node.ErrRemoved)
		s.Forget("n1")
		s.remove("n2")
		if got := s.inspect(s.takeBackup()).Coverage; !got.IsWhole() || got.Segments != 3 {
			s.t.Errorf("%+v", got)
		}
	})
}

// A replaced node normally deletes its old data after storage.ReplacedLifetime. It must not while that data has the
// only intact copy of a segment.
func TestFormerDataStaysWhileItHasTheLastCopy(t *testing.T) {
	runWithNodes(t, 3, clockAhead, func(s *scenario) {
		s.sealSegments(2)
		s.corruptAndAwaitReplacement("n2")
		isKept := func() bool {
			time.Sleep(time.Minute) // gives the node time to delete it
			_, found := storage.ReplacedAt(s.Dir("n2"))
			return found
		}

		first, replaced := s.segmentFiles("n2")[0], filepath.Join(s.Dir("n2"), storage.ReplacedFolder)
		s.whileStopped(func(id cluster.NodeID) error {
			past := time.Now().Add(-storage.ReplacedLifetime)
			return errors.Join(flipBit(s.segmentFiles(id)[0]), os.Chtimes(replaced, past, past))
		})
		if !isKept() {
			s.t.Fatal("the last copy was deleted")
		}

		copied, err := os.ReadFile(filepath.Join(replaced, storage.HistoryFolder, filepath.Base(first)))
		s.must(errors.Join(err, os.WriteFile(first, copied, 0o600)))
		s.awaitProblems()
		isKept() // lets time pass, in which the node verifies the copy
		if isKept() {
			s.t.Error("the former data is still kept")
		}
	})
}

// A trim deletes the first two of three segments while a backup is running. The backup must continue with the third,
// without spending any (virtual) time waiting for the deleted ones.
func TestTrimOvertakesABackup(t *testing.T) {
	runWithNodes(t, 1, clockAhead, func(s *scenario) {
		s.sealSegments(3)

		var saved []byte
		var trimmed time.Time
		s.must(s.Node("n1").Backup(s.t.Context(), 0, func(part cluster.BackupPart) error {
			if saved = append(saved, part.Data...); len(saved) > 0 && trimmed.IsZero() {
				s.change(cluster.Change{Kind: cluster.TrimHistory, Before: day(1).Add(time.Hour)})
				time.Sleep(time.Second) // the files are deleted
				trimmed = time.Now()
			}
			return nil
		}))

		got := s.inspect(saved).Coverage
		if got.KeepFrom != 3 || got.Segments != 1 || time.Since(trimmed) > 0 {
			s.t.Errorf("after %v: %+v", time.Since(trimmed), got)
		}
	})
}
