package rest

import (
	"context"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"dems"
	"dems/cluster"
	"dems/frontend"
	"dems/frontend/rest/internal/admission"
	"dems/internal/network/connlimit"
)

// When the memory is full, a new connection closes the oldest idle one of a visitor. A door scanner keeps its
// connection, although that is even older.
func TestVisitorsBeyondTheMemoryReplaceOnlyVisitors(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const visitors = 300
		config := Config{Memory: func() int64 { return baseBytes + visitors*visitorBytes }}
		h := NewHandler(new(restFake), config)
		connect := serveHandler(t, h, config)
		browse := func(w *rawClient, user string) *rawClient {
			w.write("GET /v1/events HTTP/1.1\r\nHost: localhost\r\nDems-User: " + user + "\r\n\r\n")
			if status, _, body := w.read("GET"); status != 200 {
				t.Fatalf("%s: %d %s", user, status, body)
			}
			synctest.Wait()
			return w
		}
		expectNotice := func(when string, want bool) {
			if got := cluster.NewProblems(h.arrivals.capacity.problems()...); got.Has(cluster.VisitorsLimited) != want {
				t.Errorf("%s: the problems are %q", when, got)
			}
		}

		door, first := browse(connect(), "TORD:gate"), browse(connect(), "TORC0001")
		for range visitors - 2 { // with door and first, they fill the memory
			browse(connect(), "TORC0002")
		}
		expectNotice("at the capacity", false)
		browse(connect(), "TORC0003")
		expectNotice("beyond the capacity", true)
		first.expectClosed()
		browse(door, "TORD:gate")

		time.Sleep(capacityNotice)
		expectNotice("later", false)
	})
}

// While the memory is full and new connections are queueing, a visitor's web page that already has the list of events
// is told to poll again later.
func TestOpenPagesPauseWhileOthersWaitToReconnect(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newRESTTest(new(restFake))
		const withList, withoutList = true, false
		expect := func(when, user string, hasList bool, status int, retryAfter string) {
			request, response := call{method: "GET", target: eventsPath, user: user}.request(), httptest.NewRecorder()
			if hasList {
				request.Header.Set("If-None-Match", `"old"`)
			}
			h.ServeHTTP(response, request)
			if got := response.Header().Get("Retry-After"); response.Code != status || got != retryAfter {
				t.Errorf("%s: got %d with Retry-After %q, want %d with %q", when, response.Code, got, status, retryAfter)
			}
		}

		h.arrivals.capacity.noteExceeded()
		expect("without a queue", "TORC0001", withList, 200, "")
		h.arrivals.waiting.Add(1) // a connection is waiting for its TLS handshake
		expect("an open page", "TORC0001", withList, 429, refreshAfterSeconds)
		expect("a new page", "TORC0001", withoutList, 200, "")
		expect("a shop", "TORS:web", withList, 200, "")
		time.Sleep(fullTime)
		expect("with enough memory", "TORC0001", withList, 200, "")
	})
}

func TestShopsReadsDoNotWaitBehindTheCrowd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newRESTTest(&restFake{answer: func(_ context.Context, command dems.Command) (frontend.Reply, error) {
			if command.By.IsCustomer() {
				<-t.Context().Done()
			}
			return agreed(command), nil
		}})
		start := func(c call) { go h.ServeHTTP(httptest.NewRecorder(), c.request().WithContext(t.Context())) }
		// Visitors fill their limit on reads with requests that never finish.
		for i := range admission.Limits[admission.Reads].All {
			start(validCalls["getEvent"].with(func(c *call) { c.user = "TORC:v" + strconv.Itoa(i) }))
		}
		// While a write is in progress, visitors' polls are admitted in rounds of limited size. Start a write, and fill
		// the round.
		start(validCalls["bookEvent"])
		synctest.Wait()
		for i := range admission.Limits[admission.Polls].All {
			go func() { _ = h.gate.Poll(t.Context(), admission.Caller{Name: strconv.Itoa(i)}) }()
		}
		synctest.Wait()

		began := time.Now()
		expectStatus(t, h, validCalls["getEvent"].with(func(c *call) { c.user = "TORS:web" }), 200)
		expectStatus(t, h, call{method: "GET", target: eventsPath, user: "TORS:web"}, 200)
		if waited := time.Since(began); waited > 0 {
			t.Errorf("the shop has waited for %v", waited)
		}
		// A visitor who asks for an uncached page waits for the next round, and then in vain for the limit on reads.
		expectStatus(t, h, call{method: "GET", target: eventsPath + "?limit=1", user: "TORC0001"}, 429)
		if waited := time.Since(began); waited <= admission.Limits[admission.VisitorReads].Patience {
			t.Errorf("a visitor has waited for only %v, so the round was not full", waited)
		}
	})
}

func TestEachRankHasReservedRequests(t *testing.T) {
	// One request of each admission.Rank, from the lowest: visitor, staff, door and operator.
	ranked := []call{
		validCalls["bookEvent"], validCalls["putOrder"].with(func(c *call) { c.user = "TORS:web" }),
		validCalls["checkIn"].with(func(c *call) { c.user = "TORD:gate" }), validCalls["getCluster"],
	}
	for lowest := range ranked {
		h := newRESTTest(new(restFake))
		// Leave only what is reserved for the rank of ranked[lowest] and the higher ones.
		occupy(h, admission.Requests, requestLimit.All-(len(ranked)-lowest)*requestLimit.Reserved)
		for rank, c := range ranked {
			if response, body := send(t, h, c); (response.StatusCode < 300) != (rank >= lowest) {
				t.Errorf("with room from rank %d on, rank %d got %d %.200s", lowest, rank, response.StatusCode, body)
			}
		}
	}
}

func TestDoorSignsInWhileVisitorsAreRejected(t *testing.T) {
	h := newRESTTest(new(restFake), withTokens)
	occupy(h, admission.Requests, requestLimit.All-2*requestLimit.Reserved) // all but the reserves of doors and operators
	expectStatus(t, h, validCalls["getIdentity"].withBearer("customer-token"), 429)
	expectStatus(t, h, validCalls["getIdentity"].withBearer("door-token"), 200)
}

// A proxy needs a connection for each waiting poll, so its polls are rejected once the queue is half full. With the
// least memory, the queue holds fewestVisitors.
func TestPollsThroughAProxyLeaveConnectionsFree(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newRESTTest(&restFake{answer: func(_ context.Context, command dems.Command) (frontend.Reply, error) {
			if command.Op.Mutates() {
				<-t.Context().Done()
			}
			return agreed(command), nil
		}}, func(c *Config) {
			c.Memory = func() int64 { return baseBytes }
			c.TrustedProxies = testProxy
		})
		// Polls queue only while a write is in progress. Start one, and then fill the current round and half of the
		// queue.
		go h.ServeHTTP(httptest.NewRecorder(), validCalls["bookEvent"].request().WithContext(t.Context()))
		synctest.Wait()
		for i := range admission.Limits[admission.Polls].All + fewestVisitors/2 {
			go func() { _ = h.gate.Poll(t.Context(), admission.Caller{Name: strconv.Itoa(i)}) }()
		}
		synctest.Wait()

		poll := call{method: "GET", target: eventsPath, user: "TORC0001"}
		expectStatus(t, h, poll.with(func(c *call) { c.headers = []string{"X-Forwarded-For", "192.0.2.7"} }), 429)
		expectStatus(t, h, poll, 200)
	})
}

func TestStatusReportsThatAllConnectionsAreBusy(t *testing.T) {
	h, server := NewHandler(new(restFake), Config{}), new(http.Server)
	h.arrivals.limit(server, connlimit.Limits{Total: 2}, slog.New(slog.DiscardHandler))

	for stream := 1; stream <= 3; stream++ {
		conn, _ := net.Pipe()
		server.ConnState(conn, http.StateNew)
		server.ConnState(conn, http.StateActive)

		if got := cluster.NewProblems(h.arrivals.capacity.problems()...); got.Has(cluster.VisitorsLimited) != (stream > 2) {
			t.Errorf("after stream %d, the problems are %q", stream, got)
		}
	}
}
