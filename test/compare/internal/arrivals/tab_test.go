package arrivals

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"dems/test/internal/visit"
)

var oneOrder = visit.Step{{Requests: []visit.Request{{Method: http.MethodPut, Path: "/order", Headers: []string{"Idempotency-Key"}}}}}

// openTab starts a server with handler, and returns a simulated visitor's browser tab whose links to it have no delay.
// The tab acts as a plain API client, and uses its customer ID as the idempotency key.
func openTab(t *testing.T, handler http.HandlerFunc) (*tab, *httptest.Server) {
	t.Parallel()
	server := httptest.NewUnstartedServer(handler)
	server.EnableHTTP2 = true
	server.StartTLS()
	t.Cleanup(server.Close)

	running := new(sync.WaitGroup)
	t.Cleanup(running.Wait)
	address := server.Listener.Addr().String()
	return &tab{
		script: &script{}, tally: &tally{}, background: running, customer: "TORC:one",
		link: newLink(t.Context(), running, address, 0), spare: newLink(t.Context(), running, address, 0),
	}, server
}

// The first attempt is rejected, the second loses its connection, and the third succeeds. Each retry needs a new
// connection.
func TestOrderOutlastsRejectionAndClosedConnection(t *testing.T) {
	var attempts atomic.Int32
	var server atomic.Pointer[httptest.Server]
	visitor, started := openTab(t, func(w http.ResponseWriter, r *http.Request) {
		if key := r.Header.Get("Idempotency-Key"); key != "TORC:one" {
			t.Errorf("an attempt has the idempotency key %q, want that of the first", key)
		}
		switch attempts.Add(1) {
		case 1:
			w.Header().Set("Connection", "close") // sends GOAWAY
			w.Header().Set("Retry-After", "2")
			w.WriteHeader(http.StatusServiceUnavailable)
		case 2:
			server.Load().CloseClientConnections()
		}
	})
	server.Store(started)

	began := time.Now()
	if err := visitor.play(t.Context(), oneOrder); err != nil {
		t.Fatal(err)
	}
	// The tab waits 2 seconds for Retry-After, and at least 1 second after losing the connection.
	if took := time.Since(began); took < 3*time.Second {
		t.Errorf("the order took %v, want Retry-After and one more pause", took)
	}
	_, reconnections := visitor.restarts()
	if away, lost := visitor.tally.turnedAway.Load(), visitor.tally.lost.Load(); away != 1 || lost != 1 || reconnections != 2 {
		t.Errorf("%d turned away, %d lost and %d reconnections, want 1, 1 and 2", away, lost, reconnections)
	}
}

// The server never responds on the first connection. Like the console, the tab must probe that connection with a request
// for /livez, give it up, and send the order over its spare link.
func TestPageLeavesSilentConnection(t *testing.T) {
	var first atomic.Value
	visitor, _ := openTab(t, func(_ http.ResponseWriter, r *http.Request) {
		if first.CompareAndSwap(nil, r.RemoteAddr); first.Load() == r.RemoteAddr {
			<-r.Context().Done()
		}
	})
	visitor.script.isPage = true

	if err := visitor.play(t.Context(), oneOrder); err != nil {
		t.Fatal(err)
	}
	if givenUp := visitor.tally.givenUp.Load(); givenUp < 2 {
		t.Errorf("%d requests were given up, want the probe and the order", givenUp)
	}
}

func TestServerSeesThatRequestIsGivenUp(t *testing.T) {
	cancelled := make(chan struct{})
	visitor, _ := openTab(t, func(_ http.ResponseWriter, r *http.Request) {
		<-r.Context().Done()
		close(cancelled)
	})

	got := visitor.link.fetch(100*time.Millisecond, nil, request{method: http.MethodGet, path: "/"})[0]
	if !errors.Is(got.err, errGivenUp) {
		t.Fatalf("got %+v, want %v", got, errGivenUp)
	}
	<-cancelled
}
