//go:build linux

package release

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"dems/test/internal/harness"
)

// TestRelaysPassAnArchiveOn has the demsctl of each version print and relay a change feed in which two past events are
// archived. One is in a single order. The other is in so many that its change exceeds largestBody, and must be relayed in
// parts. No ticket may appear as cancelled, and a later booking must arrive.
func TestRelaysPassAnArchiveOn(t *testing.T) {
	t.Parallel()
	const subscribers, largestBody = 400, 16 << 10

	c := harness.StartDevOf(t, 1, t.TempDir())
	// The first two events are in 2019. Every order also has a seat in 2099, so it outlives the archiving.
	c.Script(harness.Demsctl(),
		"event add seminar/TORM100519 --capacity 9",
		"event add seminar/TORM110519 --capacity 999",
		"event add seminar/TORM100599 --capacity 999",
		"order put small seminar/TORM100519=1 seminar/TORM100599=1 --customer TORC:ann")
	var orders []string
	for i := range subscribers {
		orders = append(orders, fmt.Sprintf(`{"op":"putOrder","customerID":"TORC:%d","orderID":"subscription","items":[`+
			`{"eventType":"seminar","eventID":"TORM110519","seats":1},{"eventType":"seminar","eventID":"TORM100599","seats":1}]}`, i))
	}
	mustCreateInBatch(&c.Cluster, orders...)
	c.Script(harness.Demsctl(),
		"event remove seminar/TORM100519 --bookings archive",
		"event remove seminar/TORM110519 --bookings archive",
		"book seminar/TORM100599 --customer TORC:later")

	for _, demsctl := range []string{lastReleased(t, "demsctl"), harness.Demsctl()} {
		read := harness.RunProgram(t, demsctl, "changes", "--endpoint", c.URL)
		_, afterwards, _ := strings.Cut(read.Stdout, "removeEvent")
		if read.Status != 0 || !strings.Contains(afterwards, "TORC:later") || strings.Contains(afterwards, "cancelled") {
			t.Errorf("%s reads, with status %d and %s:\n%.2000s", demsctl, read.Status, read.Stderr, afterwards)
		}

		_, archived, _ := strings.Cut(relayed(t, demsctl, c.URL, largestBody), `"op":"removeEvent"`)
		hasAllParts := strings.Count(archived, `"orderID":"subscription"`) == subscribers && strings.Contains(archived, `"parts":`)
		hasSmallOrder := strings.Contains(archived, `"archived":{"tickets":1,"used":0,"orders":[{"customerID":"TORC:ann","orderID":"small"`)
		if !hasAllParts || !hasSmallOrder || !strings.Contains(archived, "TORC:later") || strings.Contains(archived, "cancelled") {
			t.Errorf("%s relays:\n%.2000s", demsctl, archived)
		}
		if !strings.Contains(archived, `"bookings":"archive"`) {
			t.Errorf("%s relays no policy for the bookings:\n%.2000s", demsctl, archived)
		}
	}
}

// relayed runs the relay of demsctl against a receiver that rejects bodies above largest bytes, and returns the
// accepted ones.
func relayed(t *testing.T, demsctl, endpoint string, largest int) string {
	var mu sync.Mutex
	var accepted strings.Builder
	receiver := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, request *http.Request) {
		body, err := io.ReadAll(request.Body)
		if err != nil || len(body) > largest {
			w.WriteHeader(http.StatusRequestEntityTooLarge)
			return
		}

		mu.Lock()
		defer mu.Unlock()
		accepted.Write(body)
	}))
	defer receiver.Close()

	folder := t.TempDir()
	secret := filepath.Join(folder, "secret")
	harness.MustSucceed(t, os.WriteFile(secret, []byte(harness.RelaySecret), 0o600))
	relay := harness.RunProgram(t, demsctl, "changes", "--endpoint", endpoint, "--post", receiver.URL,
		"--cursor", filepath.Join(folder, "cursor"), "--secret-file", secret)
	if relay.Status != 0 {
		t.Errorf("%s: %v", demsctl, relay)
	}

	mu.Lock()
	defer mu.Unlock()
	return accepted.String()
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
