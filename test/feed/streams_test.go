package feed

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"dems"
	"dems/cluster"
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

// idOf returns the line with the ID of a change's event.
func (f *front) idOf(change dems.Change) string {
	header, _ := f.get(http.StatusOK, auditor, "/v1/changes?after="+change.ID.String()+"&limit=1")
	return "id: " + bookmark.Text(change.ID, bookmark.OfChange(header.Get("Dems-Cluster"), change.ID, change.Time))
}

func (f *front) eventOf(change dems.Change) string {
	return fmt.Sprintf("%s\ndata: %s", f.idOf(change), change.AppendJSON(nil, nil))
}

func TestStreams(t *testing.T) {
	run(t, cluster.Level2, func(s *site) {
		s.do(adding(toronto, 5), seat(dems.BookEvent, bert, toronto))
		past := s.changes(auditor, "")
		resumed := s.stream(auditor, "after=0", "Last-Event-ID", past[0].ID.String())
		resumed.expect(s.t, ": open", s.eventOf(past[1]))
		filtered := s.stream("MTLC0001", "")
		filtered.expect(s.t, ": open", s.idOf(past[1]))
		s.stream(auditor, "after=now").expect(s.t, ": open", s.idOf(past[1]))
		s.stream(auditor, "after="+past[1].ID.String()).expect(s.t, ": open", s.idOf(past[1]))

		start := time.Now()
		s.do(seat(dems.BookEvent, anna, toronto))
		booking := s.eventOf(s.changes(auditor, "last=1")[0])
		resumed.expect(s.t, booking)
		filtered.expect(s.t, booking)
		if late := time.Since(start); late > 250*time.Millisecond {
			s.t.Errorf("a change takes %v", late)
		}

		for range 3 { // longer than the server's limit for other answers
			start := time.Now()
			resumed.expect(s.t, ": alive")
			filtered.expect(s.t, ": alive")
			if pause := time.Since(start); pause > 15*time.Second {
				s.t.Errorf("no comment for %v", pause)
			}
		}

		s.revoked.Store("MTLC0001", true)
		s.do(seat(dems.CancelEvent, anna, toronto))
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

// TestConsumersThatDoNotRead has one identity take all its places among the consumers.
func TestConsumersThatDoNotRead(t *testing.T) {
	run(t, cluster.Level2, func(s *site) {
		s.fill(toronto, 20)
		for range 512 {
			defer s.open("stuck", "/v1/changes").Body.Close()
		}

		start := time.Now()
		s.refused(http.StatusTooManyRequests, dems.RateLimited, "stuck", "/v1/changes")
		s.get(http.StatusOK, "stuck", "/v1/logs/TOR")
		s.get(http.StatusOK, auditor, "/v1/export")
		s.do(seat(dems.BookEvent, anna, toronto))
		if got := s.changes(auditor, ""); len(got) != 21 || time.Since(start) > time.Second {
			s.t.Errorf("%d changes after %v", len(got), time.Since(start))
		}

		time.Sleep(21 * time.Second)
		s.get(http.StatusOK, "stuck", "/v1/changes")
	})
}
