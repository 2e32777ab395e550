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

// TestReleasedCopies opens the SQLite file and the PostgreSQL dump that each release has made, and continues them on that
// release's data directories. Those have changes that the copies lack.
func TestReleasedCopies(t *testing.T) {
	server := testpostgres.Start(t)
	t.Cleanup(server.Close)

	withMirror := slices.DeleteFunc(slices.Clone(release.All), func(r release.Release) bool { return !r.HasMirror() })
	harness.EachOf(t, withMirror, func(t *testing.T, r release.Release) {
		file, schema := (&mirror{t: t}).withNewDatabase(), (&mirror{t: t, postgres: server}).withNewDatabase()
		harness.MustSucceed(t, os.WriteFile(file.target, unzipped(t, r, "sales.db.gz"), 0o600))
		server.Load(t, schema.target, bytes.NewReader(unzipped(t, r, "sales.sql.gz")))

		directory := t.TempDir()
		harness.MustSucceed(t, release.Unpack(harness.ReleasedFile(r, "folders.tar.gz"), directory))
		c := harness.StartDev(t, directory)
		c.Demsctl("cluster", "upgrade", "--yes")
		sell(&c.Cluster, 1, 1)

		// An export has neither ended tickets nor times, so a copy that had started over would lack these.
		const past = `select number, booked_at, ended_at, end_reason from tickets
			where end_reason in ('cancelled', 'replaced', 'transferred') and customer_id in ('VANC:ann', 'VANC:di') order by number`
		const trip = "select count(*), count(sold_on) from tickets where customer_id in ('VANC:school', 'TORC:1')"
		for _, m := range []*mirror{file, schema} {
			m.use(&c.Cluster)
			before := m.query(past)
			if got := m.query(trip); got != "12 0" || before == "" {
				t.Fatalf("the released copy has the counts %s, and the ended tickets %q", got, before)
			}

			m.expect(0)
			m.expect(0, "--verify")
			if got, after := m.query(trip), m.query(past); got != "15 3" || after != before {
				t.Errorf("the copy has the counts %s, want 15 3, and the ended tickets\n%s\nwant\n%s", got, after, before)
			}
		}
	})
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
