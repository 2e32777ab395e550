package main

import (
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"dems/cluster"
	"dems/internal/stored/backupjob"
)

func wantProblem(t *testing.T, w *serverWatch, want string) {
	t.Helper()
	got := cluster.NewProblems(w.bulletin().Problems...).String()
	if code, _, _ := strings.Cut(got, ":"); code != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestProblemsOfBackups(t *testing.T) {
	w := &serverWatch{backupStamp: filepath.Join(t.TempDir(), "stamp"), started: time.Now(), certificates: &certificates{}}
	touch := func(suffix string, ago time.Duration) {
		path, at := w.backupStamp+suffix, time.Now().Add(-ago)
		if err := errors.Join(os.WriteFile(path, nil, 0o600), os.Chtimes(path, at, at)); err != nil {
			t.Fatal(err)
		}
	}

	wantProblem(t, w, "")
	w.started = w.started.Add(-2 * time.Hour)
	wantProblem(t, w, "backup_overdue")
	touch(failedSuffix, 3*time.Hour)
	wantProblem(t, w, "backup_failing")
	touch("", 2*time.Hour)
	wantProblem(t, w, "backup_overdue")
	touch("", time.Hour)
	wantProblem(t, w, "")
	touch(failedSuffix, 0)
	wantProblem(t, w, "backup_failing")

	const nextMonth = -30 * 24 * time.Hour // left from a wrong clock
	touch("", nextMonth)
	wantProblem(t, w, "backup_failing")
	touch(failedSuffix, 3*time.Hour)
	wantProblem(t, w, "backup_overdue")
	touch(failedSuffix, nextMonth)
	touch("", 0)
	wantProblem(t, w, "")
}

func TestProblemOfShortBackups(t *testing.T) {
	w := &serverWatch{backupStamp: filepath.Join(t.TempDir(), "stamp"), started: time.Now(), certificates: &certificates{}}
	for _, step := range [][2]string{{"No new backup fits.", "backups_short"}, {"", ""}} {
		if err := backupjob.SetShortage(w.backupStamp, step[0]); err != nil {
			t.Fatal(err)
		}
		wantProblem(t, w, step[1])
	}

	// The file is empty if the disk was too full for the backup job to write its message.
	if err := os.WriteFile(w.backupStamp+".short", nil, 0o600); err != nil {
		t.Fatal(err)
	}
	wantProblem(t, w, "backups_short")
}

func TestSpareFrontEndMayStop(t *testing.T) {
	for _, isSpare := range []bool{false, true} {
		w := &serverWatch{backupStamp: filepath.Join(t.TempDir(), "stamp"), isSpare: isSpare, certificates: &certificates{}}
		if got := w.bulletin().IsPermanent; got == isSpare {
			t.Errorf("with --spare=%t, the front end is permanent: %t", isSpare, got)
		}
	}
}

func TestProblemsOfCertificates(t *testing.T) {
	for days, want := range map[int]string{22: "", 20: "certificate_ending", -1: "certificate_expired"} {
		all := &certificates{logger: slog.New(slog.DiscardHandler), registry: newRegistry()}
		all.add("clients", &plannedCertificate{expires: time.Now().AddDate(0, 0, days)})
		wantProblem(t, &serverWatch{certificates: all}, want)
	}
}
