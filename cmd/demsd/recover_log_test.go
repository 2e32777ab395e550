package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"dems/cluster"
	"dems/internal/stored/backupjob"
)

func TestParseCut(t *testing.T) {
	now, zone := time.Date(2031, 3, 5, 20, 0, 0, 0, time.UTC), time.FixedZone("", -5*60*60)
	for text, want := range map[string]uint64{"812": 812, "000000000017": 17, "1_000": 1000, "20310305": 20310305} {
		if cut, err := parseCut(text, now); err != nil || cut.Index != want || cut.Time != nil {
			t.Errorf("%s: %+v, %v, want the index %d", text, cut, err, want)
		}
	}
	for text, needsZone := range map[string]bool{
		"2031-03-05 14:05": true, "2031-03-05 2:05 pm": true, "2031-03-05T19:05:00Z": false, "2031-03-05 20:05 +01:00": false,
		"55m": false,
	} {
		cut, err := parseCut(text, now)
		if err != nil || cut.NeedsZone() != needsZone || !cut.Time(zone).Equal(now.Add(-55*time.Minute)) {
			t.Errorf("%s: %v, want 19:05 UTC, and that it needs a zone: %t", text, err, needsZone)
		}
	}
	for _, text := range []string{"", "0", "-3", "14:05", "05/03/2031", "2031-02-30 10:00", "99999999999999999999999"} {
		if _, err := parseCut(text, now); err == nil {
			t.Errorf("%q is accepted", text)
		}
	}
}

func TestRecoverNeedsOneSource(t *testing.T) {
	for flags, want := range map[string]string{
		"--to x": "--data-dir", "--log l --to x": "--backups", "--backups b --check": "--log", "--backups b --log l": "--to",
		"--backups b --log l --check --to x": "--check", "--data-dir d --check": "--check", "--data-dir d --log l": "either",
	} {
		status, _, stderr := runDemsd(t, append([]string{"recover"}, strings.Fields(flags)...)...)
		if status != statusUsage || !strings.Contains(stderr, want) {
			t.Errorf("%s: status %d, %s", flags, status, stderr)
		}
	}
}

func TestAlarmOfTheContinuousBackup(t *testing.T) {
	stamp, unit := filepath.Join(t.TempDir(), "stamp"), filepath.Join(t.TempDir(), "unit")
	watch := &serverWatch{backupStamp: stamp, started: time.Now().Add(-time.Hour)}
	expect := func(what string, err error, want bool) {
		t.Helper()
		problems := cluster.NewProblems(watch.backupProblems()...)
		if err != nil || problems.Has(cluster.BackupOverdue) != want {
			t.Errorf("%s: %v, %v, want an alarm: %t", what, problems, err, want)
		}
	}

	expect("only hourly backups", os.WriteFile(stamp, nil, 0o600), false)
	expect("before the first file", backupjob.SetProgress(stamp, watch.started), false)
	expect("the first file", backupjob.BeginProgress(stamp), false)
	expect("4 minutes behind", backupjob.SetProgress(stamp, time.Now().Add(-4*time.Minute)), false)
	expect("in the future", backupjob.SetProgress(stamp, time.Now().Add(time.Hour)), true)
	expect("5 minutes behind", backupjob.SetProgress(stamp, time.Now().Add(-5*time.Minute)), true)
	expect("another file", backupjob.BeginProgress(stamp), true)
	expect("disabled", os.Symlink(unit, stamp+".log-enabled"), false)
	expect("enabled", os.WriteFile(unit, nil, 0o600), true)
	watch.started = time.Now().Add(time.Minute)
	expect("the machine has just started", nil, false)
}
