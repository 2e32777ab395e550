package feed

import (
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"dems"
	"dems/test/cutproxy"
)

// eventSource reads server-sent events as the HTML standard says: an event and its ID count only once
// its empty line has arrived.
type eventSource struct {
	lastID string
	data   []string
}

func (e *eventSource) read(body string) {
	id, data := e.lastID, ""
	for line := range strings.Lines(body) {
		field, value, _ := strings.Cut(strings.TrimSuffix(line, "\n"), ": ")
		switch {
		case line == "\n":
			if data != "" {
				e.data = append(e.data, data)
			}
			e.lastID, data = id, ""
		case field == "id":
			id = value
		case field == "data":
			data = value
		}
	}
}

// connect reads a stream through a proxy for a second.
func (e *eventSource) connect(t testing.TB, proxy http.RoundTripper, token string) {
	ctx, cancel := context.WithTimeout(t.Context(), time.Second)
	defer cancel()

	request := httptest.NewRequestWithContext(ctx, http.MethodGet, "http://localhost/v1/changes", nil)
	request.Header = http.Header{"Authorization": {"Bearer " + token}, "Accept": {"text/event-stream"}}
	if e.lastID != "" {
		request.Header.Set("Last-Event-ID", e.lastID)
	}

	response, err := proxy.RoundTrip(request)
	if err != nil || response.StatusCode != http.StatusOK {
		t.Fatalf("%v, %v", response, err)
	}
	body, _ := io.ReadAll(response.Body) // it is in memory
	e.read(string(body))
}

// A proxy truncates the stream at every line in turn, and makes that look like a normal end. After reconnecting, the
// client must have each change exactly once. A customer's stream also has events with only an ID, which skip others'
// changes.
func TestStreamThatIsCutCleanlyResumes(t *testing.T) {
	run(t, func(s *scenario) {
		s.do(addEvent(toronto, 5), byCustomer(dems.BookEvent, anna, toronto), byCustomer(dems.CancelEvent, anna, toronto),
			byCustomer(dems.BookEvent, bert, toronto))

		for _, token := range []string{auditor, anna.String()} {
			_, page := s.get(http.StatusOK, token, "/v1/changes")
			want := strings.Split(strings.TrimSpace(string(page)), "\n")

			for proxy := range cutproxy.Every(s.t) {
				proxy.FrontEnd = s.server.Handler
				var source eventSource
				source.connect(s.t, proxy, token)
				source.connect(s.t, proxy, token) // resumes after the cut
				if len(want) < 2 || !slices.Equal(source.data, want) {
					s.t.Fatalf("%s: %s gets %q, want %q", proxy, token, source.data, want)
				}
			}
		}
	})
}
