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
	"dems/test/internal/release"
)

func TestRelaysPassAnArchiveOn(t *testing.T) {
	t.Parallel()
	newest := filepath.Join(harness.ReleasedPrograms(t, release.All[len(release.All)-1]), "demsctl")
	expectArchiveRelayed(t, true, newest, harness.Demsctl())
}

// expectArchiveRelayed has each demsctl, and so its Go client and its relay, read a feed with archived events. One of the
// events shortens more orders than the receiver accepts in one message. Only a client that knowsArchives can read the
// value of the field bookings.
func expectArchiveRelayed(t *testing.T, knowsArchives bool, demsctls ...string) {
	const subscribers, largestBody = 400, 16 << 10

	c := harness.StartDev(t, t.TempDir())
	c.Script(harness.Demsctl(),
		"event add seminar/TORM100519 --capacity 9",
		"event add seminar/TORM110519 --capacity 999",
		"event add seminar/TORM100599 --capacity 999",
		"order put abo seminar/TORM100519=1 seminar/TORM100599=1 --customer TORC:ann")
	var orders []string
	for i := range subscribers {
		orders = append(orders, fmt.Sprintf(`{"op":"putOrder","customerID":"TORC:%d","orderID":"subscription","items":[`+
			`{"eventType":"seminar","eventID":"TORM110519","seats":1},{"eventType":"seminar","eventID":"TORM100599","seats":1}]}`, i))
	}
	expectLines(&c.Cluster, orders...)
	c.Script(harness.Demsctl(),
		"event remove seminar/TORM100519 --bookings archive",
		"event remove seminar/TORM110519 --bookings archive",
		"book seminar/TORM100599 --customer TORC:later")

	for _, demsctl := range demsctls {
		read := harness.RunProgram(t, demsctl, "changes", "--endpoint", c.URL)
		_, afterwards, _ := strings.Cut(read.Stdout, "removeEvent")
		if read.Status != 0 || !strings.Contains(afterwards, "TORC:later") || strings.Contains(afterwards, "cancelled") {
			t.Errorf("%s reads, with status %d and %s:\n%.2000s", demsctl, read.Status, read.Stderr, afterwards)
		}

		_, archived, _ := strings.Cut(relayed(t, demsctl, c.URL, largestBody), `"op":"removeEvent"`)
		isWhole := strings.Count(archived, `"orderID":"subscription"`) == subscribers && strings.Contains(archived, `"parts":`)
		hasSmall := strings.Contains(archived, `"archived":{"tickets":1,"used":0,"orders":[{"customerID":"TORC:ann","orderID":"abo"`)
		if !isWhole || !hasSmall || !strings.Contains(archived, "TORC:later") || strings.Contains(archived, "cancelled") {
			t.Errorf("%s relays:\n%.2000s", demsctl, archived)
		}
		if hasPolicy := strings.Contains(archived, `"bookings":`); hasPolicy != knowsArchives {
			t.Errorf("%s relays the field bookings: %t, want %t:\n%.2000s", demsctl, hasPolicy, knowsArchives, archived)
		}
	}
}

// relayed returns all messages that the relay of a demsctl gets accepted by a receiver that takes only so many bytes.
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
