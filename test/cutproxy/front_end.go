package cutproxy

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"dems/frontend/rest"
	"dems/test/fakecluster"
)

// records leaves nothing but records of level 1, the only ones in the city logs of a fake cluster.
const records = `{"op":"addEvent","eventID":"TORM100530","eventType":"seminar","capacity":1}
{"op":"removeEvent","eventID":"TORM100530","eventType":"seminar"}
`

// bookings is what a new front end has.
const bookings = `{"op":"addEvent","eventID":"TORM100531","eventType":"seminar","capacity":30,"title":"Night Sky"}
{"op":"addEvent","eventID":"TORA100531","eventType":"seminar","capacity":10}
{"op":"bookEvent","customerID":"TORC0001","eventID":"TORM100531","eventType":"seminar"}
{"op":"bookEvent","customerID":"TORC0002","eventID":"TORM100531","eventType":"seminar"}
{"op":"bookEvent","customerID":"TORC0001","eventID":"TORA100531","eventType":"seminar"}
`

// NewFrontEnd returns the front end of a fake cluster at level 2, with two seminars and three bookings. It works
// in a synctest bubble.
func NewFrontEnd(t testing.TB) http.Handler {
	t.Helper()
	cluster, err := fakecluster.NewCluster()
	if err != nil {
		t.Fatal(err)
	}
	frontEnd := rest.NewHandler(cluster, rest.Config{})

	for _, post := range [][2]string{{"/v1/batch", records}, {"/v1/cluster/upgrade", ""}, {"/v1/batch", bookings}} {
		request := httptest.NewRequest(http.MethodPost, "http://127.0.0.1"+post[0], strings.NewReader(post[1]))
		request.Header = http.Header{"Content-Type": {"application/x-ndjson"}, "Dems-User": {"TORM0001"}}

		answer := httptest.NewRecorder()
		frontEnd.ServeHTTP(answer, request)
		if answer.Code != http.StatusOK || strings.Contains(answer.Body.String(), `"code"`) {
			t.Fatalf("%s: %d %s", post[0], answer.Code, answer.Body)
		}
	}
	return frontEnd
}
