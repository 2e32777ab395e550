//go:build linux

package reliability

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"dems/test/internal/harness"
	"dems/test/testscale"
)

// TestUnreadLists requests very long lists on many connections and reads none of them. Other
// clients get their lists, and no server needs much memory.
func TestUnreadLists(t *testing.T) {
	const readers, readersPerManager, maxMemory = 64, 4, 1 << 30
	const firstManager = 100 // the other clients use lower numbers
	events := testscale.Of(5_000, 320_000)
	c := harness.StartProcesses(t, 3)
	c.AddEvents(events)
	watched := watchGrowth(c, c.Processes()...)
	for number := range readers {
		token := c.NewUserClient(fmt.Sprintf("TORM%04d", firstManager+number/readersPerManager), 1).Token
		connection, err := net.Dial("tcp", strings.TrimPrefix(c.URL, "http://"))
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = connection.Close() })
		_ = connection.(*net.TCPConn).SetReadBuffer(4 << 10) // small, so that the front end's writes soon block
		if _, err := fmt.Fprintf(connection,
			"GET /v1/events/seminar HTTP/1.1\r\nHost: localhost\r\nAuthorization: Bearer %s\r\n\r\n", token); err != nil {
			t.Fatal(err)
		}
	}
	tr := harness.NewTraffic(t, 8, c.REST())
	tr.Start()
	tr.WaitFor(200)
	reader := c.NewUserClient("TORM0001", 1)
	for range 3 {
		begin := time.Now()
		ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
		if status := reader.Ask(ctx, http.MethodGet, c.URL+"/v1/events/seminar", ""); status != http.StatusOK {
			t.Errorf("a list that is read: status %d after %v", status, time.Since(begin))
		}
		cancel()
		t.Logf("a list of %d events in %v", events, time.Since(begin))
	}
	tr.WaitFor(400)
	tr.Finish()
	tr.Verify()
	tr.ExpectClean()
	watched.Finish()
	for name, series := range watched.memory {
		most := int64(0)
		for _, bytes := range series {
			most = max(most, bytes)
		}
		t.Logf("%s: at most %.0f MiB", name, mebibytes(most))
		if most > maxMemory {
			t.Errorf("%s took %.0f MiB", name, mebibytes(most))
		}
	}
}
