package rotation

import (
	"context"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"dems/client"
	"dems/cluster"
)

// source saves empty files. It calls meanwhile during a backup.
type source struct {
	status    client.ClusterView
	view      client.BackupView
	meanwhile func()
}

func newSource(id byte) *source {
	s := &source{meanwhile: func() {}}
	s.status.ID = cluster.ID{id}
	return s
}

func (s *source) ClusterStatus(context.Context) (*client.ClusterView, error) {
	return new(s.status), nil
}

func (s *source) SaveBackup(_ context.Context, path string, _ client.SaveOptions) (*client.BackupView, error) {
	s.meanwhile()
	return &s.view, os.WriteFile(path, nil, 0o600)
}

// rotate saves and thins some times, with a pause after each, and returns the names in the folder.
func (s *source) rotate(t *testing.T, dir string, times int, pause time.Duration) []string {
	t.Helper()
	for range times {
		saved, err := Save(t.Context(), s, dir)
		if err == nil {
			err = saved.Thin()
		}
		if err != nil {
			t.Fatal(err)
		}
		time.Sleep(pause)
	}

	names, _ := fs.Glob(os.DirFS(dir), "*")
	return names
}

func TestRule(t *testing.T) {
	synctest.Test(t, func(t *testing.T) { // begins on 1 January 2000
		dir, s := t.TempDir(), newSource(1)
		s.rotate(t, dir, 366+28, 24*time.Hour)
		names := s.rotate(t, dir, 3*24, time.Hour)

		if len(names) != 11+28+48 {
			t.Fatalf("%d backups are kept: %q", len(names), names)
		}
		for i, hour := range map[int]string{
			0: "2000-02-29T00", 10: "2000-12-31T00", 11: "2001-01-02T00", 38: "2001-01-29T23", 39: "2001-01-30T00",
		} {
			if want := "dems-" + hour + "0000Z" + suffix(s.status.ID); names[i] != want {
				t.Errorf("backup %d is %s, want %s", i, names[i], want)
			}
		}
	})
}

func TestBackupsOfAClockThatWasAheadDisplaceNone(t *testing.T) {
	dir, s := t.TempDir(), newSource(1)
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(365 * 24 * time.Hour)
		s.rotate(t, dir, 48, time.Hour)
	})
	synctest.Test(t, func(t *testing.T) {
		if names := s.rotate(t, dir, 50, time.Minute); len(names) != 48+48 {
			t.Errorf("%d backups are kept: %q", len(names), names)
		}
	})
}

// An empty box office that was started by mistake has another ID.
func TestAnotherClustersBackupsStay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		before := newSource(1).rotate(t, dir, 5, 0)
		after := newSource(2).rotate(t, dir, 60, time.Second)
		isGone := func(name string) bool { return !slices.Contains(after, name) }
		if len(after) != 5+48 || slices.ContainsFunc(before, isGone) {
			t.Errorf("before: %q\nafter: %q", before, after)
		}
	})
}

func TestDoubtfulBackupsThinNothing(t *testing.T) {
	partial, newer := newSource(1), newSource(1)
	partial.view.History.Missing, newer.view.Newer = 1, true
	for name, s := range map[string]*source{"no ID": newSource(0), "partial": partial, "newer": newer} {
		if kept := len(s.rotate(t, t.TempDir(), 50, 0)); kept != 50 {
			t.Errorf("%s: %d of 50 are kept", name, kept)
		}
	}
}

func TestDisturbedBackupsLeaveNothing(t *testing.T) {
	dir, s := t.TempDir(), newSource(1)
	if err := os.WriteFile(filepath.Join(dir, unfinished+".123.tmp"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	s.meanwhile = func() {
		if _, err := Save(t.Context(), newSource(1), dir); err == nil {
			t.Error("two backups are saved at once")
		}
		s.status.ID = cluster.ID{2}
	}

	_, err := Save(t.Context(), s, dir)
	if left, _ := os.ReadDir(dir); err == nil || len(left) > 0 {
		t.Errorf("a backup beside a restore ends with %v, and leaves %v", err, left)
	}
}
