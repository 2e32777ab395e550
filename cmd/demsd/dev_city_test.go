package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// startWith prepares dataDir as demsd dev does when it is started with --city city and --zone zone. If city is "", both
// flags are omitted.
func startWith(t *testing.T, dataDir, city, zone string) (*dev, error) {
	t.Helper()
	d := newTestDev(t)
	d.dataDir, d.initialLevel = dataDir, 7
	d.cityGiven, d.cityFlag.Values, d.zone = city != "", []string{city}, zone
	if err := d.check(); err != nil {
		t.Fatal(err)
	}
	return d, d.checkMarker()
}

func TestDevRejectsWrongCityFlags(t *testing.T) {
	for flags, want := range map[string]string{
		"--city BRS=Bristol":                                 "must be used together",
		"--zone Europe/London":                               "must be used together",
		"--city Bristol --zone UTC":                          "--city: ",
		"--city BRS=Bristol,BTH=Bath --zone UTC":             "specify one city",
		"--city BRS=Bristol --zone Europe/Bristol":           "tz database",
		"--city BRS=Bristol --zone GMT":                      "Europe/London",
		"--city BRS=Bristol --zone UTC --cities BRS=Bristol": "cannot be combined",
	} {
		dir := filepath.Join(t.TempDir(), "data")
		arguments := append([]string{"dev", "--data-dir", dir, "--listen", "127.0.0.1:0"}, strings.Fields(flags)...)
		if status, _, stderr := runDemsd(t, arguments...); status != statusUsage || !strings.Contains(stderr, want) {
			t.Errorf("%s: status %d, %q, want %q", flags, status, stderr, want)
		}
	}
}

// TestRestartKnowsCityAndZone shows that a start without the flags can complete a first start that was interrupted
// before it applied the settings.
func TestRestartKnowsCityAndZone(t *testing.T) {
	dir := t.TempDir()
	for _, flags := range [][2]string{{"brs=Bristol", "europe/london"}, {}, {"BRS=Brizzle", "Europe/London"}, {}} {
		d, err := startWith(t, dir, flags[0], flags[1])
		if err != nil || d.cities != "BRS=Bristol" || d.city.String() != "BRS" || d.zone != "Europe/London" {
			t.Errorf("with %q: cities %s, city %s, zone %q, %v", flags, d.cities, d.city, d.zone, err)
		}
		if !d.isPending {
			t.Errorf("with %q: the settings count as applied", flags)
		}
	}
}

func TestCityFlagsThatContradictTheData(t *testing.T) {
	for name, test := range map[string]struct{ first, second, want string }{
		"another city":     {"BRS=Bristol", "BTH=Bath", "was created for BRS=Bristol, not for BTH"},
		"default settings": {"", "TOR=Toronto", "was created without --city and --zone"},
	} {
		dir, zone := t.TempDir(), ""
		if test.first != "" {
			zone = "UTC"
		}
		if _, err := startWith(t, dir, test.first, zone); err != nil {
			t.Fatal(err)
		}
		before := fingerprintTree(t, dir)

		if _, err := startWith(t, dir, test.second, "UTC"); err == nil || !strings.Contains(err.Error(), test.want) {
			t.Errorf("%s: %v, want %q", name, err, test.want)
		}
		if fingerprintTree(t, dir) != before {
			t.Errorf("%s: the data directory was changed", name)
		}
	}
}

// TestOnlyNewDevClusterIsPending replaces the nodes' data after a first start, and keeps dev.json.
func TestOnlyNewDevClusterIsPending(t *testing.T) {
	backup, of := backupFile(t)
	for name, test := range map[string]struct{ wasPending, isRestored, want bool }{
		"the data is deleted":                     {want: true},
		"a backup is restored":                    {isRestored: true},
		"a backup is restored after interruption": {wasPending: true, isRestored: true},
	} {
		dir := t.TempDir()
		d, err := startWith(t, dir, "TOR=Toronto", "UTC")
		if err != nil {
			t.Fatal(err)
		}
		d.isPending = test.wasPending
		if err := d.writeMarker(); err != nil {
			t.Fatal(err)
		}
		if test.isRestored {
			for _, id := range []string{"n1", "n2", "n3"} {
				wantRestored(t, of, "--from", backup, "--data-dir", filepath.Join(dir, id))
			}
		}

		if d, err = startWith(t, dir, "TOR=Toronto", "UTC"); err != nil || d.isPending != test.want {
			t.Errorf("%s: pending is %t, %v, want %t", name, d.isPending, err, test.want)
		}
	}
}

func TestFrontEndOfDevWaitsForSettings(t *testing.T) {
	d, err := startWith(t, t.TempDir(), "BRS=Bristol", "UTC")
	if err != nil {
		t.Fatal(err)
	}
	for _, variable := range d.frontEndProcess(0, d.listen, nil).environment {
		name, value, _ := strings.Cut(variable, "=")
		t.Setenv(name, value)
	}
	marker := pendingMarker(os.Getenv(pendingMarkerVariable))
	if checks := marker.checks(); len(checks) != 1 || checks[0].Err == nil {
		t.Errorf("before the settings: %v, want a failed check", checks)
	}

	d.isPending = false
	if err := d.writeMarker(); err != nil {
		t.Fatal(err)
	}
	if checks := marker.checks(); len(checks) != 0 {
		t.Errorf("after the settings: %v, want no check", checks)
	}
}
