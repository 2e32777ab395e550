//go:build linux

package test

import (
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"

	"dems/test/internal/release"
)

// TestReleasedClientBesideOwnEvents runs programs with the Go client of each release that cannot parse own IDs
// and types, against a cluster that has them. expectMixedSale has the later ones.
func TestReleasedClientBesideOwnEvents(t *testing.T) {
	eachOf(t, release.All[:slices.Index(release.All, release.Introducing(3))], runBesideOwnEvents)
}

func runBesideOwnEvents(t *testing.T, r release.Release) {
	c := startDev(t, t.TempDir())
	c.expectLines(
		`{"op":"addEvent","eventType":"seminar","eventID":"TORM100531","capacity":5}`,
		`{"op":"addEvent","eventType":"seminar","eventID":"TORA100531","capacity":5,"endDate":"2031-05-11"}`,
		`{"op":"addType","eventType":"play"}`,
		`{"op":"addEvent","eventType":"play","eventID":"TORA100531","capacity":5}`,
		`{"op":"addEvent","eventType":"seminar","eventID":"TOR:talk","capacity":5,"date":"2031-05-10"}`,
		`{"op":"bookEvent","eventType":"play","eventID":"TORA100531","customerID":"TORC0001"}`,
		`{"op":"bookEvent","eventType":"seminar","eventID":"TOR:talk","customerID":"TORC0001"}`,
		`{"op":"bookEvent","eventType":"seminar","eventID":"TORM100531","customerID":"TORC:ann"}`,
		`{"op":"holdSeat","eventType":"seminar","eventID":"TORM100531","customerID":"TORC:bob"}`)
	c.waitBrowsed("TOR:talk")

	refusal := "upgrade_required"
	if r.Level == 1 { // that client does not know the code, but shows the detail
		refusal = "internal"
	}
	c.expectOutput(buildAgainst(t, r, "neighbour"), `booked
listed TORM100531 2
listed TORA100531 0
browsed TORM100531
browsed TORA100531
scheduled 1
guests `+refusal+` true
cancelled
removed 2
TORC0001 rebooked TORA100531
`)

	if r.Level >= 2 {
		c.expectOutput(buildAgainst(t, r, "follower"), `changed seminar/TORM100531
changed seminar/TORA100531
followed upgrade_required true
export upgrade_required true
`)
	}
}

func (c *members) expectOutput(program, want string) {
	c.t.Helper()
	if got := runProgram(c.t, program, c.url); got.status != 0 || got.stdout != want {
		c.t.Errorf("%v\nwant\n%s", got, want)
	}
}

// expectLines sends a batch as a manager in Toronto. Every line has to make something.
func (c *members) expectLines(lines ...string) {
	c.t.Helper()
	request, err := http.NewRequestWithContext(c.t.Context(), http.MethodPost, c.url+"/v1/batch",
		strings.NewReader(strings.Join(lines, "\n")))
	mustSucceed(c.t, err)
	request.Header.Set("Dems-User", "TORM0001")
	request.Header.Set("Content-Type", "application/x-ndjson")

	response, err := c.client.Do(request)
	mustSucceed(c.t, err)
	defer response.Body.Close()

	answers, err := io.ReadAll(response.Body)
	if err != nil || strings.Count(string(answers), `"status":201`) != len(lines) {
		c.t.Fatalf("%s(%v)", answers, err)
	}
}
