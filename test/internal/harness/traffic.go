//go:build linux

package harness

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	random "math/rand/v2"
	"net/http"
	"net/http/httptest"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"dems"
	"dems/frontend/rest"
	"dems/internal/wait"
	"dems/test/conformance"
	"dems/test/draw"
	"dems/test/fakecluster"
	"dems/test/testscale"
)

const (
	TrafficWriters = 16
	// FirstWritersCustomer is the number of the writers' first customer. Other loads use lower
	// numbers.
	FirstWritersCustomer = 9000
	// maxRequests bounds traffic that is never stopped.
	maxRequests = 2_000_000
	// AttemptDeadline is how long a client waits for one answer: longer than a front end waits for
	// a majority.
	AttemptDeadline = 20 * time.Second
	// answerTimeout bounds how long a writer repeats one request before it gives up.
	answerTimeout = 60 * time.Second
	// retryPause is the time before a writer repeats a request.
	retryPause = 10 * time.Millisecond
	// maxProblems is how many problems of each kind are reported in full.
	maxProblems = 5
)

// Traffic runs writers that have their own events and customers, so that the answers to each can be
// compared with the answers of its own state machine. Each writer has one request in progress.
type Traffic struct {
	T          *testing.T
	Targets    []conformance.REST // front ends; a writer uses the next one when one does not answer
	Run        string             // distinguishes the keys of different traffics
	Writers    []*writer
	Every      time.Duration // least time between the requests of a writer; 0: no pause after an answer
	KeepWrites bool          // writers remember their writes
	begun      atomic.Int64
	Done       atomic.Int64
	Wrong      problems // answers that differ from the model's
	Failed     problems // answers that report a failure of the system
	broken     problems // requests without an answer
	inOutage   atomic.Bool
	stop       context.CancelFunc
	running    sync.WaitGroup
}

// problems counts the problems of one kind and keeps the first ones.
type problems struct {
	mu    sync.Mutex
	count int
	first []string
}

func (p *problems) add(format string, arguments ...any) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.count++
	if len(p.first) < maxProblems {
		p.first = append(p.first, time.Now().Format("15:04:05.000 ")+fmt.Sprintf(format, arguments...))
	}
}

// number returns how many there were.
func (p *problems) number() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.count
}

func (p *problems) ExpectNone(t *testing.T, what string) {
	t.Helper()
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.count > 0 {
		t.Errorf("%d %s, the first are:", p.count, what)
		for _, text := range p.first {
			t.Error(text)
		}
	}
}

// writer is one client of the traffic.
type writer struct {
	traffic *Traffic
	number  int
	target  int // index of the front end in use
	random  *random.Rand
	model   conformance.REST // one state machine
	contest draw.Contest
	sent    int
	open    *exchange // with the model's answer, until the cluster has given one
	gaveUp  error     // the last request has no answer, so later ones cannot be checked

	mu      sync.Mutex
	samples []sample
	writes  []exchange // in order
}

// exchange is a request with its answer.
type exchange struct {
	as        string
	operation conformance.Operation
	answer    conformance.Answer
}

// sample is one answered request.
type sample struct {
	begin, end time.Time
	write      bool
}

// NewTraffic adds the events of that many writers and returns traffic that has not started.
func NewTraffic(t *testing.T, writers int, targets ...conformance.REST) *Traffic {
	t.Helper()
	return NewTrafficFrom(t, 0, writers, targets...)
}

// NewTrafficFrom numbers the writers from first on. Traffics that run at the same time need
// different numbers.
func NewTrafficFrom(t *testing.T, first, writers int, targets ...conformance.REST) *Traffic {
	t.Helper()
	return (&Traffic{Every: Pace, T: t, Targets: targets, Run: rand.Text()}).Prepare(first, writers)
}

// NewKeptTraffic is NewTraffic whose writers remember their writes.
func NewKeptTraffic(t *testing.T, writers int, targets ...conformance.REST) *Traffic {
	t.Helper()
	return (&Traffic{Every: Pace, T: t, Targets: targets, Run: rand.Text(), KeepWrites: true}).Prepare(0, writers)
}

// Prepare makes the writers and their events.
func (tr *Traffic) Prepare(first, writers int) *Traffic {
	t := tr.T
	t.Helper()
	for number := first; number < first+writers; number++ {
		w := &writer{traffic: tr, number: number, random: random.New(random.NewPCG(uint64(number), 1)), model: newModel(t)}
		w.contest = draw.Contest{Ops: trafficMix, Seats: 4}
		date := dems.Date{Day: uint8(1 + number%28), Month: uint8(1 + number/28%12), Year: uint8(40 + number/336)}
		for i := range 9 { // in one month, so that the monthly limit is met
			id := dems.EventID{City: draw.Cities[i%3].City, Slot: dems.Morning + dems.Slot(i/3), Date: date}
			w.contest.Events = append(w.contest.Events, dems.EventKey{Type: dems.EventTypes[(number+i)%3], ID: id})
		}
		for i := range 6 {
			w.contest.Customers = append(w.contest.Customers, dems.UserID{
				City: draw.Cities[i%3].City, Role: dems.Customer, Number: uint16(FirstWritersCustomer + 2*number + i/3),
			})
		}
		tr.Writers = append(tr.Writers, w)
	}
	tr.each(func(w *writer) {
		for _, event := range w.contest.Events {
			w.ask(operationOf(w.contest.Command(dems.AddEvent, event, dems.UserID{}, w.random)))
		}
	})
	if tr.Wrong.number()+tr.Failed.number()+tr.broken.number() > 0 {
		tr.ExpectClean()
		t.FailNow()
	}
	return tr
}

// newModel returns one state machine behind a front end, as a model of a cluster.
func newModel(t *testing.T) conformance.REST {
	t.Helper()
	machine, err := fakecluster.NewCluster()
	MustSucceed(t, err)
	client := &http.Client{Transport: inMemory{rest.NewHandler(machine, rest.Config{})}}
	return conformance.REST{BaseURL: "http://localhost", Client: client}
}

// inMemory passes requests to a handler.
type inMemory struct{ http.Handler }

// RoundTrip implements http.RoundTripper.
func (m inMemory) RoundTrip(request *http.Request) (*http.Response, error) {
	if request.Body == nil {
		request.Body = http.NoBody
	}
	answer := httptest.NewRecorder()
	m.ServeHTTP(answer, request)
	return answer.Result(), nil
}

// each calls do for all writers at once and waits.
func (tr *Traffic) each(do func(*writer)) {
	var group sync.WaitGroup
	for _, w := range tr.Writers {
		group.Go(func() { do(w) })
	}
	group.Wait()
}

// Start starts or resumes the traffic.
func (tr *Traffic) Start() {
	ctx, cancel := context.WithCancel(tr.T.Context())
	tr.stop = cancel
	tr.T.Cleanup(tr.Finish)
	for _, w := range tr.Writers {
		tr.running.Go(func() { w.run(ctx) })
	}
}

// Finish stops the traffic after the answers to the current requests.
func (tr *Traffic) Finish() {
	tr.stop()
	tr.running.Wait()
}

// WaitFor waits until more requests were answered.
// The short scale, with its slower pace, waits for a fifth of them.
func (tr *Traffic) WaitFor(more int64) {
	tr.T.Helper()
	more = testscale.Of((more+4)/5, more)
	target := tr.Done.Load() + more
	Eventually(tr.T, 60*time.Second+time.Duration(more)*5*time.Millisecond, fmt.Sprintf("%d more answers", more), func() error {
		if done := tr.Done.Load(); done < target {
			return fmt.Errorf("%d of %d", done, target)
		}
		return nil
	})
}

// ExpectClean checks that every request was answered at the first attempt, and correctly.
func (tr *Traffic) ExpectClean() {
	tr.T.Helper()
	tr.Wrong.ExpectNone(tr.T, "wrong answers")
	tr.Failed.ExpectNone(tr.T, "failed requests")
	tr.broken.ExpectNone(tr.T, "requests without an answer")
}

// Failures returns how many attempts have failed, or have had no response.
func (tr *Traffic) Failures() int { return tr.Failed.number() + tr.broken.number() }

// Verify reads all data of the writers and compares it with their models.
func (tr *Traffic) Verify() {
	tr.T.Helper()
	tr.each(func(w *writer) {
		for _, customer := range w.contest.Customers {
			w.ask(customer.String(), ScheduleOf(customer.String()))
		}
		for _, event := range w.contest.Events {
			w.ask(operationOf(w.contest.Command(dems.GetEvent, event, dems.UserID{}, w.random)))
		}
	})
	for _, w := range tr.Writers {
		if w.gaveUp != nil {
			tr.T.Errorf("writer %d: %v", w.number, w.gaveUp)
		}
	}
}

// run sends requests until the context ends.
func (w *writer) run(ctx context.Context) {
	var due <-chan time.Time
	if w.traffic.Every > 0 {
		ticker := time.NewTicker(w.traffic.Every)
		defer ticker.Stop()
		due = ticker.C
	}
	for ctx.Err() == nil && w.gaveUp == nil && w.traffic.begun.Add(1) <= maxRequests {
		w.ask(operationOf(w.contest.Next(w.random)))
		if w.open != nil {
			return
		}
		if due != nil {
			select {
			case <-due:
			case <-ctx.Done():
			}
		}
	}
}

// trafficMix has no removal, which would move bookings to the events of other writers.
var trafficMix = slices.Concat(
	slices.Repeat([]dems.Op{dems.BookEvent}, 7), slices.Repeat([]dems.Op{dems.CancelEvent}, 5),
	slices.Repeat([]dems.Op{dems.GetBookingSchedule}, 3),
	[]dems.Op{dems.SwapEvent, dems.SwapEvent, dems.GetEvent, dems.GetEvent, dems.AddEvent},
)

// operationOf returns a command as a user and an operation.
func operationOf(command dems.Command) (as string, operation conformance.Operation) {
	object := command.AppendMembers(fmt.Appendf(nil, `{"op":%q`, command.Op), command.Op.Parameters())
	_ = json.Unmarshal(append(object, '}'), &operation) // the model refuses an empty operation
	return command.By.String(), operation
}

// ScheduleOf returns the operation that reads a customer's bookings.
func ScheduleOf(customer string) conformance.Operation {
	return conformance.Operation{"op": "getBookingSchedule", "customerID": customer}
}

// With returns an operation with an event's parameters added.
func With(event, operation conformance.Operation) conformance.Operation {
	maps.Copy(operation, event)
	return operation
}

// ask sends a request, repeatedly if necessary, and compares the answer with the model's.
func (w *writer) ask(as string, operation conformance.Operation) {
	if w.open != nil && !w.settle() {
		return
	}

	expected, err := w.model.Do(context.Background(), as, operation)
	if err != nil {
		w.gaveUp = fmt.Errorf("the model: %w", err)
		return
	}
	if op := operation["op"]; op != "getBookingSchedule" && op != "getEvent" {
		operation["key"] = fmt.Sprintf("%s-%d-%d", w.traffic.Run, w.number, w.sent)
	}
	w.sent++
	w.open = &exchange{as, operation, expected}
	w.settle()
}

// settle sends the open request, and reports whether it is answered.
func (w *writer) settle() bool {
	as := w.open.as
	operation := w.open.operation
	expected := w.open.answer
	_, write := operation["key"]
	begin := time.Now()
	answer, err := w.answer(as, operation)
	if err != nil {
		if !errors.Is(err, errLeftOpen) {
			w.gaveUp = fmt.Errorf("%v by %s: %w", operation, as, err)
		}
		return false
	}
	w.open = nil

	w.mu.Lock()
	w.samples = append(w.samples, sample{begin, time.Now(), write})
	if write && w.traffic.KeepWrites {
		w.writes = append(w.writes, exchange{as, operation, answer})
	}
	w.mu.Unlock()
	w.traffic.Done.Add(1)
	if problem := compare(expected, answer); problem != "" {
		w.traffic.Wrong.add("%v by %s: %s", operation, as, problem)
	}
	return true
}

// answer repeats a request until an answer shows its outcome.
func (w *writer) answer(as string, operation conformance.Operation) (conformance.Answer, error) {
	ctx, cancel := context.WithTimeout(context.Background(), answerTimeout) // the end of the traffic does not cancel it
	defer cancel()
	for {
		attempt, end := context.WithTimeout(ctx, AttemptDeadline)
		answer, err := w.traffic.Targets[w.target].Do(attempt, as, operation)
		end()
		switch {
		case err != nil:
			w.traffic.broken.add("%v by %s: %v", operation, as, err)
			w.target = (w.target + 1) % len(w.traffic.Targets)
		case isFailure(answer):
			w.traffic.Failed.add("%v by %s: %d %v", operation, as, answer.Status, answer.Body)
		default:
			return answer, nil
		}
		if w.traffic.inOutage.Load() {
			return answer, errLeftOpen
		}
		if !wait.For(ctx, retryPause) {
			return answer, fmt.Errorf("no answer within %v", answerTimeout)
		}
	}
}

// isFailure reports whether an answer means that the system failed, and not that the request was
// refused or succeeded.
func isFailure(answer conformance.Answer) bool { return answer.Status >= 500 || answer.Status == 429 }

// compare returns the difference between an answer of the cluster and the model's, "" if there is
// none. Of a refusal only the code counts, since its other parts contain the log index.
func compare(model, answer conformance.Answer) string {
	if body, _ := model.Body.(map[string]any); model.Status >= 400 {
		model.Body = map[string]any{"code": body["code"]}
	} else {
		dropFields(model.Body, clusterWideFields)
	}
	return conformance.Want{Status: model.Status, Body: model.Body}.Mismatch(answer)
}

// clusterWideFields are numbered across all writers, or derived from such a number, so one writer's model cannot predict them.
var clusterWideFields = []string{"revision", "ticket", "code"}

// dropFields removes the fields with the given names from all objects in body.
func dropFields(body any, names []string) {
	switch body := body.(type) {
	case map[string]any:
		for _, name := range names {
			delete(body, name)
		}
		for _, value := range body {
			dropFields(value, names)
		}
	case []any:
		for _, value := range body {
			dropFields(value, names)
		}
	}
}
