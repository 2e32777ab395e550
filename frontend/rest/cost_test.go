package rest

import (
	"context"
	"fmt"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"dems"
	"dems/frontend"
	"dems/frontend/internal/cost"
	"dems/frontend/rest/internal/admission"
	"dems/internal/wait"
)

// Rejecting a request that has no body must not set a read deadline. When it expired, it would cancel the context of
// the whole connection.
func TestRefusalLeavesItsConnectionSound(t *testing.T) {
	const refused = "GET /v1/nothing HTTP/1.1\r\nHost: localhost\r\n\r\n"
	synctest.Test(t, func(t *testing.T) {
		w := serve(t, &restFake{answer: func(ctx context.Context, command dems.Command) (frontend.Reply, error) {
			return agreed(command), ctx.Err()
		}}, Config{})()

		w.write(refused)
		time.Sleep(2 * refusedTimeout) // such a deadline would expire while the response is still unread
		if status, _, body := w.read("GET"); status != 404 {
			t.Fatalf("%d %s", status, body)
		}

		w.write(bookText())
		if status, _, body := w.read("POST"); status != 201 {
			t.Errorf("the next request: %d %s", status, body)
		}
	})
}

// A shop has more reads waiting for the nodes than admission.Reads allows. Writes must still be served.
func TestReadsGiveWayToWrites(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		answered := make(chan struct{})
		h := newRESTTest(&restFake{answer: func(_ context.Context, command dems.Command) (frontend.Reply, error) {
			if command.Op == dems.GetEvent {
				<-answered
			}
			return agreed(command), nil
		}})

		var polling sync.WaitGroup
		var refused atomic.Int32
		poll := func() {
			response := httptest.NewRecorder()
			h.ServeHTTP(response, validCalls["getEvent"].with(func(c *call) { c.user = "TORS:shop" }).request())
			if response.Code != 200 {
				refused.Add(1)
			}
		}
		for range requestLimit.All {
			polling.Go(poll)
		}
		synctest.Wait()

		began := time.Now()
		expectStatus(t, h, validCalls["putOrder"].with(func(c *call) { c.user = "TORS:shop" }), 201)
		for name, want := range map[string]int{"bookEvent": 201, "checkIn": 201, "getCluster": 200} {
			expectStatus(t, h, validCalls[name], want)
		}
		if waited := time.Since(began); waited > 0 {
			t.Errorf("writes have waited for %v", waited)
		}

		// Reads that have waited too long are rejected, and a later one is admitted.
		time.Sleep(admission.Limits[admission.Reads].Patience / 2)
		polling.Go(poll)
		time.Sleep(admission.Limits[admission.Reads].Patience/2 + admission.RefusalPause)
		close(answered)
		polling.Wait()

		// Of the first reads, all beyond the limit on reads were rejected.
		if int(refused.Load()) != requestLimit.All-admission.Limits[admission.Reads].All || h.gate.Gauge(admission.Reads)() != 0 {
			t.Errorf("%d polls were refused, and %v are still counted", refused.Load(), h.gate.Gauge(admission.Reads)())
		}
	})
}

// Without a leader, a shop's orders pile up to its limit on requests in progress. Other users can still read.
func TestWritesThatWaitStopNoRead(t *testing.T) {
	h := newRESTTest(new(restFake))
	occupyShare(h, admission.Requests, webShop)
	expectStatus(t, h, validCalls["getBookingSchedule"], 200)
}

func TestStreamChangesAnEventOnceInAnEntry(t *testing.T) {
	fake := &countingFake{restFake: new(restFake)}
	var lines strings.Builder
	for _, day := range []string{"10", "11", "12", "10", "10"} { // the event on the 10th is changed three times
		fmt.Fprintf(&lines, `{"op":"addEvent","eventType":"seminar","eventID":"TORM%s0519","venue":"Elsewhere"}`+"\n", day)
	}

	stream := call{method: "POST", target: "/v1/batch", user: "TORM0001", contentType: "application/x-ndjson", body: lines.String()}
	if _, body := send(t, NewHandler(fake, Config{}), stream); strings.Count(body, `"status":20`) != 5 || fake.repeats > 0 { // 200 or 201
		t.Errorf("%d changes were repeated within an entry: %s", fake.repeats, body)
	}
}

// slowStreamer is a cluster in which each call of DoSome takes longWork, and executes at most 100 commands.
type slowStreamer struct{ countingFake }

func (f *slowStreamer) DoSome(ctx context.Context, commands []dems.Command) (frontend.Replies, error) {
	time.Sleep(longWork)
	return f.countingFake.DoSome(ctx, commands[:min(len(commands), 100)])
}

func TestFullStreamGivesWayToSingleWrites(t *testing.T) {
	line := `{"op":"bookEvent","customerID":"MTLC0001","eventType":"seminar","eventID":"TORM100519"}` + "\n"
	stream := call{method: "POST", target: "/v1/batch", user: "TORM0001", contentType: "application/x-ndjson", body: strings.Repeat(line, 4000)}

	synctest.Test(t, func(t *testing.T) {
		h := NewHandler(&slowStreamer{countingFake{restFake: new(restFake)}}, Config{})
		timeOfStream := func() time.Duration {
			began, response := time.Now(), httptest.NewRecorder()
			h.ServeHTTP(response, stream.request())
			if booked := strings.Count(response.Body.String(), `"status":201`); booked != 4000 {
				t.Errorf("%d lines are booked", booked)
			}
			return time.Since(began)
		}
		alone := timeOfStream()

		ctx, stop := context.WithCancel(t.Context())
		var booking sync.WaitGroup
		booking.Go(func() {
			for wait.For(ctx, 10*time.Millisecond) {
				h.ServeHTTP(httptest.NewRecorder(), validCalls["bookEvent"].request())
			}
		})
		beside := timeOfStream()
		stop()
		booking.Wait()

		// Alone, the 4,000 lines need 40 calls, or a few more if some aren't full. Beside single writes, the stream is
		// throttled to a third of the time, so it takes about three times as long.
		if alone > 45*longWork || beside < 5*alone/2 || beside > 7*alone/2 {
			t.Errorf("the stream takes %v alone, and %v beside single writes", alone, beside)
		}
	})
}

func TestLargeOrdersGiveWayToSmallOnes(t *testing.T) {
	const item = `{"eventType":"seminar","eventID":"TORM100519","seats":%d}`
	testLargeGivesWay(t, "putOrder", `{"items":[`+item+`]}`)
	testLargeGivesWay(t, "bookEvent", item)
}

func testLargeGivesWay(t *testing.T, op, body string) {
	synctest.Test(t, func(t *testing.T) {
		h := newRESTTest(&restFake{answer: func(_ context.Context, command dems.Command) (frontend.Reply, error) {
			time.Sleep(10 * time.Millisecond)
			return agreed(command), nil
		}})
		timeOfTen := func(seats int) time.Duration {
			began := time.Now()
			for range 10 {
				expectStatus(t, h, validCalls[op].with(func(c *call) { c.body = fmt.Sprintf(body, seats) }), 201)
			}
			return time.Since(began)
		}

		// Ten requests of 10 ms take 100 ms. Large ones are throttled only if small ones have just arrived.
		alone, small, beside := timeOfTen(admission.BulkSeats), timeOfTen(admission.BulkSeats-1), timeOfTen(admission.BulkSeats)
		if alone != 100*time.Millisecond || small != alone || beside < 2*alone {
			t.Errorf("%s: large ones take %v alone, small ones %v, and large ones after those %v", op, alone, small, beside)
		}
	})
}

// Two lines take longWork each. After a large one, the caller also has to pause for twice that time, because single
// bookings are arriving.
func TestLargeOrdersGiveWayInAStream(t *testing.T) {
	for seats, want := range map[int]time.Duration{admission.BulkSeats - 1: 2 * longWork, admission.BulkSeats: 4 * longWork} {
		synctest.Test(t, func(t *testing.T) {
			h, began := NewHandler(&slowStreamer{countingFake{restFake: new(restFake)}}, Config{}), time.Now()
			line := fmt.Sprintf(`{"op":"putOrder","customerID":"MTLC0001","orderID":"a",`+
				`"items":[{"eventType":"seminar","eventID":"TORM100519","seats":%d}]}`+"\n", seats)
			for range 2 {
				expectStatus(t, h, validCalls["bookEvent"], 201)
				expectStatus(t, h, call{method: "POST", target: "/v1/batch", user: "TORS:web", contentType: "application/x-ndjson", body: line}, 200)
			}
			if took := time.Since(began); took != want {
				t.Errorf("two lines of %d seats take %v, want %v", seats, took, want)
			}
		})
	}
}

// A body with blocked seats may have 256 KiB, which is 262144 bytes.
func TestLongListOfBlockedPlacesIsToldItsLimit(t *testing.T) {
	long := validCalls["addEvent"].with(func(c *call) { c.body = `{"blocked":["` + strings.Repeat("A", 256<<10) + `"]}` })
	if response, body := send(t, newRESTTest(new(restFake)), long); response.StatusCode != 413 || !strings.Contains(body, "262144") {
		t.Errorf("%d %s", response.StatusCode, body)
	}
}

// countingFake executes all commands of a call, and counts those that repeat an event within the same call.
type countingFake struct {
	*restFake
	repeats int
}

func (f *countingFake) DoSome(_ context.Context, commands []dems.Command) (replies frontend.Replies, _ error) {
	events := map[dems.EventKey]bool{}
	for _, command := range commands {
		events[command.Event] = true
		replies.Results = append(replies.Results, agreed(command).Result)
	}
	f.repeats += len(commands) - len(events)
	return replies, nil
}

// A cached page is served even if the limit on requests in progress is reached. The token is still checked.
func TestCachedPageIsServedBeyondTheRequestLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newRESTTest(new(restFake), withTokens)
		page := validCalls["browseEvents"]
		expectStatus(t, h, page.withBearer("customer-token"), 200)

		occupy(h, admission.Requests, requestLimit.All)
		expectStatus(t, h, page.withBearer("customer-token"), 200)
		expectStatus(t, h, page.withBearer("expired"), 401)

		time.Sleep(time.Second) // the cached page expires
		expectStatus(t, h, page.withBearer("customer-token"), 429)
	})
}

// longWork is how long a costlyFake takes for an expensive request.
const longWork = 50 * time.Millisecond

// costlyFake is a cluster in which every request of the user TORM0001 is expensive.
type costlyFake struct {
	*restFake
	entriesPerSecond int // how fast the log grows, from which the front end infers whether others are writing
	began            time.Time

	turn   chan struct{} // a lock, so that expensive requests run one at a time
	worked atomic.Int64  // the total time of expensive requests, in nanoseconds
}

func (f *costlyFake) LogIndex() uint64 {
	return uint64(time.Since(f.began).Seconds() * float64(f.entriesPerSecond))
}

// work takes longWork. Like the nodes, it declines a first attempt, which has only a small budget.
func (f *costlyFake) work(ctx context.Context) error {
	if cost.IsBrief(ctx) {
		return cost.ErrLong
	}

	f.turn <- struct{}{}
	defer func() { <-f.turn }()
	time.Sleep(longWork)
	f.worked.Add(int64(longWork))
	return nil
}

func (f *costlyFake) Read(ctx context.Context, command dems.Command) (frontend.Reply, error) {
	if command.By.Number != 1 {
		return agreed(command), nil
	}
	return agreed(command), f.work(ctx)
}

func (f *costlyFake) Do(ctx context.Context, command dems.Command) (frontend.Reply, error) {
	reply := agreed(command)
	if command.By.Number != 1 {
		return reply, nil
	}
	reply.Result.Event.Capacity, reply.Result.Event.Booked = 100_000, 100_000 // changing so full an event counts as expensive
	return reply, f.work(ctx)
}

func (f *costlyFake) DoSome(ctx context.Context, commands []dems.Command) (frontend.Replies, error) {
	return doOne(ctx, f, commands[0])
}

func (f *costlyFake) Browse(ctx context.Context, browse dems.Browse) (frontend.Reply, error) {
	if err := f.work(ctx); err != nil {
		return frontend.Reply{}, err
	}
	return f.restFake.Browse(ctx, browse)
}

// One caller sends expensive requests over many connections. While others write, it gets only a third of the nodes'
// time.
func TestCallersAreLimitedByWhatTheyCost(t *testing.T) {
	const duration = 15 * time.Second
	var searches atomic.Int64
	line := func(text string) call {
		return call{method: "POST", target: "/v1/batch", contentType: "application/x-ndjson", body: text + "\n"}
	}

	for name, costly := range map[string]func() call{
		"schedule": func() call { return validCalls["getBookingSchedule"] },
		"search":   func() call { return call{method: "GET", target: fmt.Sprint("/v1/events?q=", searches.Add(1))} },
		"change of an event": func() call {
			return validCalls["addEvent"].with(func(c *call) { c.body = `{"venue":"Elsewhere"}` })
		},
		"schedule in a stream": func() call { return line(`{"op":"getBookingSchedule","customerID":"MTLC0001"}`) },
		"search in a stream":   func() call { return line(`{"op":"browseEvents","q":"missing"}`) },
	} {
		// want is the caller's share of the time, in an idle cluster and in a busy one.
		for entriesPerSecond, want := range map[int]float64{1: 1, 1000: 1.0 / 3} {
			synctest.Test(t, func(t *testing.T) {
				fake := &costlyFake{
					restFake: new(restFake), entriesPerSecond: entriesPerSecond, began: time.Now(), turn: make(chan struct{}, 1),
				}
				h := NewHandler(fake, Config{})
				ctx, cancel := context.WithTimeout(t.Context(), duration)
				defer cancel()

				var asking sync.WaitGroup
				for range 8 {
					asking.Go(func() {
						for ctx.Err() == nil {
							response, body := send(t, h, costly().with(func(c *call) { c.user = "TORM0001" }))
							if response.StatusCode > 201 || strings.Contains(body, `"code":"`+dems.RateLimited.String()) {
								t.Errorf("%s: %d %s", name, response.StatusCode, body)
								return
							}
						}
					})
				}

				for wait.For(ctx, time.Second) {
					began := time.Now()
					expectStatus(t, h, validCalls["getEvent"], 200)
					expectStatus(t, h, validCalls["bookEvent"].with(func(c *call) { c.user = "TORM2345" }), 201)
					if took := time.Since(began); took > 0 {
						t.Errorf("%s: another caller has waited for %v", name, took)
					}
				}

				share := float64(fake.worked.Load()) / float64(duration)
				if share < 0.9*want || share > 1.1*want {
					t.Errorf("%s at %d entries a second: the caller had %.2f of the time, want %.2f", name, entriesPerSecond, share, want)
				}
				asking.Wait()
			})
		}
	}
}

// While others write, a visitor waits for its own OpenAPI documents, and not for those of others behind the same proxy.
func TestDocumentsArePacedForEachVisitor(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := NewHandler(&costlyFake{restFake: new(restFake), entriesPerSecond: 1000, began: time.Now()}, Config{})
		fetch := func(ctx context.Context, visitor string) (status int, took time.Duration) {
			request := httptest.NewRequestWithContext(ctx, "GET", "http://localhost/openapi.json", nil)
			request.RemoteAddr = "127.0.0.1:1"
			request.Header.Set("X-Forwarded-For", visitor)
			response, began := httptest.NewRecorder(), time.Now()
			h.ServeHTTP(response, request)
			return response.Code, time.Since(began)
		}
		fetch(t.Context(), "192.0.2.1") // lets the front end take its first sample of the log index
		time.Sleep(time.Second)

		const documents, each = 10, 3 * documentCost // the cost, and a pause of twice as long
		var flood sync.WaitGroup
		for range documents {
			flood.Go(func() { fetch(t.Context(), "2001:db8::1") })
		}
		synctest.Wait()

		if status, took := fetch(t.Context(), "192.0.2.1"); status != 200 || took != each {
			t.Errorf("another visitor: %d after %v, want 200 after %v", status, took, each)
		}
		// This address shares the flood's /64 network. It waits for the nine documents that are left, and for its own.
		if status, took := fetch(t.Context(), "2001:db8::2"); status != 200 || took != documents*each {
			t.Errorf("the same network: %d after %v, want 200 after %v", status, took, documents*each)
		}
		flood.Wait()

		gone, cancel := context.WithCancel(t.Context())
		cancel()
		if status, _ := fetch(gone, "192.0.2.1"); status != 503 {
			t.Errorf("a client that does not wait: %d, want 503", status)
		}
	})
}
