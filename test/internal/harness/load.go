//go:build linux

package harness

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"dems/test/conformance"
)

const (
	loadWorkers = 16
	// loadEvents is the number of events with bookings of the load. Each has more seats than there
	// can be bookings.
	loadEvents = 40
	// customersOfWorker is the number of customers of each worker.
	customersOfWorker = 100
	// AttemptDeadline is how long a client waits for one answer: longer than a front end waits for
	// a majority.
	AttemptDeadline = 20 * time.Second
)

// request is one operation of the load with its key and its outcome.
type request struct {
	As        string
	Operation conformance.Operation
	Answer    conformance.Answer // valid if done
	Done      bool               // acknowledged; else the outcome is open
}

// Load runs clients that book and cancel, each for its own customers. Every request has its own
// key, and the clients remember every answer.
type Load struct {
	target  conformance.REST
	run     string // distinguishes the keys of different loads
	Workers []*worker
	Every   time.Duration // least time between the bookings of a worker; 0: no pause
	Done    atomic.Int64  // acknowledged requests
	running sync.WaitGroup
	stop    context.CancelFunc
}

// worker is one client of the load. It goes through all pairs of its customers and the events: it
// books, cancels every third booking right away, and sometimes reads the result.
type worker struct {
	load     *Load
	number   int
	next     int // pair
	Requests []*request
	failed   error // cause of an early end
}

// loadEvent returns the ID of one of the load's events, in chronological order.
func loadEvent(number int) string {
	return fmt.Sprintf("TOR%c%02d06%02d", "MAE"[number%3], 1+number/3%28, 27+number/84)
}

// loaded is a cluster that can be put under load.
type loaded interface {
	REST() conformance.REST
	Must(as string, operation conformance.Operation) map[string]any
}

// NewLoad adds the events and returns a load that has not started.
func NewLoad(c loaded) *Load {
	l := &Load{run: rand.Text(), Every: Pace}
	l.Use(c)
	for i := range loadEvents {
		c.Must("TORM0001", conformance.Operation{"op": "addEvent", "eventID": loadEvent(i), "eventType": "seminar", "capacity": 100_000})
	}
	for i := range loadWorkers {
		l.Workers = append(l.Workers, &worker{load: l, number: i})
	}
	return l
}

// Use sends later requests to a cluster.
func (l *Load) Use(c loaded) { l.target = c.REST() }

// Start starts or resumes the load. Each worker ends by itself when a request is not acknowledged.
func (l *Load) Start(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	l.stop = cancel
	for _, w := range l.Workers {
		w.failed = nil
		l.running.Go(func() { w.failed = w.run(ctx) })
	}
}

// Finish waits for every worker's current request, and returns the errors of workers that ended
// early.
func (l *Load) Finish() error {
	l.stop()
	l.running.Wait()
	var all []error
	for _, w := range l.Workers {
		all = append(all, w.failed)
	}
	return errors.Join(all...)
}

// WaitFor waits until more requests were acknowledged.
func (l *Load) WaitFor(t *testing.T, more int64) {
	t.Helper()
	target := l.Done.Load() + more
	Eventually(t, 60*time.Second, fmt.Sprintf("%d more requests acknowledged", more), func() error {
		if done := l.Done.Load(); done < target {
			return fmt.Errorf("%d of %d", done, target)
		}
		return nil
	})
}

// run sends requests, one at a time, until the context ends or a request is not acknowledged.
func (w *worker) run(ctx context.Context) error {
	due := time.Tick(w.load.Every)
	for ; w.next < customersOfWorker*loadEvents && ctx.Err() == nil; w.next++ {
		if due != nil {
			<-due
		}
		event := loadEvent(w.next % loadEvents)
		customer := fmt.Sprintf("TORC%04d", w.number*customersOfWorker+w.next/loadEvents)
		if err := w.send("bookEvent", customer, event); err != nil {
			return err
		}
		cancelled := w.next%3 == 0
		if cancelled {
			if err := w.send("cancelEvent", customer, event); err != nil {
				return err
			}
		}
		if w.next%5 == 0 {
			if err := w.checkSchedule(customer, event, !cancelled); err != nil {
				return err
			}
		}
	}
	return nil
}

// checkSchedule checks that a schedule shows a change that was just acknowledged.
func (w *worker) checkSchedule(customer, event string, want bool) error {
	body, err := readBody(context.Background(), w.load.target, customer, ScheduleOf(customer))
	if err != nil {
		return err
	}
	booked := slices.ContainsFunc(body["bookings"].([]any), func(booking any) bool {
		return booking.(map[string]any)["eventID"] == event
	})
	if booked != want {
		return fmt.Errorf("schedule of %s: %s is there: %t, want %t", customer, event, booked, want)
	}
	return nil
}

// ScheduleOf returns the operation that reads a customer's bookings.
func ScheduleOf(customer string) conformance.Operation {
	return conformance.Operation{"op": "getBookingSchedule", "customerID": customer}
}

// readBody does a reading operation once.
func readBody(ctx context.Context, target conformance.REST, as string, operation conformance.Operation) (map[string]any, error) {
	ctx, cancel := context.WithTimeout(ctx, AttemptDeadline)
	defer cancel()
	answer, err := target.Do(ctx, as, operation)
	if err == nil && answer.Status != 200 {
		err = fmt.Errorf("%v: status %d, %v", operation, answer.Status, answer.Body)
	}
	if err != nil {
		return nil, err
	}
	return answer.Body.(map[string]any), nil
}

// send sends one request once. The end of the load does not cancel it.
func (w *worker) send(op, customer, event string) error {
	r := &request{As: customer, Operation: conformance.Operation{
		"op": op, "customerID": customer, "eventID": event, "eventType": "seminar",
		"key": fmt.Sprintf("%s-%d-%d", w.load.run, w.number, len(w.Requests)),
	}}
	w.Requests = append(w.Requests, r)
	begin := time.Now()
	if err := r.attempt(w.load.target); err != nil {
		return fmt.Errorf("%s: %w", begin.Format("15:04:05.000"), err)
	}
	w.load.Done.Add(1)
	return nil
}

// attempt sends the request and keeps a definite answer. Every request of the load has to succeed,
// so it returns an error if the outcome is open or the request was refused.
func (r *request) attempt(target conformance.REST) error {
	ctx, cancel := context.WithTimeout(context.Background(), AttemptDeadline)
	defer cancel()
	answer, err := target.Do(ctx, r.As, r.Operation)
	if err != nil {
		return err
	}
	if answer.Status >= 300 {
		return fmt.Errorf("%v: status %d, %v", r.Operation, answer.Status, answer.Body)
	}
	r.Answer, r.Done = answer, true
	return nil
}

// Settle repeats every request with an open outcome, with the same key, until all are acknowledged,
// and returns how many those were.
func (l *Load) Settle(t *testing.T) int {
	t.Helper()
	open := 0
	for _, w := range l.Workers {
		for _, r := range w.Requests {
			if !r.Done {
				open++
				Eventually(t, 30*time.Second, "an open request", func() error { return r.attempt(l.target) })
			}
		}
		if len(w.Requests) > 0 && w.failed != nil { // what was sent last is settled; its pair may still lack the cancelling
			w.resume()
		}
	}
	return open
}

// resume moves a worker that ended early to the pair after its last request.
func (w *worker) resume() {
	w.failed = nil
	w.next++
}

// Verify compares the acknowledged bookings with every schedule and every event of the cluster.
func (l *Load) Verify(t *testing.T) {
	t.Helper()
	schedules, booked := map[string]map[string]bool{}, map[string]int{}
	for _, w := range l.Workers {
		for _, r := range w.Requests {
			event := r.Operation.Text("eventID")
			if schedules[r.As] == nil {
				schedules[r.As] = map[string]bool{}
			}
			if r.Operation["op"] == "bookEvent" {
				schedules[r.As][event] = true
				booked[event]++
			} else {
				delete(schedules[r.As], event)
				booked[event]--
			}
		}
	}
	for customer, want := range schedules {
		if problem := l.compareSchedule(t, customer, want); problem != "" {
			t.Errorf("schedule of %s: %s", customer, problem)
		}
	}
	l.compareEvents(t, booked)
}

func (l *Load) compareSchedule(t *testing.T, customer string, want map[string]bool) string {
	t.Helper()
	body := l.read(t, customer, ScheduleOf(customer))
	var wrong []string
	for _, booking := range body["bookings"].([]any) {
		event := booking.(map[string]any)["eventID"].(string)
		if !want[event] {
			wrong = append(wrong, event+" should not be there")
		}
		delete(want, event)
	}
	for event := range want {
		wrong = append(wrong, event+" is missing")
	}
	slices.Sort(wrong)
	return strings.Join(wrong, ", ")
}

func (l *Load) compareEvents(t *testing.T, booked map[string]int) {
	t.Helper()
	body := l.read(t, "TORM0001", conformance.Operation{"op": "listEventAvailability", "eventType": "seminar"})
	events := body["events"].([]any)
	if len(events) != loadEvents {
		t.Errorf("%d events, want %d", len(events), loadEvents)
	}
	for _, value := range events {
		event := value.(map[string]any)
		if got, want := fmt.Sprint(event["booked"]), fmt.Sprint(booked[event["eventID"].(string)]); got != want {
			t.Errorf("%v has %s bookings, want %s", event["eventID"], got, want)
		}
	}
}

func (l *Load) read(t *testing.T, as string, operation conformance.Operation) map[string]any {
	t.Helper()
	body, err := readBody(t.Context(), l.target, as, operation)
	if err != nil {
		t.Fatal(err)
	}
	return body
}

// Replay repeats acknowledged requests with their keys: every answer has to be the first one,
// marked as a repetition.
func (l *Load) Replay(t *testing.T) {
	t.Helper()
	for _, w := range l.Workers {
		for i := 0; i < len(w.Requests); i += 1 + len(w.Requests)/20 {
			r := *w.Requests[i]
			first := r.Answer
			if err := r.attempt(l.target); err != nil {
				t.Errorf("%v again: %v", r.Operation, err)
				continue
			}
			if !r.Answer.Replayed || r.Answer.Status != first.Status || fmt.Sprint(r.Answer.Body) != fmt.Sprint(first.Body) {
				t.Errorf("%v again: %+v, first %+v", r.Operation, r.Answer, first)
			}
		}
	}
}
