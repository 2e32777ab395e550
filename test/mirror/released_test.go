//go:build linux

package mirror

import (
	"bytes"
	"compress/gzip"
	"io"
	"os"
	"slices"
	"testing"

	"dems/test/internal/harness"
	"dems/test/internal/release"
	"dems/test/testpostgres"
)

// TestReleasedCopies opens the SQLite file and the PostgreSQL dump that each release has made, and continues them on
// that release's data directories. Those have changes that the copies lack. All of this data comes from
// test/frozen/regenerate.sh.
func TestReleasedCopies(t *testing.T) {
	server := testpostgres.Start(t)
	t.Cleanup(server.Close)

	withMirror := slices.DeleteFunc(slices.Clone(release.All), func(r release.Release) bool { return !r.HasMirror() })
	harness.EachOf(t, withMirror, func(t *testing.T, r release.Release) {
		sqlite, postgres := (&mirror{t: t}).withNewDatabase(), (&mirror{t: t, postgres: server}).withNewDatabase()
		harness.MustSucceed(t, os.WriteFile(sqlite.target, unzipped(t, r, "sales.db.gz"), 0o600))
		server.Load(t, postgres.target, bytes.NewReader(unzipped(t, r, "sales.sql.gz")))

		directory := t.TempDir()
		harness.MustSucceed(t, release.Unpack(harness.ReleasedFile(r, "folders.tar.gz"), directory))
		c := harness.StartDev(t, directory)
		sell(&c.Cluster, customerRange{first: 1, last: 1})

		// A new copy starts from an export, which has neither cancelled tickets nor times. So these rows survive only
		// if demsmirror continues the released copy.
		const past = `select number, booked_at, ended_at, end_reason from tickets
			where end_reason in ('cancelled', 'replaced', 'transferred') and customer_id in ('VANC:ann', 'VANC:di') order by number`
		// This counts tickets, and those with a date of sale. The released copy has a school's 12 tickets from an
		// export, without dates. The change feed adds 3 with dates: 2 more for the school, and the one sold above.
		const trip = "select count(*), count(sold_on) from tickets where customer_id in ('VANC:school', 'TORC:1')"
		for _, m := range []*mirror{sqlite, postgres} {
			m.use(&c.Cluster)
			before := m.query(past)
			if got := m.query(trip); got != "12 0" || before == "" {
				t.Fatalf("the released copy has the counts %s, and the ended tickets %q", got, before)
			}

			m.run(exitOK)
			m.run(exitOK, "--verify")
			if got, after := m.query(trip), m.query(past); got != "15 3" || after != before {
				t.Errorf("the copy has the counts %s, want 15 3, and the ended tickets\n%s\nwant\n%s", got, after, before)
			}
		}
		if r.HasContacts() {
			expectGuestsWithoutContacts(t, sqlite, postgres)
		}
	})
}

// expectGuestsWithoutContacts checks that the copies have the tickets of the fair's five guests, of whom one has an
// account and two were erased. A copy can't forget a person, so it must have no name or address.
func expectGuestsWithoutContacts(t *testing.T, sqlite, postgres *mirror) {
	const guests = "select count(*) from tickets t join events e on e.id = event_ref where event_id = 'VAN:fair' and t.ended_at is null"
	for _, m := range []*mirror{sqlite, postgres} {
		if got := m.query(guests); got != "5" {
			t.Errorf("the fair has %s tickets, want 5", got)
		}
	}

	stored, err := os.ReadFile(sqlite.target)
	harness.MustSucceed(t, err)
	for text, want := range map[string]bool{"VANC:account-": true, "Côté": false, "@example.": false} {
		if got := bytes.Contains(stored, []byte(text)); got != want {
			t.Errorf("the SQLite file contains %q: %t, want %t", text, got, want)
		}
	}
}

func unzipped(t *testing.T, r release.Release, name string) []byte {
	file, err := os.Open(harness.ReleasedFile(r, name))
	harness.MustSucceed(t, err)
	defer file.Close()

	reader, err := gzip.NewReader(file)
	harness.MustSucceed(t, err)
	data, err := io.ReadAll(reader)
	harness.MustSucceed(t, err)
	return data
}
