package rest

import (
	"context"
	"fmt"
	"runtime"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"dems"
	"dems/frontend"
	"dems/frontend/rest/internal/admission"
	"dems/test/testscale"
)

// bookingBy returns the text of a booking by a customer.
func bookingBy(customer string) string { return strings.ReplaceAll(bookText(), "MTLC0001", customer) }

// TestRequestLimitOfOneCaller fills one caller's limit on requests in progress. Only some of its requests are served
// concurrently, and other callers aren't affected.
func TestRequestLimitOfOneCaller(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		release := make(chan struct{})
		var served atomic.Int32
		fake := &restFake{answer: func(_ context.Context, command dems.Command) (frontend.Reply, error) {
			if command.By.Number == 1 { // MTLC0001
				served.Add(1)
				<-release
			}
			return agreed(command), nil
		}}
		h := newRESTTest(fake)
		connect := serveHandler(t, h, Config{})
		many := make([]*rawClient, requestLimit.One)
		for i := range many {
			many[i] = connect()
			many[i].write(bookText())
		}
		synctest.Wait()
		if int(served.Load()) != admission.Limits[admission.Served].One {
			t.Errorf("%d requests of one identity are served at once", served.Load())
		}
		w := connect()
		w.write(bookText())
		if status, header, body := w.read("POST"); status != 429 || header.Get("Retry-After") != "1" || !strings.Contains(body, "rate_limited") {
			t.Errorf("one more: %d %v %s", status, header, body)
		}
		w.write(bookingBy("MTLC0002"))
		if status, _, body := w.read("POST"); status != 201 {
			t.Errorf("another customer: %d %s", status, body)
		}
		close(release)
		for _, w := range many {
			if status, _, body := w.read("POST"); status != 201 {
				t.Errorf("%d %s", status, body)
			}
		}
		synctest.Wait()
		if taken := h.gate.Gauge(admission.Requests)(); taken != 0 {
			t.Errorf("%v requests are still counted", taken)
		}
	})
}

var (
	requestLimit = admission.Limits[admission.Requests]
	webShop      = admission.Caller{Name: "TORS:web", Rank: admission.Staff, IsShop: true}
)

// occupy uses up count units of limit, with requests from different callers that never finish.
func occupy(h *Handler, limit admission.Limit, count int) {
	for i := range count {
		pass := h.gate.Pass(admission.Caller{Name: strconv.Itoa(i), Rank: admission.Operator})
		_ = pass.Enter(context.Background(), limit)
	}
}

// occupyShare uses up as much of limit as who may have, and returns that amount.
func occupyShare(h *Handler, limit admission.Limit, who admission.Caller) (count int) {
	for new(h.gate.Pass(who)).Enter(context.Background(), limit) == nil {
		count++
	}
	return count
}

// TestRequestLimitOfTheFrontEnd shows that requests are rejected at the limit on requests in progress. A part of it is reserved for
// operators, and monitoring doesn't count towards it.
func TestRequestLimitOfTheFrontEnd(t *testing.T) {
	for taken, operatorStatus := range map[int]int{requestLimit.All - requestLimit.Reserved: 200, requestLimit.All: 429} {
		h := newRESTTest(new(restFake))
		occupy(h, admission.Requests, taken)
		for name, want := range map[string]int{"bookEvent": 429, "getCluster": operatorStatus, "live": 200, "ready": 200, "metrics": 200} {
			if response, body := send(t, h, validCalls[name]); response.StatusCode != want {
				t.Errorf("%s: %d %.200s", name, response.StatusCode, body)
			}
		}
	}
}

// TestRefusalDoesNotWaitForTheBody sends a request that announces a body, but has no token. It is rejected immediately,
// and the connection is closed unless the body has arrived.
func TestRefusalDoesNotWaitForTheBody(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		connect := serve(t, new(restFake), Config{Verify: verify})
		for sent, wantClosed := range map[string]bool{bookBody[:9]: true, bookBody: false} { // a part of the body, or all of it
			w, begin := connect(), time.Now()
			w.write(bookHead(fmt.Sprintf("Content-Length: %d\r\n", len(bookBody))) + sent)
			if status, header, body := w.read("POST"); status != 401 || (header.Get("Connection") == "close") != wantClosed {
				t.Errorf("%d %v %s", status, header, body)
			}
			if took := time.Since(begin); took > refusedTimeout {
				t.Errorf("the refusal took %v", took)
			}
			if wantClosed {
				w.expectClosed()
			}
		}
	})
}

// A request doesn't count towards the limit on requests in progress before its body has arrived.
func TestMissingBodiesDoNotCountTowardsTheLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		connect := serve(t, new(restFake), Config{})
		for range requestLimit.All + 1 {
			connect().write(bookHead(fmt.Sprintf("Content-Length: %d\r\n", len(bookBody))))
		}
		synctest.Wait()
		w := connect()
		w.write(bookText())
		if status, _, body := w.read("POST"); status != 201 {
			t.Errorf("%d %s", status, body)
		}
	})
}

// fakeList returns a cluster with that many events.
func fakeList(events int) *restFake {
	return &restFake{answer: func(context.Context, dems.Command) (frontend.Reply, error) {
		list := make([]dems.EventView, events)
		for i := range list {
			list[i] = dems.EventView{Key: seminar, Capacity: uint32(i + 1)}
		}
		return frontend.Reply{Result: dems.Result{Type: dems.Seminar, Events: list}, Sequence: 1, Agreeing: 3, Asked: 3}, nil
	}}
}

func listHead(user string) string {
	return "GET /v1/events/seminar HTTP/1.1\r\nHost: localhost\r\nDems-User: " + user + "\r\n\r\n"
}

// TestUnreadListsLoseTheirSlots shows that clients that ask for long lists and read nothing do not
// keep another one from getting a list.
//
// A long list needs one of 16 slots, of which a user may have 4. While others are waiting, a client that doesn't read
// loses its slot after a second (admission.StallTimeout).
func TestUnreadListsLoseTheirSlots(t *testing.T) {
	maxLarge := admission.Limits[admission.Large].All
	for _, test := range []struct {
		stuck, users int
		within       time.Duration
	}{
		{stuck: maxLarge - 1, users: 100, within: 0},               // there is a slot left
		{stuck: 4 * maxLarge, users: 100, within: 5 * time.Second}, // of 64 others, 16 are cut off at a time
		{stuck: 100 * maxLarge, users: 4, within: 3 * time.Second}, // they wait for their own slots most of the time
	} {
		synctest.Test(t, func(t *testing.T) {
			h := newRESTTest(fakeList(10_000))
			connect := serveHandler(t, h, Config{})
			for i := range test.stuck {
				connect().write(listHead(fmt.Sprintf("TORM%04d", i%test.users)))
			}
			synctest.Wait()
			started, w := time.Now(), connect()
			w.write(listHead("TORM9999"))
			status, _, body := w.read("GET")
			if took := time.Since(started); status != 200 || strings.Count(body, "TORM100519") != 10_000 || took > test.within {
				t.Errorf("%d wait: %d, %d bytes after %v", test.stuck, status, len(body), took)
			}
		})
	}
}

// TestUnreadSnapshotsLoseTheirSlots shows that two clients that do not read their backups do not
// keep a third one from getting one.
func TestUnreadSnapshotsLoseTheirSlots(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		connect := serve(t, fakeBackup(nil, strings.Repeat("x", 1<<20)), Config{})
		for range admission.Limits[admission.Backups].All {
			connect().write(snapshotHead)
		}
		synctest.Wait()
		started, w := time.Now(), connect()
		w.write(snapshotHead)
		status, _, body := w.read("GET")
		if took := time.Since(started); status != 200 || len(body) != 1<<20 || took > 2*admission.StallTimeout {
			t.Errorf("%d, %d bytes after %v", status, len(body), took)
		}
	})
}

// TestMemoryOfUnreadListsInBulk bounds the memory that 64 clients take that ask for a list of 320,000
// events and read nothing.
func TestMemoryOfUnreadListsInBulk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		smaller := testscale.Of(5, 1) // a short run divides all sizes by 5
		connect := serve(t, fakeList(320_000/smaller), Config{})
		before := liveMiB()
		for i := range 64 {
			connect().write(listHead(fmt.Sprintf("TORM%04d", i)))
		}
		synctest.Wait()
		held := liveMiB() - before
		t.Logf("%d MiB", held)
		if held > 256/smaller { // only 16 lists of 10 MB have a slot; all 64 would take 640 MB
			t.Errorf("the front end holds %d MiB", held)
		}
		w := connect()
		w.write(listHead("TORM9999"))
		if status, _, body := w.read("GET"); status != 200 || len(body) < 30<<20/smaller { // at least about 100 bytes per event
			t.Errorf("%d, %d bytes", status, len(body))
		}
	})
}

// liveMiB returns the size of the heap without garbage.
func liveMiB() int {
	runtime.GC()
	var memory runtime.MemStats
	runtime.ReadMemStats(&memory)
	return int(memory.HeapAlloc >> 20)
}
