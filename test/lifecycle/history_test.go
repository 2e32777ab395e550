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
	"dems/node/storage"
)

// day returns the noon of a day, counted from the start of virtual time.
func day(number int) time.Time { return time.Date(2000, 1, 1+number, 12, 0, 0, 0, time.UTC) }

// ahead sets a node's clock so far ahead that it takes the commands of the next days.
func ahead(config *node.Config) {
	config.Now = func() time.Time { return time.Now().AddDate(0, 0, 10) }
}

func aheadAtLevel1(config *node.Config) {
	ahead(config)
	atLevel1(config)
}

// age seals segments, each with some changes of one day, and waits until snapshots have them.
func (s *site) age(segments int) {
	s.t.Helper()
	for number := 1; number <= segments; number++ {
		for range 2 {
			s.book(s.core)
		}
		s.do(dems.Command{Op: dems.AddEvent, By: manager, Event: event, Capacity: 10_000, Time: day(number)})
	}

	for range 45 { // a snapshot is due after 40 entries
		s.book(s.core)
	}
	time.Sleep(2 * time.Second)
}

func (s *site) do(command dems.Command) dems.Result {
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

// raiseAndAge gives a cluster of level 1 records of that level, and three sealed segments.
func (s *site) raiseAndAge() {
	s.t.Helper()
	s.book(s.core)
	s.change(cluster.Change{Kind: cluster.Raise})
	s.age(3)
}

// segmentFiles returns the paths of a node's segments in order.
func (s *site) segmentFiles(id cluster.NodeID) []string {
	paths, _ := filepath.Glob(filepath.Join(s.Dir(id), storage.HistoryFolder, "*.zst"))
	return paths
}

func (s *site) level1File(id cluster.NodeID) string {
	return filepath.Join(s.Dir(id), storage.Level1Folder, "MTL.log")
}

func (s *site) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

// flip changes a byte in the middle of a file.
func flip(path string) error {
	data, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	data[len(data)/2] ^= 1
	return os.WriteFile(path, data, 0o600)
}

// whileStopped stops all nodes, changes the folder of each, and starts them again.
func (s *site) whileStopped(change func(id cluster.NodeID) error) {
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

func (s *site) inspect(saved []byte) backup.Contents {
	s.t.Helper()
	contents, err := backup.Inspect(bytes.NewReader(saved))
	s.must(err)
	return contents
}

// saveAt returns the backup that one node gives.
func (s *site) saveAt(id cluster.NodeID) []byte {
	s.t.Helper()
	var saved []byte
	s.must(s.Node(id).Backup(s.t.Context(), 0, func(part cluster.BackupPart) error {
		saved = append(saved, part.Data...)
		return nil
	}))
	return saved
}

func (s *site) awaitProblems(want ...cluster.ProblemCode) {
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

// expectBeginning checks that a restored cluster has exactly the history that its backup has promised.
func (s *site) expectBeginning(promised *backup.Coverage, segments uint64) {
	s.t.Helper()
	time.Sleep(10 * time.Second) // a missing file would be noticed
	s.awaitProblems()

	got := s.inspect(s.save()).Coverage
	if !got.IsWhole() || got.Segments != segments || got.After != promised.After || !got.Oldest.Equal(promised.Oldest) {
		s.t.Errorf("%+v, restored from %+v", got, promised)
	}

	before := dems.Position{Index: promised.After.Index - 1}
	query := frontend.ChangesQuery{Start: frontend.StartAfter, After: before, Limit: 1000}
	if _, err := s.core.Changes(s.t.Context(), query); dems.CodeOf(err) != dems.HistoryGone {
		s.t.Errorf("the changes after %s: %v", before, err)
	}

	query.After = promised.After
	if page, err := s.core.Changes(s.t.Context(), query); err != nil || page.Count < 45 {
		s.t.Errorf("%d changes after %s: %v", page.Count, query.After, err)
	}
}

// openBoxOffice makes a full event with details, a hold and a waiting list. It returns a check of them.
func (s *site) openBoxOffice() (expect func(*site)) {
	s.t.Helper()
	full := event
	full.ID.Slot = dems.Evening
	customer := func(number uint16) dems.UserID {
		return dems.UserID{City: full.ID.City, Role: dems.Customer, Number: 9000 + number}
	}

	patch := dems.NewPatch(dems.Details{Title: "Nuit blanche à Montréal"})
	s.do(dems.Command{Op: dems.AddEvent, By: manager, Event: full, Capacity: 1, Patch: patch})
	s.do(dems.Command{Op: dems.HoldSeat, By: customer(1), Customer: customer(1), Event: full, Seconds: 900})
	for _, waiting := range []dems.UserID{customer(3), customer(2)} {
		s.do(dems.Command{Op: dems.JoinWaitlist, By: waiting, Customer: waiting, Event: full})
	}

	return func(s *site) {
		s.t.Helper()
		got, err := ask(s.core, dems.Command{Op: dems.GetEvent, By: manager, Event: full})
		view := got.Result.Event
		if err != nil || view.Held != 1 || view.Waiting != 2 || view.Details.Title != patch.Details.Title {
			s.t.Errorf("%+v, %v", view, err)
		}

		s.do(dems.Command{Op: dems.ReleaseHold, By: customer(1), Customer: customer(1), Event: full})
		got, err = ask(s.core, dems.Command{Op: dems.ListWaitlist, By: manager, Event: full, Limit: 10})
		if waits := got.Result.Waits; err != nil || len(waits) != 1 || waits[0].Customer != customer(2) {
			s.t.Errorf("after the release: %+v, %v", waits, err)
		}
	}
}

func TestBackupCarriesTheHistory(t *testing.T) {
	run(t, 3, aheadAtLevel1, func(s *site) {
		s.raiseAndAge()
		expectBoxOffice := s.openBoxOffice()
		s.WaitEqual() // n1 may lag, and saves what it has
		level1, err := os.ReadFile(s.level1File("n1"))
		s.must(err)

		// No node notices this damage before the backup reads the files.
		s.must(errors.Join(flip(s.segmentFiles("n1")[1]), flip(s.level1File("n1")), os.Remove(s.segmentFiles("n2")[1])))
		for _, id := range s.IDs() {
			s.must(os.RemoveAll(filepath.Join(s.Dir(id), storage.CityLogFolder, "MTL.log")))
		}

		saved := s.saveAt("n1")
		promised := s.inspect(saved).Coverage
		if !promised.IsWhole() || promised.Segments != 3 {
			s.t.Fatalf("%+v", promised)
		}

		s = s.restore(saved, 1)
		s.expectBeginning(&promised, 3)
		expectBoxOffice(s)
		if got, err := os.ReadFile(s.level1File("n1")); err != nil || !bytes.Equal(got, level1) {
			s.t.Errorf("the level-1 records are %q: %v", got, err)
		}
	})
}

var historyComplaint = regexp.MustCompile(`level=(WARN|ERROR).*(history|city log).*`)

func TestBackupWithoutHistory(t *testing.T) {
	run(t, 1, aheadAtLevel1, func(s *site) {
		var saved bytes.Buffer
		save := func() error {
			return s.core.BackupState(s.t.Context(), func(frontend.Backup) (io.Writer, error) { return &saved, nil })
		}
		if err := save(); dems.CodeOf(err) != dems.UpgradeRequired {
			s.t.Errorf("at level 1: %v", err)
		}

		s.raiseAndAge()
		expectBoxOffice := s.openBoxOffice()
		s.must(save())
		contents := s.inspect(saved.Bytes())
		promised, last := contents.Coverage, contents.History.Sealed[2]
		if promised.Missing != 3 || len(promised.LostLogs) != 1 || promised.After != last.LastChange {
			s.t.Fatalf("%+v", promised)
		}

		logger, before := s, len(s.logged()) // the restored cluster logs there, too
		s = s.restore(saved.Bytes(), 3)
		s.expectBeginning(&promised, 0)
		expectBoxOffice(s)
		s.restartAll()
		s.expectBeginning(&promised, 0)
		if complaint := historyComplaint.FindString(logger.logged()[before:]); complaint != "" {
			s.t.Errorf("history that was left out on purpose is missed: %s", complaint)
		}

		s.convict("n2")
		s.restartAll()
		s.expectBeginning(&promised, 0)
	})
}

func TestReadersGetEverythingAroundALostSegment(t *testing.T) {
	run(t, 3, ahead, func(s *site) {
		s.age(3)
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
	run(t, 3, aheadAtLevel1, func(s *site) {
		s.raiseAndAge()
		s.whileStopped(func(id cluster.NodeID) error {
			return errors.Join(os.Remove(s.segmentFiles(id)[1]), os.Remove(s.level1File(id)))
		})
		s.awaitProblems(cluster.HistoryLost)

		s.KillNode("n3") // nobody can tell any more that it lacks them, too
		time.Sleep(5 * time.Second)
		saved := s.save()
		promised := s.inspect(saved).Coverage
		if promised.Missing != 1 || promised.KeepFrom != 3 || promised.Stranded != 1 || len(promised.LostLogs) != 1 {
			s.t.Fatalf("%+v", promised)
		}

		s.remove("n3")
		s.restore(saved, 1).expectBeginning(&promised, 1)
	})
}

func TestCityLogThatAllNodesHaveLost(t *testing.T) {
	run(t, 3, aheadAtLevel1, func(s *site) {
		s.age(0)
		s.whileStopped(func(id cluster.NodeID) error {
			return os.Remove(filepath.Join(s.Dir(id), storage.CityLogFolder, "MTL.log"))
		})
		time.Sleep(30 * time.Second)

		saved := s.save()
		if contents := s.inspect(saved); contents.Level != cluster.Level1 || len(contents.Coverage.LostLogs) != 1 {
			s.t.Fatalf("%+v", contents.Coverage)
		}

		s = s.restore(saved, 1)
		if level := s.core.Status(s.t.Context()).Level; level != cluster.Level1 {
			s.t.Errorf("restored at level %d", level)
		}
		s.change(cluster.Change{Kind: cluster.Raise})
		s.book(s.core)
		s.awaitProblems(cluster.HistoryLost)

		s.change(cluster.Change{Kind: cluster.TrimHistory, Before: day(1)})
		s.awaitProblems()
	})
}

func TestTrim(t *testing.T) {
	run(t, 3, aheadAtLevel1, func(s *site) {
		trim := func(before time.Time) cluster.Trimmed {
			changed, err := s.core.Change(s.t.Context(), cluster.Change{Kind: cluster.TrimHistory, Before: before})
			s.must(err)
			return changed.Trimmed
		}
		s.refused(cluster.Change{Kind: cluster.TrimHistory, Before: day(1)}, dems.UpgradeRequired, "cluster upgrade")

		s.raiseAndAge()
		before := s.inspect(s.save()).History
		if got := trim(day(-5)); got.Segments+got.Records+got.Level1Records != 0 || got.After != before.Floor {
			s.t.Errorf("before everything: %+v", got)
		}

		got := trim(day(1).Add(time.Hour))
		want := cluster.Trimmed{
			Index: got.Index, Segments: 2, Records: before.Sealed[0].Records + before.Sealed[1].Records,
			Level1Records: before.Level1[0].Records, After: before.Sealed[1].LastChange, Oldest: got.Oldest,
		}
		if got != want || !got.Oldest.Equal(day(2)) {
			s.t.Errorf("%+v, want %+v", got, want)
		}

		s.expectBeginning(&backup.Coverage{After: got.After, Oldest: got.Oldest}, 1)
		for _, id := range s.IDs() {
			if files := s.segmentFiles(id); len(files) != 1 {
				s.t.Errorf("%s has %q", id, files)
			}
		}
	})
}

func TestRecoverWithoutDamagedHistory(t *testing.T) {
	run(t, 1, aheadAtLevel1, func(s *site) {
		s.raiseAndAge()
		expectBoxOffice := s.openBoxOffice()
		s.do(dems.Command{Op: dems.AddEvent, By: manager, Event: event, Capacity: 10_000, Time: day(4)})
		time.Sleep(100 * time.Millisecond)
		s.KillNode("n1")

		files := s.segmentFiles("n1")
		recoverAfter := func(damage error, named ...string) ([]byte, backup.Coverage) {
			s.must(damage)
			var saved bytes.Buffer
			recovered, err := node.Recover(s.t.Context(), s.Dir("n1"), &saved)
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

		level1 := s.level1File("n1")
		saved, coverage := recoverAfter(errors.Join(flip(level1), flip(files[0])), level1, files[0], files[3])
		if coverage.KeepFrom != 2 || len(coverage.LostLogs) != 1 {
			s.t.Errorf("%+v", coverage)
		}

		s.Forget("n1")
		s = s.restore(saved, 1)
		s.expectBeginning(&coverage, 3)
		expectBoxOffice(s)
	})
}

// TestRecoverAcrossTheRaise reads a folder whose snapshot is of level 1 and whose log has the raise.
func TestRecoverAcrossTheRaise(t *testing.T) {
	run(t, 1, aheadAtLevel1, func(s *site) {
		s.age(0)
		s.book(s.core)
		s.change(cluster.Change{Kind: cluster.Raise})
		s.book(s.core)
		time.Sleep(time.Second)
		want := s.saveAt("n1")
		s.KillNode("n1")

		logs := filepath.Join(s.Dir("n1"), storage.CityLogFolder)
		for _, moved := range []bool{true, false} {
			if !moved { // a crash has come before the move
				s.must(errors.Join(os.RemoveAll(logs), os.Rename(filepath.Dir(s.level1File("n1")), logs)))
			}

			var saved bytes.Buffer
			got, err := node.Recover(s.t.Context(), s.Dir("n1"), &saved)
			if err != nil || got.Notes != nil || !bytes.Equal(saved.Bytes(), want) {
				s.t.Errorf("moved: %t: %+v, %v", moved, got, err)
			}
		}
	})
}

// hinder keeps a node from storing its first segment, until the returned function is called.
func (s *site) hinder(id cluster.NodeID, name string) (allow func()) {
	s.t.Helper()
	path := filepath.Join(s.Dir(id), storage.HistoryFolder, name)
	s.must(errors.Join(os.RemoveAll(path), os.MkdirAll(filepath.Join(path+".tmp", "in the way"), 0o700)))
	return func() { s.must(os.RemoveAll(path + ".tmp")) }
}

func TestChangesWaitForHistory(t *testing.T) {
	run(t, 3, ahead, func(s *site) {
		s.age(3)
		first := filepath.Base(s.segmentFiles("n1")[0])

		// All lack the second segment, which must not hide that n3 lacks the first.
		var allow func()
		s.whileStopped(func(id cluster.NodeID) error {
			err := os.Remove(s.segmentFiles(id)[1])
			if id == "n3" {
				allow = s.hinder(id, first)
			}
			return err
		})
		s.refused(removal("n1"), dems.UnsafeChange, "the complete history")

		s.must(s.core.Replace(s.t.Context(), "n2"))
		time.Sleep(20 * time.Second)
		if status := s.Status("n2"); status.Incarnation != 1 {
			s.t.Fatalf("n2 was emptied: %+v", status)
		}

		allow()
		s.awaitNode("n2", "is replaced", func(n cluster.NodeView) bool {
			return n.Incarnation == 2 && n.State == cluster.Healthy && !n.Problems.Has(cluster.HistoryMissing)
		})
		s.remove("n1")
		if got := s.inspect(s.save()).Coverage; got.Segments != 2 || got.Missing != 1 {
			s.t.Errorf("%+v", got)
		}
	})
}

// TestRemovalsWaitForUnnoticedDamage removes all nodes but one, whose file has changed without a sign.
func TestRemovalsWaitForUnnoticedDamage(t *testing.T) {
	run(t, 3, ahead, func(s *site) {
		s.age(3)
		path := s.segmentFiles("n3")[1]
		before, err := os.Stat(path)
		s.must(err)
		s.must(errors.Join(flip(path), os.Chtimes(path, before.ModTime(), before.ModTime())))
		s.must(os.MkdirAll(filepath.Join(path+".tmp", "in the way"), 0o700)) // of the repair

		s.change(removal("n1"))
		time.Sleep(20 * time.Second)
		topology := s.Status("n3").Topology
		if phase := topology.Site("n1").Phase; phase != cluster.Leaving {
			s.t.Fatalf("n1 is %s before the file is repaired", phase)
		}

		s.must(os.RemoveAll(path + ".tmp"))
		s.awaitEnd("n1", node.ErrRemoved)
		s.Forget("n1")
		s.remove("n2")
		if got := s.inspect(s.save()).Coverage; !got.IsWhole() || got.Segments != 3 {
			s.t.Errorf("%+v", got)
		}
	})
}

func TestFormerDataStaysWhileItHasTheLastCopy(t *testing.T) {
	run(t, 3, ahead, func(s *site) {
		s.age(2)
		s.convict("n2")
		isKept := func() bool {
			time.Sleep(time.Minute)
			_, found := storage.ReplacedAt(s.Dir("n2"))
			return found
		}

		first, replaced := s.segmentFiles("n2")[0], filepath.Join(s.Dir("n2"), storage.ReplacedFolder)
		s.whileStopped(func(id cluster.NodeID) error {
			past := time.Now().Add(-storage.ReplacedLifetime)
			return errors.Join(flip(s.segmentFiles(id)[0]), os.Chtimes(replaced, past, past))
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

func TestTrimOvertakesABackup(t *testing.T) {
	run(t, 1, ahead, func(s *site) {
		s.age(3)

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
