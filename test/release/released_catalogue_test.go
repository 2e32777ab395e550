//go:build linux

package release

import (
	"io"
	"net/http"
	"strings"
	"testing"

	"dems/test/internal/harness"
	"dems/test/internal/release"
)

// TestReleasedClientBesideOwnEvents runs programs with the Go client of each release that cannot parse custom IDs and
// types, against a cluster that has them. expectMixedSale covers the later releases.
func TestReleasedClientBesideOwnEvents(t *testing.T) {
	harness.EachOf(t, harness.BuiltReleasesAt(1, 2), runBesideOwnEvents)
}

func runBesideOwnEvents(t *testing.T, r release.Release) {
	c := harness.StartDev(t, t.TempDir())
	mustCreateInBatch(&c.Cluster,
		`{"op":"addEvent","eventType":"seminar","eventID":"TORM100531","capacity":5}`,
		`{"op":"addEvent","eventType":"seminar","eventID":"TORA100531","capacity":5,"endDate":"2031-05-11"}`,
		`{"op":"addType","eventType":"play"}`,
		`{"op":"addEvent","eventType":"play","eventID":"TORA100531","capacity":5}`,
		`{"op":"addEvent","eventType":"seminar","eventID":"TOR:talk","capacity":5,"date":"2031-05-10"}`,
		`{"op":"bookEvent","eventType":"play","eventID":"TORA100531","customerID":"TORC0001"}`,
		`{"op":"bookEvent","eventType":"seminar","eventID":"TOR:talk","customerID":"TORC0001"}`,
		`{"op":"bookEvent","eventType":"seminar","eventID":"TORM100531","customerID":"TORC:ann"}`,
		`{"op":"holdSeat","eventType":"seminar","eventID":"TORM100531","customerID":"TORC:bob"}`)
	c.WaitBrowsed("TOR:talk")

	refusal := "upgrade_required"
	if r.Level == 1 { // that client does not know the code, but shows the detail
		refusal = "internal"
	}

	// testdata/neighbour prints a line for each result. Lists hide the play and TOR:talk from it.
	expectOutput(&c.Cluster, buildAgainst(t, r, "neighbour"), joinLines(
		"booked",              // TORM100531, for TORC0001
		"listed TORM100531 2", // booked by TORC:ann and TORC0001
		"listed TORA100531 0",
		"browsed TORM100531",
		"browsed TORA100531",
		"scheduled 1",                  // the other two bookings of TORC0001 are hidden
		"guests "+refusal+" true",      // the list has a custom ID; true: the error says "too old"
		"cancelled",                    // the play, by its ID alone
		"removed 2",                    // TORM100531, with its two bookings
		"TORC0001 rebooked TORA100531", // TORC:ann is hidden
	))

	if r.Level >= 2 {
		// testdata/follower reads the change feed up to the custom type, and then tries an export. Both fail with "too
		// old".
		expectOutput(&c.Cluster, buildAgainst(t, r, "follower"), joinLines(
			"changed seminar/TORM100531",
			"changed seminar/TORA100531",
			"followed upgrade_required true",
			"export upgrade_required true",
		))
	}
}

func joinLines(lines ...string) string { return strings.Join(lines, "\n") + "\n" }

func expectOutput(c *harness.Cluster, program, want string) {
	c.T.Helper()
	if got := harness.RunProgram(c.T, program, c.URL); got.Status != 0 || got.Stdout != want {
		c.T.Errorf("%v\nwant\n%s", got, want)
	}
}

// mustCreateInBatch sends a batch stream as a manager in Toronto. Every line must return 201 Created.
func mustCreateInBatch(c *harness.Cluster, lines ...string) {
	c.T.Helper()
	request, err := http.NewRequestWithContext(c.T.Context(), http.MethodPost, c.URL+"/v1/batch",
		strings.NewReader(strings.Join(lines, "\n")))
	harness.MustSucceed(c.T, err)
	request.Header.Set("Dems-User", "TORM0001")
	request.Header.Set("Content-Type", "application/x-ndjson")

	response, err := c.Client.Do(request)
	harness.MustSucceed(c.T, err)
	defer response.Body.Close()

	answers, err := io.ReadAll(response.Body)
	if err != nil || strings.Count(string(answers), `"status":201`) != len(lines) {
		c.T.Fatalf("%s(%v)", answers, err)
	}
}
