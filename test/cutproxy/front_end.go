package cutproxy

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"dems/frontend/rest"
	"dems/test/fakecluster"
)

// bookings is what a new front end has.
const bookings = `{"op":"addEvent","eventID":"TORM100531","eventType":"seminar","capacity":30,"title":"Night Sky"}
{"op":"addEvent","eventID":"TORA100531","eventType":"seminar","capacity":10}
{"op":"bookEvent","customerID":"TORC0001","eventID":"TORM100531","eventType":"seminar"}
{"op":"bookEvent","customerID":"TORC0002","eventID":"TORM100531","eventType":"seminar"}
{"op":"bookEvent","customerID":"TORC0001","eventID":"TORA100531","eventType":"seminar"}
`

// NewFrontEnd returns the front end of a fake cluster with two seminars and three bookings. It works in a synctest
// bubble.
func NewFrontEnd(t testing.TB) http.Handler {
	t.Helper()
	cluster, err := fakecluster.NewCluster()
	if err != nil {
		t.Fatal(err)
	}
	frontEnd := rest.NewHandler(cluster, rest.Config{})

	request := httptest.NewRequest(http.MethodPost, "http://127.0.0.1/v1/batch", strings.NewReader(bookings))
	request.Header = http.Header{"Content-Type": {"application/x-ndjson"}, "Dems-User": {"TORM0001"}}

	answer := httptest.NewRecorder()
	frontEnd.ServeHTTP(answer, request)
	if answer.Code != http.StatusOK || strings.Contains(answer.Body.String(), `"code"`) {
		t.Fatalf("the batch of bookings: %d %s", answer.Code, answer.Body)
	}
	return frontEnd
}
