package rest_test

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"dems/frontend/rest"
)

// Only streams end with an error when the server shuts down. Other requests are finished.
func TestRequestsAreFinishedAtShutdown(t *testing.T) {
	s := newDesk(t)
	s.handler = rest.NewHandler(s.cluster, rest.Config{Deadline: time.Hour}) // imports may continue for half of it
	if err := rest.NewServer(s.handler, rest.Config{}).Shutdown(t.Context()); err != nil {
		t.Fatal(err)
	}

	// The server tells the handler in another goroutine. Once the stream has ended, that has happened.
	stream := httptest.NewRequest(http.MethodGet, "http://localhost/v1/changes", nil)
	stream.Header.Set("Accept", "text/event-stream")
	stream.Header.Set("Dems-User", s.user)
	response := httptest.NewRecorder()
	s.handler.ServeHTTP(response, stream)
	if !strings.Contains(response.Body.String(), "unavailable") {
		t.Fatalf("the stream ends with %s", response.Body)
	}

	s.expect(200, "GET /v1/changes", "", "TOR:pan")        // the event that newDesk has added
	s.expect(200, "GET /v1/changes?after=now&wait=30", "") // a long poll ends without an error
	s.expect(200, s.requestAfterPreview("over-limit=true", classList, `"booked":1`), classList, `"booked":1`)
}
