//go:build linux

package test

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"dems"
	"dems/client"

	"golang.org/x/sync/errgroup"
)

// TestUnreadLists requests very long lists on many connections and reads none of them. Other
// clients get their lists, and no server needs much memory.
func TestUnreadLists(t *testing.T) {
	const readers, maxMemory = 64, 1 << 30
	events := scale(5_000, 320_000)
	c := startProcesses(t, 3)
	c.addEvents(events)
	watched := watchGrowth(c, c.processes()...)
	for number := range readers {
		token := c.newUserClient(fmt.Sprintf("TORM%04d", 100+number/4), 1).token
		connection, err := net.Dial("tcp", strings.TrimPrefix(c.url, "http://"))
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = connection.Close() })
		_ = connection.(*net.TCPConn).SetReadBuffer(4 << 10)
		if _, err := fmt.Fprintf(connection,
			"GET /v1/events/seminar HTTP/1.1\r\nHost: localhost\r\nAuthorization: Bearer %s\r\n\r\n", token); err != nil {
			t.Fatal(err)
		}
	}
	tr := newTraffic(t, 8, c.rest())
	tr.start()
	tr.waitFor(200)
	reader := c.newUserClient("TORM0001", 1)
	for range 3 {
		begin := time.Now()
		ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
		if status := reader.ask(ctx, http.MethodGet, c.url+"/v1/events/seminar", ""); status != http.StatusOK {
			t.Errorf("a list that is read: status %d after %v", status, time.Since(begin))
		}
		cancel()
		t.Logf("a list of %d events in %v", events, time.Since(begin))
	}
	tr.waitFor(400)
	tr.finish()
	tr.verify()
	tr.expectClean()
	watched.finish()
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

// addEvents adds events of one type, nine a day.
func (c *members) addEvents(count int) {
	c.t.Helper()
	api, err := client.New(client.Config{Endpoints: []string{c.url}, Token: c.tokens(), Timeout: time.Minute})
	if err != nil {
		c.t.Fatal(err)
	}
	group, ctx := errgroup.WithContext(c.t.Context())
	group.SetLimit(128)
	for number := range count {
		group.Go(func() error {
			id := dems.EventID{City: dems.DefaultCities()[number%3].City, Slot: dems.Slot(1 + number/3%3)}
			day := time.Date(2000, 1, 1+number/9, 0, 0, 0, 0, time.UTC)
			if day.Year() >= 2040 { // the traffic has events of its own there
				day = day.AddDate(1, 0, 0)
			}
			id.Date, _ = dems.ParseDate(day.Format(time.DateOnly))
			_, err := api.As(dems.UserID{City: id.City, Role: dems.Manager, Number: 1}).
				AddEvent(ctx, dems.EventKey{Type: dems.Seminar, ID: id}, 10)
			return err
		})
	}
	if err := group.Wait(); err != nil {
		c.t.Fatal(err)
	}
}
