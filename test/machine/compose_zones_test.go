//go:build linux

package machine

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"dems/backup"
	"dems/cluster"
	"dems/fsm"
	"dems/test/internal/harness"
)

// Vancouver has stayed at UTC-7 since March 2026. In older time zone databases, including the one in Go 1.26, it returns to
// UTC-8 every winter.
var (
	vancouver     = time.FixedZone("", -7*60*60)
	winterEvening = time.Date(2027, time.January, 15, 22, 0, 0, 0, vancouver)
)

// checkZones needs a machine whose tzdata is current, because make image copies it.
func checkZones(t *testing.T, c *composeCluster) {
	c.demsctl("city", "add", "VAN", "Vancouver", "--zone", "America/Vancouver")
	c.demsctl("settings", "--close-at-end")

	// The nodes' clocks cannot be set. But they close sales by the offsets in their state, which a backup contains.
	harness.Eventually(t, harness.ReadyDeadline, "a show in January closes at its end", func() error {
		// MomentOf converts local time to UTC, both in minutes since 1970.
		_, offsetSeconds := winterEvening.Zone()
		localMinutes := (winterEvening.Unix() + int64(offsetSeconds)) / 60
		if closes := time.Unix(60*c.offsetsOf("America/Vancouver").MomentOf(localMinutes), 0); !closes.Equal(winterEvening) {
			return fmt.Errorf("it closes at %v, want %v", closes.In(vancouver), winterEvening)
		}
		return nil
	})

	checkShowsAroundNow(t, c)
	checkLocalTimeOfMirror(t, c)
}

// offsetsOf returns the offsets that the cluster uses for zone.
func (c *composeCluster) offsetsOf(zone string) cluster.ZoneOffsets {
	path := filepath.Join(c.T.TempDir(), "zones.backup")
	c.demsctl("snapshot", "save", "--no-history", path)
	saved, err := os.ReadFile(path)
	harness.MustSucceed(c.T, err)
	reader, err := backup.NewReader(bytes.NewReader(saved))
	harness.MustSucceed(c.T, err)
	machine, err := fsm.Restore(reader.State(), reader.Head().Cities)
	harness.MustSucceed(c.T, err)

	_, all, _ := machine.Zones()
	for _, offsets := range all {
		if offsets.Zone == zone {
			return offsets
		}
	}
	return cluster.ZoneOffsets{}
}

// checkShowsAroundNow books a show in Vancouver that has just ended, and one that is about to. If the offset were wrong
// by an hour, one of the two results would change.
func checkShowsAroundNow(t *testing.T, c *composeCluster) {
	for left, isClosed := range map[time.Duration]bool{-20 * time.Minute: true, 20 * time.Minute: false} {
		end := time.Now().Add(left).In(vancouver)
		start := end.Add(-time.Hour)
		show := "seminar/VAN:until-" + end.Format("1504")
		c.demsctl("--user", "VANM0001", "event", "add", show, "--capacity", "3",
			"--date", start.Format(time.DateOnly), "--start-time", start.Format("15:04"), "--end-time", end.Format("15:04"))

		got, err := c.try(harness.Demsctl(), "--endpoint", c.URL, "--log-dir", t.TempDir(), "--user", "VANC0001", "book", show)
		if err != nil || (got.Status != 0) != isClosed || strings.Contains(got.Stderr, "sales_closed") != isClosed {
			t.Errorf("booking a show that ends in %v: %v, %v", left, got, err)
		}
	}
}

// checkLocalTimeOfMirror checks SQLite's localtime, which reads the zones without Go.
func checkLocalTimeOfMirror(t *testing.T, c *composeCluster) {
	volume := c.project + "-mirror"
	defer c.try("docker", "volume", "rm", volume)
	mirror := []string{
		"docker", "run", "--rm", "--network", "container:" + c.container("fe1"), "--volume", volume + ":/data",
		"--env", "DEMS_TOKEN=" + c.demsctl("token", "--user", "VANS:mirror"), "--env", "TZ=America/Vancouver",
		"--entrypoint", "demsmirror", c.image, "/data/sales.db",
	}
	c.run(mirror...) // creates the database

	query := fmt.Sprintf("select datetime(%d, 'unixepoch', 'localtime')", winterEvening.Unix())
	if got := c.run(append(mirror, "--query", query)...); !strings.Contains(got, winterEvening.Format(time.DateTime)) {
		t.Errorf("got %q, want %v", got, winterEvening)
	}
}
