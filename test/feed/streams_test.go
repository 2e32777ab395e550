package feed

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"dems"
	"dems/internal/stored/bookmark"
)

// expect checks the next events of a stream. An expectation that ends in an ellipsis is the event's beginning.
func (s stream) expect(t testing.TB, wanted ...string) {
	t.Helper()
	for _, want := range wanted {
		got := s.next()
		beginning, cut := strings.CutSuffix(want, "…")
		if got != want && (!cut || !strings.HasPrefix(got, beginning)) {
			t.Fatalf("%.200q, want %.200q", got, want)
		}
	}
}

// idOf returns the "id:" line of the server-sent event for change. The request only fetches the cluster's ID.
func (f *front) idOf(change dems.Change) string {
	header, _ := f.get(http.StatusOK, auditor, "/v1/changes?after="+change.ID.String()+"&limit=1")
	return "id: " + bookmark.Text(change.ID, bookmark.OfChange(header.Get("Dems-Cluster"), change.ID, change.Time))
}

// eventOf returns the whole server-sent event for change.
func (f *front) eventOf(change dems.Change) string {
	return fmt.Sprintf("%s\ndata: %s", f.idOf(change), change.AppendJSON(nil, nil))
}

func TestStreams(t *testing.T) {
	run(t, func(s *scenario) {
		s.do(addEvent(toronto, 5), byCustomer(dems.BookEvent, bert, toronto))
		past := s.changes(auditor, "")
		// Last-Event-ID overrides the parameter after.
		resumed := s.stream(auditor, "after=0", "Last-Event-ID", past[0].ID.String())
		resumed.expect(s.t, ": open", s.eventOf(past[1]))
		// A stream that has no change to send reports only its position. Anna can't see either change.
		filtered := s.stream(anna.String(), "")
		filtered.expect(s.t, ": open", s.idOf(past[1]))
		s.stream(auditor, "after=now").expect(s.t, ": open", s.idOf(past[1]))
		s.stream(auditor, "after="+past[1].ID.String()).expect(s.t, ": open", s.idOf(past[1]))

		start := time.Now()
		s.do(byCustomer(dems.BookEvent, anna, toronto))
		booking := s.eventOf(s.changes(auditor, "last=1")[0])
		resumed.expect(s.t, booking)
		filtered.expect(s.t, booking)
		if late := time.Since(start); late > 250*time.Millisecond { // the front end polls the nodes every 100 ms
			s.t.Errorf("a change takes %v", late)
		}

		// An idle stream gets a comment at least every 15 s. Three of them outlast the 20 s write timeout of other
		// responses.
		for range 3 {
			start := time.Now()
			resumed.expect(s.t, ": alive")
			filtered.expect(s.t, ": alive")
			if pause := time.Since(start); pause > 15*time.Second {
				s.t.Errorf("no comment for %v", pause)
			}
		}

		s.revoked.Store(anna.String(), true)
		s.do(byCustomer(dems.CancelEvent, anna, toronto))
		filtered.expect(s.t, ": end unauthenticated", "EOF")
		resumed.expect(s.t, "id: …")

		ctx, cancel := context.WithTimeout(s.t.Context(), 3*time.Second)
		defer cancel()
		stopped := make(chan error, 1)
		go func() { stopped <- s.server.Shutdown(ctx) }()

		resumed.expect(s.t, ": end unavailable", "EOF")
		if err := <-stopped; err != nil {
			s.t.Errorf("a stream that is not read holds up the shutdown: %v", err)
		}
	})
}

// The auditor "stuck" opens as many feed requests as one user may have, and never reads the responses. Only that user's
// next feed request may be affected.
func TestConsumersThatDoNotRead(t *testing.T) {
	run(t, func(s *scenario) {
		s.addLargeChanges(toronto, 20) // 80 KB, so that writing a response blocks
		const maxConsumersOfUser = 512 // see admission.Consumers
		for range maxConsumersOfUser {
			defer s.open("stuck", "/v1/changes").Body.Close()
		}

		start := time.Now()
		s.expectError(http.StatusTooManyRequests, dems.RateLimited, "stuck", "/v1/changes")
		s.get(http.StatusOK, "stuck", "/v1/logs/TOR")
		s.get(http.StatusOK, auditor, "/v1/export")
		s.do(byCustomer(dems.BookEvent, anna, toronto))
		if got := s.changes(auditor, ""); len(got) != 21 || time.Since(start) > time.Second { // those 20, and the booking
			s.t.Errorf("%d changes after %v", len(got), time.Since(start))
		}

		time.Sleep(21 * time.Second) // the write timeout of 20 s ends the stuck requests
		s.get(http.StatusOK, "stuck", "/v1/changes")
	})
}
