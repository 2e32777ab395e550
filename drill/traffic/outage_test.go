package traffic

import (
	"context"
	"errors"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"dems"
	"dems/drill/history"
)

// countOutcomes counts operations by outcome.
func countOutcomes(operations []history.Operation) map[history.Outcome]int {
	counted := make(map[history.Outcome]int)
	for _, operation := range operations {
		counted[operation.Outcome]++
	}
	return counted
}

// TestLostAnswersAreRequestedAgain loses the answers to some changes. Their clients have to send
// them again under the same key.
func TestLostAnswersAreRequestedAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWire(t)
		w.delay = time.Millisecond
		traffic, recorder := newTraffic(t, w, func(c *Config) { c.Clients = 12 })
		var mutations, unknown atomic.Int64
		w.planted = func(request *http.Request, forward forwardTo) *http.Response {
			answer := forward(request)
			if request.Method != http.MethodGet && mutations.Add(1)%10 == 0 {
				unknown.Store(max(unknown.Load(), int64(recorder.Counts().Unknown)))
				return nil
			}
			return answer
		}
		runAndSettle(t, w, traffic, 4000)
		checkFindings(t, traffic)
		operations := recorder.Operations()
		replay(t, operations)
		slow := 0
		for _, operation := range operations {
			if operation.Outcome == history.Answered && operation.Return-operation.Call >= 5*time.Second {
				slow++
			}
		}
		if counted := countOutcomes(operations); counted[history.Answered] != len(operations) || slow < 50 || unknown.Load() == 0 {
			t.Errorf("%v, %d of them sent again, up to %d unknown at a time", counted, slow, unknown.Load())
		}
		counts := recorder.Counts()
		if counts.Tried != uint64(len(operations)) || counts.Tried != counts.Acknowledged+counts.Refused ||
			counts.Unknown+counts.Failed != 0 {
			t.Errorf("%+v for %d operations", counts, len(operations))
		}
	})
}

// TestFailureAfterALostAnswer shows that a change whose answer was lost stays unknown while
// repeated requests fail, and that clients continue until it is answered.
func TestFailureAfterALostAnswer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWire(t)
		w.delay = time.Millisecond
		traffic, recorder := newTraffic(t, w, func(c *Config) { c.Clients = 4 })
		var lock sync.Mutex
		first := make(map[string]time.Time) // when a key came first
		w.planted = func(request *http.Request, forward forwardTo) *http.Response {
			key := request.Header.Get("Idempotency-Key")
			if !strings.HasSuffix(key, "7") {
				return forward(request)
			}
			lock.Lock()
			began, again := first[key]
			if !again {
				first[key] = time.Now()
			}
			lock.Unlock()
			switch {
			case !again:
				forward(request) // applied, but not answered
				return nil
			case time.Since(began) < 12*time.Second:
				return answerOf(503, `{"code":"unavailable"}`)
			}
			return forward(request)
		}
		runAndSettle(t, w, traffic, 2000)
		checkFindings(t, traffic)
		replay(t, recorder.Operations())
		slow := 0
		for _, operation := range recorder.Operations() {
			if operation.Outcome != history.Answered {
				t.Fatalf("%+v", operation)
			}
			if operation.Return-operation.Call > 12*time.Second {
				slow++
			}
		}
		if counts := recorder.Counts(); slow < 20 || counts.Failed != 0 || counts.Unknown != 0 {
			t.Errorf("%d operations were failing for a while, %+v", slow, counts)
		}
	})
}

// outage makes a front end answer with errors, or not at all, for a while.
type outage struct{ begins, ends time.Time }

func (o *outage) plant(request *http.Request, forward forwardTo) *http.Response {
	if now := time.Now(); now.Before(o.begins) || !now.Before(o.ends) {
		return forward(request)
	}
	switch request.URL.Path[len(request.URL.Path)-1] % 3 { // the same for each path
	case 0:
		return answerOf(503, `{"code":"unavailable"}`)
	case 1:
		return answerOf(504, `{"code":"indeterminate"}`)
	}
	return nil
}

func TestOutage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWire(t)
		w.delay = time.Millisecond
		const rate = 100
		traffic, recorder := newTraffic(t, w, func(c *Config) { c.Rate = rate })
		o := &outage{begins: time.Now().Add(10 * time.Second), ends: time.Now().Add(30 * time.Second)}
		w.planted = o.plant
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		if err := traffic.Run(ctx); err != nil {
			t.Fatal(err)
		}
		run := recorder.Operations()
		if err := traffic.Settle(t.Context()); err != nil {
			t.Fatal(err)
		}
		checkFindings(t, traffic)
		operations := recorder.Operations()
		checkLinearizable(t, operations)
		replay(t, operations)
		counted := countOutcomes(operations)
		if counted[history.Failed] == 0 || counted[history.Unknown] != 0 ||
			recorder.Counts().Failed != uint64(counted[history.Failed]) {
			t.Errorf("%v, %+v", counted, recorder.Counts())
		}
		// The rate is kept before and after, and missed operations are not made up for.
		perSecond := make([]int, 62)
		for _, operation := range run {
			perSecond[operation.Call/time.Second]++
		}
		for second, began := range perSecond[:60] {
			outage := second >= 10 && second < 30
			if began > rate*6/5 || !outage && second != 30 && began < rate*8/10 || outage && second > 11 && began > rate/5 {
				t.Errorf("second %d: %d operations began", second, began)
			}
		}
		if notes := traffic.Notes(); len(notes) > 0 {
			t.Errorf("notes %q", notes)
		}
	})
}

// TestTimeoutsWithoutAnswers shows that Run, Settle and Clear end in time when no request is
// answered any more.
func TestTimeoutsWithoutAnswers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWire(t)
		w.delay = time.Millisecond
		recorder := history.NewRecorder()
		traffic, _ := newTraffic(t, w, func(c *Config) { c.API, c.Recorder, c.Rate = w.client(t, time.Hour), recorder, 400 })
		var dead atomic.Bool
		w.planted = func(request *http.Request, forward forwardTo) *http.Response {
			if !dead.Load() {
				return forward(request)
			}
			if request.Method != http.MethodGet && strings.HasSuffix(request.URL.Path, "/bookings") {
				forward(request) // applied, but not answered
			}
			return nil
		}
		took := func(what string, limit time.Duration, do func(context.Context) error) error {
			t.Helper()
			ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
			defer cancel()
			began := time.Now()
			err := do(ctx)
			if elapsed := time.Since(began); elapsed > limit {
				t.Errorf("%s took %s", what, elapsed)
			}
			return err
		}
		time.AfterFunc(2*time.Second, func() { dead.Store(true) })
		if err := took("Run", 3*time.Second+answerTimeout, traffic.Run); err != nil {
			t.Error(err)
		}
		if counts := recorder.Counts(); counts.Unknown == 0 || counts.Unknown > 24 {
			t.Errorf("%+v", counts)
		}
		err := took("Settle", 3*time.Second, traffic.Settle)
		if err == nil || !strings.Contains(err.Error(), "still unknown whether they were applied") ||
			!strings.Contains(err.Error(), "could not be read") {
			t.Errorf("Settle: %v", err)
		}
		if err := took("Clear", 3*time.Second, traffic.Clear); err == nil || !strings.Contains(err.Error(),
			"could not be removed") {
			t.Errorf("Clear: %v", err)
		}
		checkFindings(t, traffic) // unknown outcomes are not findings
		checkLinearizable(t, recorder.Operations())
		dead.Store(false)
		if err := traffic.Settle(t.Context()); err != nil {
			t.Error(err)
		}
		checkFindings(t, traffic)
		replay(t, recorder.Operations())
		if counts := recorder.Counts(); counts.Unknown != 0 {
			t.Errorf("%+v", counts)
		}
		if err := traffic.Clear(t.Context()); err != nil || countEvents(t, w) != 0 {
			t.Errorf("%v, %d events are left", err, countEvents(t, w))
		}
	})
}

// TestClearAfterAnInterruptedRun shows that Clear works without Settle, and that an event whose
// request arrives afterwards is not created.
func TestClearAfterAnInterruptedRun(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWire(t)
		traffic, recorder := newTraffic(t, w, func(c *Config) { c.API = w.client(t, time.Hour) })
		var late atomic.Pointer[http.Request]
		w.planted = func(request *http.Request, forward forwardTo) *http.Response {
			if request.Method == http.MethodPut && late.CompareAndSwap(nil, request.Clone(context.Background())) {
				return nil
			}
			return forward(request)
		}
		runRequests(t, w, traffic, 100)
		if recorder.Counts().Unknown != 1 {
			t.Fatalf("%+v", recorder.Counts())
		}
		if err := traffic.Clear(t.Context()); err != nil {
			t.Fatal(err)
		}
		if _, err := w.RoundTrip(late.Load()); err != nil { // it arrives late
			t.Fatal(err)
		}
		if left := countEvents(t, w); left != 0 {
			t.Errorf("%d events are left", left)
		}
	})
}

// TestUnsettledGroupHasNoSuccessor shows that a team begins no new group while an operation of the
// last one may still be applied.
func TestUnsettledGroupHasNoSuccessor(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWire(t)
		w.delay = time.Millisecond
		traffic, recorder := newTraffic(t, w, func(c *Config) { c.Clients = 4 })
		var victim atomic.Pointer[string] // key
		broke := atomic.Bool{}
		broke.Store(true)
		w.planted = func(request *http.Request, forward forwardTo) *http.Response {
			key := request.Header.Get("Idempotency-Key")
			if request.Method == http.MethodDelete && victim.CompareAndSwap(nil, &key) || broke.Load() && victim.Load() != nil &&
				key == *victim.Load() {
				return answerOf(500, `{"code":"internal"}`)
			}
			return forward(request)
		}
		runRequests(t, w, traffic, 2000)
		if notes := traffic.Notes(); len(notes) != 1 || !strings.Contains(notes[0], "has operations with an unknown outcome") {
			t.Errorf("notes %q", notes)
		}
		contended := make(map[int]bool)
		for _, operation := range recorder.Operations() {
			if int(operation.Command.Event.ID.Date.Year)+2000 >= contendedYear {
				contended[operation.Group] = true
			}
		}
		if len(contended) != 1 || recorder.Counts().Unknown != 1 {
			t.Errorf("contended groups %v, %+v", contended, recorder.Counts())
		}
		if err := traffic.Settle(t.Context()); err == nil || !strings.HasSuffix(err.Error(),
			"of 1 operations it is still unknown whether they were applied") {
			t.Error(err)
		}
		if found := checkFindings(t, traffic, "impossible answers"); found["impossible answers"] != 2*maxImpossible {
			t.Errorf("found %v", found)
		}
		broke.Store(false)
		if err := traffic.Settle(t.Context()); err != nil {
			t.Error(err)
		}
		replay(t, recorder.Operations())
	})
}

func TestFullHistoryEndsTheRun(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWire(t)
		w.delay = time.Millisecond
		const limit = 3000
		traffic, recorder := newTraffic(t, w, func(c *Config) { c.MaxOperations = limit })
		if err := traffic.Run(t.Context()); !errors.Is(err, ErrFull) {
			t.Fatal(err)
		}
		if tried := recorder.Counts().Tried; tried < limit || tried > limit+24 {
			t.Errorf("%d operations", tried)
		}
		if err := traffic.Settle(t.Context()); err != nil {
			t.Fatal(err)
		}
		checkFindings(t, traffic)
		replay(t, recorder.Operations())
		if err := traffic.Clear(t.Context()); err != nil || countEvents(t, w) != 0 {
			t.Errorf("%v, %d events are left", err, countEvents(t, w))
		}
	})
}

// TestOldGroupsAreRetired shows that old groups are read a last time, judged and removed during the
// run.
func TestOldGroupsAreRetired(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWire(t)
		w.delay = time.Millisecond
		traffic, recorder := newTraffic(t, w, nil)
		traffic.most = 5
		runRequests(t, w, traffic, 12_000/shortening)
		kept := 0
		for _, g := range traffic.ended {
			kept += len(g.events)
		}
		// The end of the run may keep each team from retiring one more group.
		if left := countEvents(t, w); left > kept || len(traffic.ended) > traffic.most+len(traffic.teams) {
			t.Errorf("%d events exist at the end, and %d groups with %d events", left, len(traffic.ended), kept)
		}
		if err := traffic.Settle(t.Context()); err != nil {
			t.Fatal(err)
		}
		checkFindings(t, traffic)
		operations := recorder.Operations()
		if _, groups := replay(t, operations); groups <= len(traffic.ended) || isThorough && groups < 60 {
			t.Errorf("%d groups, of which %d are left", groups, len(traffic.ended))
		}
		// Every client that has asked for something in a group reads the schedule afterwards.
		type asker struct {
			group    int
			customer dems.UserID
		}
		unread := make(map[asker]bool)
		for _, operation := range operations {
			who := asker{operation.Group, operation.Command.Customer}
			switch op := operation.Command.Op; {
			case op == dems.GetBookingSchedule:
				delete(unread, who)
			case op.ForCustomer():
				unread[who] = true
			}
		}
		if len(unread) > 0 {
			t.Errorf("never read: %v", unread)
		}
		if err := traffic.Clear(t.Context()); err != nil || countEvents(t, w) != 0 {
			t.Errorf("%v, %d events are left", err, countEvents(t, w))
		}
	})
}

// TestRunAfterAKilledOne shows that the events of a killed drill neither disturb the next one nor
// are removed by it.
func TestRunAfterAKilledOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWire(t)
		w.delay = time.Millisecond
		killed, _ := newTraffic(t, w, nil)
		runRequests(t, w, killed, 3000)
		left := countEvents(t, w)
		if left < 50 {
			t.Fatalf("%d events are left", left)
		}
		traffic, recorder := newTraffic(t, w, nil) // of the same seed
		runAndSettle(t, w, traffic, 8000/shortening)
		checkFindings(t, traffic)
		replay(t, recorder.Operations())
		if notes := traffic.Notes(); len(notes) > 0 {
			t.Errorf("notes %q", notes)
		}
		if err := traffic.Clear(t.Context()); err != nil || countEvents(t, w) != left {
			t.Errorf("%v, %d events are left of %d", err, countEvents(t, w), left)
		}
		if err := killed.Clear(t.Context()); err != nil || countEvents(t, w) != 0 {
			t.Errorf("%v, %d events are left", err, countEvents(t, w))
		}
	})
}
