//go:build linux

package sweep

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"dems/internal/wait"
	"dems/test/internal/harness"
)

const (
	// salePeriod is the time between sales. It is long, so that many cases can run at the same time.
	salePeriod = 100 * time.Millisecond
	// manyClients is how many writes or reads can be pending before the workload stops sending more.
	manyClients = 24
	// calmWrites is how many writes in a row must be fast before a case ends.
	calmWrites = 20
	// maxUsualWrite keeps a stall before the fault from making slow writes look normal.
	maxUsualWrite = 50 * time.Millisecond
	// holdSeconds is how long the hold lasts. Sales continue for most of that time.
	holdSeconds = 2
	// quietBeforeExpiry is how long before the hold's expiry sales pause. Any sale would bring the time into the log, and
	// so hide a leader that doesn't expire holds.
	quietBeforeExpiry = 300 * time.Millisecond

	manager     = "TORM0001"
	bookedEvent = "TORM100540" // sold with bookings of one seat
	orderEvent  = "TORA100540" // sold with orders of orderSeats
	heldEvent   = "TORE100540" // has only the seats of the hold
	orderSeats  = 2
)

// measurements are the times that the workload has observed since the fault began.
type measurements struct {
	longestWrite time.Duration
	longestRead  time.Duration
	expiry       time.Duration // from when the hold was due until a read showed its seats as available
	frontEnd     time.Duration // from the restart of the second front end until its first write succeeded
	slowUntil    time.Duration // from the start of the fault until the last slow write began
}

// workload is the clients of one case. They don't retry, except with the front end that is restarting.
type workload struct {
	servers *cluster
	allowed limits
	usual   time.Duration // how long a write took before the fault
	began   time.Time     // when the fault began
	pending sync.WaitGroup
	writers chan struct{} // has an element for each pending sale
	readers chan struct{} // has an element for each pending read

	mu sync.Mutex
	measurements
	customers int                       // each sale has a new customer
	offered   map[string]int            // by event, the seats of the sales that were sent
	sold      map[string]map[string]int // by event and customer, the seats of the sales that were acknowledged
	lastOrder order                     // the most recently acknowledged one
	fastRun   int                       // the number of fast writes since the last slow one
	failures  []string
	journal   []string
}

// order is the part of an order that the workload compares.
type order struct {
	CustomerID, OrderID, State string
	Expires                    time.Time
	Items                      []struct {
		Tickets []struct {
			Ticket uint64
			Code   string
		}
	}
}

func (o order) path() string { return "/v1/customers/" + o.CustomerID + "/orders/" + o.OrderID }

// request is one HTTP request. A write's idempotency key is its user and path, which no other write has.
type request struct {
	user, method, path, body string
}

func newWorkload(servers *cluster, clients int, allowed limits) *workload {
	return &workload{
		servers: servers,
		allowed: allowed,
		writers: make(chan struct{}, clients),
		readers: make(chan struct{}, manyClients),
		offered: map[string]int{},
		sold:    map[string]map[string]int{bookedEvent: {}, orderEvent: {}, heldEvent: {}},
	}
}

// prepare adds the events, sells through both front ends, and measures how long a write usually takes.
func (w *workload) prepare() {
	t := w.servers.T
	for event, capacity := range map[string]int{bookedEvent: 10_000, orderEvent: 10_000, heldEvent: orderSeats} {
		body := fmt.Sprintf(`{"capacity":%d,"seatsPerCustomer":%d}`, capacity, orderSeats)
		add := request{manager, http.MethodPut, "/v1/events/seminar/" + event, body}
		harness.Eventually(t, harness.ReadyDeadline, "adding an event", func() error { return w.send(w.servers.URL, add, nil) })
	}
	w.sellThroughSecondFrontEnd(harness.ReadyDeadline)

	var times []time.Duration
	for range 3 {
		began := time.Now()
		w.order(orderEvent)
		times = append(times, time.Since(began))
	}
	if w.hasFailed() {
		t.Fatalf("before the fault: %v", w.failures)
	}
	w.usual = min(slices.Min(times), maxUsualWrite)
	w.measurements = measurements{}
}

// run sends requests until the cluster has shown that it copes with the fault, or until something fails.
func (w *workload) run() {
	w.began = time.Now()
	defer w.pending.Wait()

	w.pending.Go(w.restartSecondFrontEnd)
	held := make(chan time.Time, 1)
	w.pending.Go(func() { held <- w.hold() })

	var due time.Time
	w.sellUntil(func() bool {
		select {
		case due = <-held:
		default:
		}
		return !due.IsZero() && time.Until(due) < quietBeforeExpiry
	})
	w.awaitExpiry(due)
	w.sellUntilCalm()
}

// sellUntil sends bookings, orders and reads at a steady rate, until isDone returns true or something has failed.
func (w *workload) sellUntil(isDone func() bool) {
	ticker := time.NewTicker(salePeriod)
	defer ticker.Stop()
	sales := []func(){w.book, func() { w.order(orderEvent) }}
	reads := []func(){w.readEvent, w.readOrder}
	for tick, sent := 0, 0; !w.hasFailed() && !isDone(); tick++ {
		if w.start(w.writers, sales[sent%len(sales)]) {
			sent++
		}
		if tick%2 == 1 {
			w.start(w.readers, reads[tick/2%len(reads)])
		}
		<-ticker.C
	}
}

// sellUntilCalm sells until calmWrites in a row were fast. The count starts again when a node first calls its broken
// function, because the effect may still be to come.
func (w *workload) sellUntilCalm() {
	hitNodes := -1
	w.sellUntil(func() bool {
		hitNow := len(w.servers.hits())
		w.mu.Lock()
		defer w.mu.Unlock()
		if hitNow != hitNodes {
			hitNodes = hitNow
			w.fastRun = 0
		}
		return w.fastRun >= calmWrites
	})
}

// start runs ask in the background, unless clients is full. It reports whether it did.
func (w *workload) start(clients chan struct{}, ask func()) bool {
	select {
	case clients <- struct{}{}:
		w.pending.Go(func() {
			ask()
			<-clients
		})
		return true
	default:
		return false
	}
}

func (w *workload) fail(format string, arguments ...any) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.failures = append(w.failures, fmt.Sprintf(format, arguments...))
}

func (w *workload) hasFailed() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return len(w.failures) > 0
}

// newCustomer returns a customer who is about to ask for seats of event.
func (w *workload) newCustomer(event string, seats int) string {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.customers++
	w.offered[event] += seats
	return fmt.Sprintf("TORC%04d", w.customers)
}

func (w *workload) acknowledge(event, customer string, seats int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.sold[event][customer] = seats
}

func bookingOf(customer string) request {
	body := fmt.Sprintf(`{"eventType":"seminar","eventID":%q}`, bookedEvent)
	return request{customer, http.MethodPost, "/v1/customers/" + customer + "/bookings", body}
}

// orderOf returns the request for an order. more is additional JSON fields, each after a comma.
func orderOf(customer, event, more string) request {
	body := fmt.Sprintf(`{"items":[{"eventType":"seminar","eventID":%q,"seats":%d}]%s}`, event, orderSeats, more)
	return request{customer, http.MethodPut, order{CustomerID: customer, OrderID: "1"}.path(), body}
}

func (w *workload) book() {
	customer := w.newCustomer(bookedEvent, 1)
	if w.write(bookingOf(customer), nil) {
		w.acknowledge(bookedEvent, customer, 1)
	}
}

func (w *workload) order(event string) {
	customer := w.newCustomer(event, orderSeats)
	var result struct{ Order order }
	if !w.write(orderOf(customer, event, ""), &result) {
		return
	}

	got := result.Order
	if got.CustomerID != customer || got.State != "booked" || len(got.Items) != 1 || len(got.Items[0].Tickets) != orderSeats {
		w.fail("the order of %s is %+v, want it booked with %d tickets", customer, got, orderSeats)
		return
	}
	w.acknowledge(event, customer, orderSeats)
	w.mu.Lock()
	defer w.mu.Unlock()
	w.lastOrder = got
}

// seats is the part of an event that the workload checks.
type seats struct{ Booked, Held, Available int }

func (w *workload) seatsOf(event string) (_ seats, ok bool) {
	var result struct{ Event seats }
	ok = w.read(request{user: manager, method: http.MethodGet, path: "/v1/events/seminar/" + event}, &result)
	return result.Event, ok
}

// readEvent checks that an event has all bookings that were acknowledged before the read, and none that weren't sent.
func (w *workload) readEvent() {
	w.mu.Lock()
	atLeast := len(w.sold[bookedEvent])
	w.mu.Unlock()

	got, ok := w.seatsOf(bookedEvent)

	w.mu.Lock()
	atMost := w.offered[bookedEvent]
	w.mu.Unlock()
	if ok && (got.Booked < atLeast || got.Booked > atMost) {
		w.fail("a read shows %d bookings, want %d to %d", got.Booked, atLeast, atMost)
	}
}

// readOrder checks that the most recent order is as it was acknowledged.
func (w *workload) readOrder() {
	w.mu.Lock()
	want := w.lastOrder
	w.mu.Unlock()

	var result struct{ Order order }
	ok := w.read(request{user: want.CustomerID, method: http.MethodGet, path: want.path()}, &result)
	if ok && fmt.Sprint(result.Order) != fmt.Sprint(want) {
		w.fail("a read shows the order %+v, want %+v", result.Order, want)
	}
}

// hold holds all seats of heldEvent, and returns when they are due to be released.
func (w *workload) hold() (due time.Time) {
	var result struct{ Order order }
	ok := w.write(orderOf(w.newCustomer(heldEvent, orderSeats), heldEvent, fmt.Sprintf(`,"holdSeconds":%d`, holdSeconds)), &result)

	due = result.Order.Expires
	// A hold lasts at least as long as requested, so the leader may add the uncertainty of its clock.
	isPlausible := due.After(w.began) && time.Until(due) < 2*holdSeconds*time.Second
	if ok && (result.Order.State != "held" || !isPlausible) {
		w.fail("the hold is %+v, want it held for %d s", result.Order, holdSeconds)
	}
	return due
}

// awaitExpiry only reads, until the hold's seats are available. It then sells them.
func (w *workload) awaitExpiry(due time.Time) {
	for !w.hasFailed() {
		got, ok := w.seatsOf(heldEvent)
		if !ok {
			return
		}
		late := time.Since(due)
		w.mu.Lock()
		w.expiry = late
		w.mu.Unlock()

		isReleased := got == seats{Available: orderSeats}
		switch {
		case !isReleased && got != seats{Held: orderSeats}:
			w.fail("a read shows the held event as %+v", got)
		case isReleased && late < 0:
			w.fail("the hold expired %v early", -late)
		case late > w.allowed.resume:
			w.fail("the hold's seats were not back %v after it was due", late.Round(time.Millisecond))
		case isReleased:
			w.pending.Go(func() { w.order(heldEvent) })
			return
		default:
			time.Sleep(salePeriod)
		}
	}
}

func (w *workload) restartSecondFrontEnd() {
	w.servers.Kill(secondFrontEnd)
	w.servers.Start(secondFrontEnd)
	took := w.sellThroughSecondFrontEnd(w.allowed.resume)
	w.mu.Lock()
	defer w.mu.Unlock()
	w.frontEnd = took
}

// sellThroughSecondFrontEnd retries a booking until it succeeds, and returns how long that took.
func (w *workload) sellThroughSecondFrontEnd(within time.Duration) (took time.Duration) {
	customer := w.newCustomer(bookedEvent, 1)
	began := time.Now()
	for !w.hasFailed() && wait.For(w.servers.T.Context(), salePeriod/2) {
		err := w.send(w.servers.secondURL, bookingOf(customer), nil)
		took = time.Since(began)
		if took > within {
			w.fail("%s had not sold anything %v after its start (last error: %v)", secondFrontEnd, took.Round(time.Millisecond), err)
			break
		}
		if err == nil {
			w.acknowledge(bookedEvent, customer, 1)
			break
		}
	}
	return took
}

// verify checks that the events have exactly the seats that were acknowledged.
func (w *workload) verify() {
	for event, want := range w.sold {
		got := map[string]int{}
		for after := "0"; after != ""; {
			var page struct {
				Bookings []struct{ CustomerID string }
				Next     string
			}
			path := "/v1/events/seminar/" + event + "/bookings?limit=1000"
			if after != "0" {
				path += "&after=" + after
			}
			if !w.read(request{user: manager, method: http.MethodGet, path: path}, &page) {
				return
			}
			for _, seat := range page.Bookings {
				got[seat.CustomerID]++
			}
			after = page.Next
		}
		if !maps.Equal(got, want) {
			w.fail("the seats of %s by customer are %v, want %v", event, got, want)
		}
	}
}

// write sends r to the first front end, judges how long it took, and reports whether it succeeded.
func (w *workload) write(r request, result any) bool {
	began := time.Now()
	ok := w.ask(r, result)
	took := time.Since(began)
	if w.began.IsZero() {
		return ok
	}

	isSlow := took > w.usual+w.allowed.latency
	sinceFault := began.Sub(w.began)
	switch {
	case ok && took > w.allowed.resume:
		w.fail("a write took %v", took.Round(time.Millisecond))
	case ok && isSlow && sinceFault > w.allowed.slow:
		w.fail("%v after the fault began, a write still took %v", sinceFault.Round(time.Second), took.Round(time.Millisecond))
	}

	w.mu.Lock()
	defer w.mu.Unlock()
	w.longestWrite = max(w.longestWrite, took)
	w.fastRun++
	if isSlow {
		w.fastRun = 0
		w.slowUntil = max(w.slowUntil, sinceFault)
	}
	return ok
}

// read sends r to the first front end, and reports whether it succeeded.
func (w *workload) read(r request, result any) bool {
	began := time.Now()
	ok := w.ask(r, result)
	took := time.Since(began)
	if ok && took > w.allowed.read {
		w.fail("a read took %v", took.Round(time.Millisecond))
	}

	w.mu.Lock()
	defer w.mu.Unlock()
	w.longestRead = max(w.longestRead, took)
	return ok
}

func (w *workload) ask(r request, result any) bool {
	err := w.send(w.servers.URL, r, result)
	if err != nil {
		w.fail("%s %s failed: %v", r.method, r.path, err)
	}
	return err == nil
}

// send sends r once to the front end at url, and decodes the response into result unless that is nil.
func (w *workload) send(url string, r request, result any) (err error) {
	began := time.Now()
	defer func() {
		w.mu.Lock()
		defer w.mu.Unlock()
		w.journal = append(w.journal, fmt.Sprintf("%s %6.3fs %s %s%s: %v",
			began.Format(timeFormat), time.Since(began).Seconds(), r.method, url, r.path, err))
	}()

	ctx, cancel := context.WithTimeout(w.servers.T.Context(), max(harness.AttemptDeadline, w.allowed.resume))
	defer cancel()
	sent, err := http.NewRequestWithContext(ctx, r.method, url+r.path, strings.NewReader(r.body))
	if err != nil {
		return err
	}
	sent.Header.Set("Dems-User", r.user)
	if r.body != "" {
		sent.Header.Set("Content-Type", "application/json")
		sent.Header.Set("Idempotency-Key", strings.ReplaceAll(r.user+r.path, "/", "-"))
	}

	response, err := w.servers.Client.Do(sent)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	switch {
	case err != nil:
		return err
	case response.StatusCode >= http.StatusMultipleChoices:
		var problem struct{ Code, Detail string }
		_ = json.Unmarshal(body, &problem) // the status is enough if the body is no problem
		return fmt.Errorf("%d %s: %s", response.StatusCode, problem.Code, problem.Detail)
	case result == nil:
		return nil
	}
	return json.Unmarshal(body, result)
}
