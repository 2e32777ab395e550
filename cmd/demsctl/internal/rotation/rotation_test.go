package rotation

import (
	"bytes"
	"context"
	"errors"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"dems"
	"dems/backup"
	"dems/client"
	"dems/cluster"
	"dems/fsm"
	"dems/internal/stored/backupjob"
)

const (
	mebibyte = 1 << 20
	day      = 24 * time.Hour
)

// server is a cluster and a disk of 20 GiB. Its backups are sparse files. It calls meanwhile during each.
type server struct {
	t         *testing.T
	dir       string
	status    client.ClusterView
	view      client.BackupView
	meanwhile func() error
	others    uint64 // bytes on the disk that are not in the folder
	isUnsized bool   // the disk does not tell its size
	held      uint64 // bytes of the folder that a snapshot of the file system keeps in use
	shortage  string
	measured  int // backups
}

func newServer(t *testing.T, id byte) *server {
	s := &server{t: t, dir: t.TempDir(), meanwhile: func() error { return nil }}
	s.status.ID, s.view.Bytes = cluster.ID{id}, 100*mebibyte
	return s
}

func (s *server) ClusterStatus(context.Context) (*client.ClusterView, error) {
	return new(s.status), nil
}

func (s *server) SaveBackup(ctx context.Context, path string, options client.SaveOptions) (*client.BackupView, error) {
	err := os.WriteFile(path, nil, 0o600)
	for size := int64(0); err == nil && size < s.view.Bytes; {
		size = min(s.view.Bytes, size+100*mebibyte)
		options.Progress(size)
		err = errors.Join(ctx.Err(), os.Truncate(path, size))
	}
	if err = errors.Join(err, s.meanwhile()); err != nil {
		return nil, errors.Join(err, os.Remove(path))
	}
	return new(s.view), nil
}

func (s *server) MeasureBackup(context.Context) (*client.BackupView, error) {
	s.measured++
	return new(s.view), nil
}

func (s *server) space(string) space {
	if s.isUnsized {
		return space{}
	}

	var files uint64
	entries, _ := os.ReadDir(s.dir)
	for _, entry := range entries {
		info, _ := entry.Info()
		files += uint64(info.Size())
	}
	const all = 20 << 30
	used := s.others + max(files, s.held)
	return space{free: all - min(all, used), all: all, unused: 2*all - used}
}

// leave fills the disk until so many bytes are free.
func (s *server) leave(free uint64) { s.others += s.space("").free - free }

// wanted is what the node should have.
func (s *server) wanted() uint64 { return s.space("").wantedFor(uint64(s.view.Bytes)) }

func (s *server) names() []string {
	names, _ := fs.Glob(os.DirFS(s.dir), "dems-*")
	return names
}

func (s *server) try() error {
	r := &Rotation{Source: s, Dir: s.dir, Shortage: s.shortage, space: s.space}
	err := r.Run(s.t.Context())
	s.shortage = r.Shortage
	return err
}

// rotate saves and thins some times, with a pause after each, and returns the names in the folder.
func (s *server) rotate(times int, pause time.Duration) []string {
	s.t.Helper()
	for range times {
		if err := s.try(); err != nil {
			s.t.Fatal(err)
		}
		time.Sleep(pause)
	}
	return s.names()
}

// fillYear leaves backups of all ages.
func (s *server) fillYear() []string {
	s.t.Helper()
	s.rotate(13, 30*day)
	s.rotate(32, day)
	return s.rotate(2*24, time.Hour)
}

func (s *server) wantKept(before []string) {
	s.t.Helper()
	after := s.names()
	if gone := slices.DeleteFunc(slices.Clone(before), func(name string) bool { return slices.Contains(after, name) }); len(gone) > 0 {
		s.t.Errorf("these are gone: %q", gone)
	}
}

func daysOf(names []string) (days []string) {
	for _, name := range names {
		days = append(days, name[len("dems-"):len("dems-2000-01-01")])
	}
	return slices.Compact(days)
}

func TestRule(t *testing.T) {
	synctest.Test(t, func(t *testing.T) { // begins on 1 January 2000
		s := newServer(t, 1)
		s.isUnsized = true
		s.rotate(366+28, day)
		names := s.rotate(3*24, time.Hour)

		if len(names) != 11+28+48 || s.shortage != "" {
			t.Fatalf("%d backups are kept: %q; %s", len(names), names, s.shortage)
		}
		for i, hour := range map[int]string{
			0: "2000-02-29T00", 10: "2000-12-31T00", 11: "2001-01-02T00", 38: "2001-01-29T23", 39: "2001-01-30T00",
		} {
			if want := "dems-" + hour + "0000Z-" + s.status.ID.String() + ".backup"; names[i] != want {
				t.Errorf("backup %d is %s, want %s", i, names[i], want)
			}
		}
	})
}

func TestBackupsOfAClockThatWasAheadDisplaceNone(t *testing.T) {
	s := newServer(t, 1)
	synctest.Test(t, func(t *testing.T) {
		s.t = t
		time.Sleep(365 * day)
		s.rotate(48, time.Hour)
	})
	synctest.Test(t, func(t *testing.T) {
		s.t = t
		if names := s.rotate(50, time.Minute); len(names) != 48+48 {
			t.Errorf("%d backups are kept: %q", len(names), names)
		}
	})
}

// An empty box office that was started by mistake has another ID.
func TestAnotherClustersBackupsStay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newServer(t, 1)
		before := s.rotate(5, 0)
		s.status.ID = cluster.ID{2}
		if after := s.rotate(60, time.Second); len(after) != 5+48 {
			t.Errorf("before: %q\nafter: %q", before, after)
		}

		s.leave(0)
		s.rotate(1, 0)
		s.wantKept(before)
	})
}

func TestBackupsWithoutIDThinNothing(t *testing.T) {
	if kept := len(newServer(t, 0).rotate(50, 0)); kept != 50 {
		t.Errorf("%d of 50 are kept", kept)
	}
}

func TestDoubtfulBackupsDisplaceNoSoundOne(t *testing.T) {
	problems := cluster.NewProblems(cluster.Problem{Code: cluster.BrokenState})
	broken := []cluster.NodeView{{}, {Problems: problems}, {Problems: problems}}
	for name, spoil := range map[string]func(*server){
		"gap":    func(s *server) { s.view.History.Missing = 1 },
		"newer":  func(s *server) { s.view.Newer = true },
		"broken": func(s *server) { s.status.Nodes = broken },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newServer(t, 1)
				sound, status, view := s.rotate(10, time.Hour), s.status, s.view
				s.leave(s.wanted())
				spoil(s)
				if names := s.rotate(30, time.Hour); len(names) != 10+1 {
					t.Errorf("a full disk has %q", names)
				}
				s.wantKept(sound)

				s.others = 0
				s.rotate(60, time.Hour)
				s.status, s.view = status, view
				s.rotate(1, time.Hour)
				s.wantKept(sound)

				s.rotate(48, time.Hour)
				s.wantKept(sound[9:]) // the last sound one of its day
				s.rotate(40, day)
				if marks, _ := fs.Glob(os.DirFS(s.dir), ".*"+doubtfulMark); len(marks) > 0 {
					t.Errorf("doubtful ones are left: %q", marks)
				}
			})
		})
	}
}

func TestOneWrongNodeMakesNoBackupDoubtful(t *testing.T) {
	for _, state := range []cluster.NodeState{cluster.Incorrect, cluster.Healthy} {
		s := newServer(t, 1)
		s.status.Nodes = []cluster.NodeView{{}, {}, {State: state, Problems: cluster.NewProblems(cluster.Problem{Code: cluster.BrokenState})}}
		r := &Rotation{Source: s, Dir: s.dir, space: s.space}
		if err := r.Run(t.Context()); err != nil || r.Path == "" || r.Doubt != "" {
			t.Errorf("%s: %v, %q", state, err, r.Doubt)
		}
	}
}

// The node and its backups grow for a year, and a fifth of the backups fail.
func TestASmallDiskServesForAYear(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, random := newServer(t, 1), rand.New(rand.NewPCG(1, 2))
		failure, failed := errors.New("no majority"), 0
		s.meanwhile = func() error {
			s.others += random.Uint64N(24 * mebibyte)
			if random.IntN(5) == 0 && time.Now().Hour() != 0 {
				failed++
				return failure
			}
			return nil
		}

		for run := range 2 * 365 {
			s.view.Bytes = int64(run+1) * 400 * mebibyte / (2 * 365)
			if err := s.try(); err != nil && !errors.Is(err, failure) {
				t.Fatal(err)
			}

			if free := s.space("").free; free+4*mebibyte < s.wanted() {
				t.Fatalf("after %d runs the node has %d of %d bytes", run, free, s.wanted())
			}
			days := daysOf(s.names())
			if week := time.Now().Add(-7 * day).UTC().Format(time.DateOnly); run > 2*7 && days[len(days)-8] != week {
				t.Fatalf("after %d runs there are backups of %q", run, days)
			}
			time.Sleep(12 * time.Hour)
		}

		if names := s.names(); failed == 0 || len(names) > 30 || !strings.Contains(s.shortage, "back to 2000-01-31") {
			t.Errorf("%d have failed, and %q are kept: %s", failed, names, s.shortage)
		}
	})
}

func TestNothingIsDeletedInVain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newServer(t, 1)
		s.view.Bytes = mebibyte
		before := s.fillYear()

		s.leave(200 * mebibyte)
		if err := s.try(); !errors.Is(err, errNoRoom) || !strings.HasPrefix(s.shortage, "No new backup fits") {
			t.Errorf("%v: %s", err, s.shortage)
		}
		s.wantKept(before)

		// No backup fits, but ten fewer let the node sell again.
		least := s.space("").leastFor(mebibyte)
		s.leave(least - 10*mebibyte)
		if err := s.try(); !errors.Is(err, errNoRoom) || s.space("").free != least {
			t.Errorf("%v: %d of %d are kept", err, len(s.names()), len(before))
		}
	})
}

func TestDeletingStopsWhenItFreesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newServer(t, 1)
		before := s.fillYear()
		s.held = uint64(len(before)) * 100 * mebibyte
		s.leave(s.wanted() - 500*mebibyte)

		for range 10 {
			if err := s.try(); !errors.Is(err, errNoRoom) || !strings.Contains(err.Error(), "freed no space") || s.shortage == "" {
				t.Fatalf("%v: %s", err, s.shortage)
			}
			time.Sleep(time.Hour)
		}
		if kept := len(s.names()); kept != len(before)-1 {
			t.Errorf("%d of %d are kept", kept, len(before))
		}

		// The snapshot has expired, and the next day's attempt finds that out.
		s.held = 0
		time.Sleep(day)
		s.rotate(1, 0)
	})
}

func TestSpaceThatComesFreeLateCounts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newServer(t, 1)
		s.held = uint64(len(s.fillYear())) * 100 * mebibyte
		s.leave(s.wanted() - 500*mebibyte)

		late := time.Now().Add(freeingTimeout / 2)
		r := &Rotation{Source: s, Dir: s.dir, space: func(dir string) space {
			if time.Now().After(late) {
				s.held = 0
			}
			return s.space(dir)
		}}
		if err := r.Run(t.Context()); err != nil {
			t.Error(err)
		}
	})
}

func TestHardLinkedBackupsAreNotDeletedForRoom(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, elsewhere := newServer(t, 1), t.TempDir()
		before := s.fillYear()
		for _, name := range before {
			if err := os.Link(filepath.Join(s.dir, name), filepath.Join(elsewhere, name)); err != nil {
				t.Fatal(err)
			}
		}

		s.leave(s.wanted() - 500*mebibyte)
		if err := s.try(); !errors.Is(err, errNoRoom) {
			t.Error(err)
		}
		s.wantKept(before)
	})
}

func TestShortageLastsUntilAllFit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newServer(t, 1)
		s.fillYear()
		s.leave(s.wanted() - 1000*mebibyte)
		for _, step := range []struct {
			freed   uint64
			isShort bool
		}{{0, true}, {300 * mebibyte, true}, {2000 * mebibyte, false}} {
			s.others -= step.freed
			if s.rotate(1, time.Hour); (s.shortage != "") != step.isShort {
				t.Errorf("after %d more bytes: %q", step.freed, s.shortage)
			}
		}
	})
}

func TestABackupThatIsLargerThanExpectedStopsNoSale(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newServer(t, 1)
		before := s.fillYear()
		s.leave(s.wanted())
		s.meanwhile = func() error {
			if disk := s.space(""); disk.free < disk.leastFor(0) {
				t.Errorf("the node has %d bytes", disk.free)
			}
			return nil
		}

		for _, refused := range []struct {
			bytes   int64
			missing bool
		}{{30_000 * mebibyte, false}, {700 * mebibyte, true}} {
			s.view = client.BackupView{Bytes: refused.bytes}
			if refused.missing {
				s.view.History.Missing = 1
			}
			if err := s.try(); !errors.Is(err, errNoRoom) {
				t.Errorf("%+v: %v", refused, err)
			}
			s.wantKept(before)
		}

		// The node needs 3 × 600 MiB more, and the backup 700. Hourly ones make way, and the new day ends the oldest.
		s.view = client.BackupView{Bytes: 700 * mebibyte}
		after := s.rotate(1, time.Hour)
		if len(after) != len(before)-25+1 || len(daysOf(after)) < len(daysOf(before)) || s.measured != 3 {
			t.Errorf("%d were measured, and %d of %d are kept: %q", s.measured, len(after), len(before), after)
		}
	})
}

// After archiving and trimming, a backup has a tenth of its size.
func TestABackupThatIsSmallerThanExpectedIsSaved(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newServer(t, 1)
		before := s.rotate(5, day)
		s.leave(s.wanted() - 100*mebibyte)
		if err := s.try(); !errors.Is(err, errNoRoom) {
			t.Fatal(err)
		}

		s.view.Bytes /= 10
		if after := s.rotate(1, 0); len(after) != len(before)+1 {
			t.Errorf("%q are kept", after)
		}
	})
}

// The doubtful backup is larger than all the free space that the small one should leave.
func TestASmallBackupIsSavedAfterALargeDoubtfulOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newServer(t, 1)
		s.view.Bytes, s.view.History.Missing = 2048*mebibyte, 1
		s.rotate(1, time.Hour)
		s.leave(900 * mebibyte)

		s.view.Bytes, s.view.History.Missing = mebibyte, 0
		if err := s.try(); err != nil {
			t.Error(err)
		}
	})
}

func TestOldBackupsComeFreeWhileNoNewOneFits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newServer(t, 1)
		before := s.rotate(essentialDays, day)
		s.leave(s.wanted() - 250*mebibyte)
		for range 2 {
			if err := s.try(); !errors.Is(err, errNoRoom) {
				t.Fatal(err)
			}
			s.wantKept(before)
			time.Sleep(day)
		}

		after := s.rotate(1, 365*day)
		if !slices.Equal(after[:len(after)-1], before[3:]) {
			t.Errorf("%q are kept", after)
		}

		// Neither a pause nor a clock that is ahead costs the newest sound one, also behind a doubtful one.
		s.others, s.view.History.Missing = 0, 1
		s.rotate(1, day)
		s.leave(s.space("").leastFor(100*mebibyte) - uint64(len(after))*100*mebibyte)
		if err := s.try(); !errors.Is(err, errNoRoom) {
			t.Error(err)
		}
		s.wantKept(after)
	})
}

// Version 0.6.0 has marked nothing.
func TestUnmarkedBackupsAreCheckedOnce(t *testing.T) {
	whole, damaged := smallBackup(t), []byte("not whole")
	synctest.Test(t, func(t *testing.T) {
		s := newServer(t, 1)
		s.isUnsized = true
		put := func(name string, data []byte) {
			if err := os.WriteFile(filepath.Join(s.dir, name), data, 0o600); err != nil {
				t.Fatal(err)
			}
		}
		for _, data := range slices.Concat(slices.Repeat([][]byte{whole}, 3), slices.Repeat([][]byte{damaged}, keptNewest)) {
			put(backupjob.FileName(time.Now(), s.status.ID), data)
			time.Sleep(time.Minute)
		}

		sound := s.names()[:3]
		s.rotate(1, time.Minute)
		s.wantKept(sound)

		put(sound[0], nil) // another check would find it doubtful, and the rule would drop it
		s.rotate(1, time.Minute)
		s.wantKept(sound)
		if marks, _ := fs.Glob(os.DirFS(s.dir), ".*"); len(marks) != len(s.names()) {
			t.Errorf("%d backups have %d marks", len(s.names()), len(marks))
		}
	})
}

func TestDisturbedBackupsLeaveNothing(t *testing.T) {
	s := newServer(t, 1)
	if err := os.WriteFile(filepath.Join(s.dir, unfinished+".123.tmp"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	s.meanwhile = func() error {
		if err := s.try(); err == nil {
			t.Error("two backups are saved at once")
		}
		s.status.ID = cluster.ID{2}
		return nil
	}

	err := s.try()
	if left, _ := os.ReadDir(s.dir); err == nil || len(left) > 0 {
		t.Errorf("a backup beside a restore ends with %v, and leaves %v", err, left)
	}
}

func smallBackup(t *testing.T) []byte { return backupUpTo(t, 1) }

func backupUpTo(t *testing.T, index uint64) []byte {
	m := fsm.New(dems.DefaultCities())
	_, err := m.ApplyConfiguration(index, time.Now(), []cluster.Member{{ID: "n1", Incarnation: 1, Suffrage: cluster.Voter}})
	var data bytes.Buffer
	w, beginning := backup.NewWriter(&data, backup.HeadOf(m.Snapshot()))
	_, writing := m.Snapshot().WriteTo(w.State())
	if err := errors.Join(err, beginning, writing, w.Close()); err != nil {
		t.Fatal(err)
	}
	return data.Bytes()
}

func TestCopiesAreThinnedByTheRule(t *testing.T) {
	s, whole := newServer(t, 1), smallBackup(t)
	put := func(hour int, id byte, data []byte) string {
		name := backupjob.FileName(time.Date(2020, 1, 1, hour, 0, 0, 0, time.UTC), cluster.ID{id})
		if err := os.WriteFile(filepath.Join(s.dir, name), data, 0o600); err != nil {
			t.Fatal(err)
		}
		return name
	}

	var wanted []string
	for hour := -60; hour < 0; hour++ {
		wanted = append(wanted, put(hour, 2, whole)) // from before a restore
	}
	for hour := range 4 * 24 {
		if name := put(hour, 1, whole); hour == 22 || hour >= 47 {
			wanted = append(wanted, name)
		}
	}
	wanted = append(wanted, put(23, 1, whole[:len(whole)-1])) // the last of its day has broken off
	slices.Sort(wanted)

	warnings := 0
	kept, removed, err := ThinCopies(s.dir, func(error) { warnings++ })
	if err != nil || kept != 51 || removed != 45 || warnings != 1 || !slices.Equal(s.names(), wanted) {
		t.Errorf("%d kept, %d removed, %d warnings, %v: %q", kept, removed, warnings, err, s.names())
	}
}

func TestThinningFailsIfAllCopiesAreDamaged(t *testing.T) {
	s, whole := newServer(t, 1), smallBackup(t)
	for hour := range 4 * 24 {
		name := backupjob.FileName(time.Date(2020, 1, 1, hour, 0, 0, 0, time.UTC), s.status.ID)
		if err := os.WriteFile(filepath.Join(s.dir, name), whole[:len(whole)-1], 0o600); err != nil {
			t.Fatal(err)
		}
	}

	_, _, err := ThinCopies(s.dir, func(error) {})
	if err == nil || !strings.Contains(err.Error(), "all 96 backups") || len(s.names()) != 96 {
		t.Errorf("%v, and %d are kept", err, len(s.names()))
	}
}
