//go:build linux

package release

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"dems"
	"dems/client"
	"dems/test/internal/harness"
	"dems/test/internal/release"
)

// TestReleasedDemsctlBesideOfflineDoors runs the demsctl of each release from 0.9.0 on, and so its Go client and its relay,
// against a restored cluster that has done everything of level 9, and has contacts.
func TestReleasedDemsctlBesideOfflineDoors(t *testing.T) {
	const lowestLevel = 8 // that of 0.9.0
	harness.EachOf(t, releasesFrom(lowestLevel), func(t *testing.T, r release.Release) {
		old, directory := filepath.Join(harness.ReleasedPrograms(t, r), "demsctl"), t.TempDir()
		saved := harness.StartDevOf(t, 1, t.TempDir()).SaveBackup(filepath.Join(t.TempDir(), "backup"))
		saved.Restore(t, "--data-dir", filepath.Join(directory, "n1"))
		c := harness.StartDevOf(t, 1, directory)
		useContacts(&c.Cluster)
		scannedAt := useLevel9(&c.Cluster)
		run := func(line string) harness.Outcome {
			arguments := append([]string{"DEMS_KEY=" + c.TokenKey(), old}, strings.Fields(line)...)
			return harness.RunProgram(t, "env", append(arguments, "--endpoint", c.URL, "--log-dir", "none", "--timeout", "1m")...)
		}

		scannedSecond := scannedAt[:len(time.DateTime)] // without the milliseconds
		// The order "late" is that of useLevel9. Ann Côté can be found by her name, but only a demsctl that knows
		// contacts may show it, and only in a search.
		for _, step := range []struct{ line, want string }{
			{"settings --monthly-limit 7", "7"}, // must leave offlineDoors alone
			{"cluster status", "n1"},
			{"--user TORM0001 -o json order show late --customer TORC:ann", scannedSecond},
			{"--user TORM0001 ticket find late", "TORC:ann"},
			{"--user TORM0001 ticket find cote", "TORC:ann"},
			{"snapshot save " + filepath.Join(t.TempDir(), "contacts.backup"), "contacts.backup"},
			{"--user TORM0001 order put late seminar/TOR:doors=3 --customer TORC:ann", "order late"},
			{"--user TORM0001 export bookings --format ndjson", `"seats":3`},
			{"-o json changes", scannedSecond},
		} {
			got := run(step.line)
			mayShowName := r.HasContacts() && strings.Contains(step.line, "ticket find")
			if got.Status != 0 || strings.Contains(got.Stdout, "Côté") && !mayShowName || !strings.Contains(got.Stdout, step.want) {
				t.Errorf("%s: %v\nwant %s", step.line, got, step.want)
			}
		}

		if settings := c.Demsctl("-o", "json", "settings"); !strings.Contains(settings, `"offlineDoors":true`) {
			t.Errorf("the release has changed a setting that it doesn't know: %s", settings)
		}
		expectAllRelayed(&c.Cluster, old)
	})
}

// releasesFrom returns the releases with at least level whose binaries are available, including one that doesn't know the
// highest level.
func releasesFrom(level int) []release.Release {
	releases := harness.BuiltReleasesAt(level, harness.HighestLevel)
	if !slices.Contains(releases, harness.PreviousLevelRelease) {
		releases = append(releases, harness.PreviousLevelRelease)
	}
	return releases
}

// useLevel9 turns offline doors on, and sends what a scanner has done while it was offline. It returns the time of the one
// check-in that remains, with milliseconds.
func useLevel9(c *harness.Cluster) string {
	t := c.T
	c.Demsctl("settings", "--offline-doors")
	c.Script(harness.Demsctl(), "event add seminar/TOR:doors --date 2099-01-01 --capacity 9 --seats-per-customer 4")

	manager, _ := dems.ParseUserID("TORM0001")
	customer, _ := dems.ParseUserID("TORC:ann")
	api, err := client.New(client.Config{Endpoints: []string{c.URL}, User: manager, Token: c.Tokens(), Timeout: time.Minute})
	harness.MustSucceed(t, err)
	defer api.Close()

	event := dems.KeyOf("seminar", dems.EventID{City: manager.City, Name: "doors"})
	const holdSeconds = 0 // books immediately
	sold, err := api.PutOrder(t.Context(), customer, "late", []dems.Item{{Event: event, Seats: 2}}, holdSeconds)
	harness.MustSucceed(t, err)

	scannedAt := time.Now().Add(-time.Hour).Truncate(time.Millisecond).UTC()
	// The first guest enters and leaves. The check-in of the second is undone.
	for i, ops := range [][]dems.Op{{dems.CheckIn, dems.CheckOut}, {dems.CheckIn, dems.UndoCheckIn}} {
		ticket := dems.Party{Ticket: sold.Order.Items[0].Tickets[i].Number}
		for _, op := range ops {
			_, err := api.Do(t.Context(), dems.Command{Op: op, Event: event, Party: ticket, ScannedAt: scannedAt})
			harness.MustSucceed(t, err)
		}
	}
	return scannedAt.Format("2006-01-02T15:04:05.000Z")
}

// useContacts stores two contacts and erases one. None of that appears in the change feed.
func useContacts(c *harness.Cluster) {
	manager, _ := dems.ParseUserID("TORM0001")
	ann, _ := dems.ParseUserID("TORC:ann")
	bob, _ := dems.ParseUserID("TORC:bob")
	api, err := client.New(client.Config{Endpoints: []string{c.URL}, User: manager, Token: c.Tokens(), Timeout: time.Minute})
	harness.MustSucceed(c.T, err)
	defer api.Close()

	_, err = api.WriteContacts(c.T.Context(), []dems.ContactWrite{
		{Customer: ann, Name: "Ann Côté", Email: "ann@example.org", SignIn: new(true)}, {Customer: bob, Name: "Bob Côté"},
	})
	harness.MustSucceed(c.T, err)
	_, err = api.EraseContact(c.T.Context(), bob)
	harness.MustSucceed(c.T, err)
}
