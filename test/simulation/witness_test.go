package simulation

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"dems"
	"dems/cluster"
	"dems/frontend"
	"dems/frontend/rest"
	"dems/internal/trouble"
	"dems/internal/wait"
)

const (
	// alarmDeadline is how long all writes to a front end may fail before it raises the alarm: a minute, and the time to
	// notice the failure and to look at the status.
	alarmDeadline = time.Minute + 15*time.Second
	// rebootAllowance is added to it on a single server.
	rebootAllowance = 4 * time.Minute
	// clearDeadline is how long the alarm may outlast the recovery of the cluster.
	clearDeadline = 2*time.Minute + 15*time.Second
	// recoveryWrite is the number of a write that no witness has sent before.
	recoveryWrite = 9999
	// witnessPause is the time between two writes of a witness.
	witnessPause = 2 * time.Second
)

// witness is a client for TestAlarm. It sends valid writes to one front end, and checks that the front end raises the
// alarm (/healthz/all returns 503) if they keep failing.
type witness struct {
	simulation *simulation
	name       string
	core       *frontend.Core
	handler    *rest.Handler
	deadline   time.Duration // see alarmDeadline

	skew     atomic.Int64 // of the front end's clock, in nanoseconds
	hitsBugs atomic.Bool  // every write triggers a bug

	// Only the method run writes these. Read them after it has returned.
	sawOutage bool // all writes have failed for longer than the deadline
	sawAlarm  bool
}

// watchAlarm gives each front end its REST layer, whose timers run until stop is called, and a witness.
func (s *simulation) watchAlarm(ctx context.Context) (witnesses []*witness, stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var watching sync.WaitGroup
	for number, core := range s.frontEnds {
		w := &witness{simulation: s, name: frontEndName(number), core: core, deadline: alarmDeadline}
		w.handler = rest.NewHandler(core, rest.Config{Now: func() time.Time { return time.Now().Add(time.Duration(w.skew.Load())) }})
		if len(s.history.roster().Members) == 1 {
			w.deadline += rebootAllowance
		}
		witnesses = append(witnesses, w)
		watching.Go(func() { w.handler.Watch(ctx) })
	}

	return witnesses, func() {
		cancel()
		watching.Wait()
	}
}

func (w *witness) isRaised() bool {
	response := httptest.NewRecorder()
	w.handler.ServeHTTP(response, httptest.NewRequest(http.MethodGet, "http://localhost/healthz/all", nil))
	if response.Code != http.StatusOK && response.Code != http.StatusServiceUnavailable {
		w.simulation.history.fail("/healthz/all of %s returns %d", w.name, response.Code)
	}
	return response.Code != http.StatusOK
}

// run writes and polls until ctx ends.
func (w *witness) run(ctx context.Context) {
	var failingSince time.Time
	for sent := 0; wait.For(ctx, witnessPause); sent++ {
		err := w.write(ctx, sent, commandTimeout)
		if err == nil || ctx.Err() != nil {
			failingSince = time.Time{}
		} else if failingSince.IsZero() {
			failingSince = time.Now()
		}

		isRaised := w.isRaised()
		w.sawAlarm = w.sawAlarm || isRaised
		if !failingSince.IsZero() && time.Since(failingSince) > w.deadline {
			w.sawOutage = true
			if !isRaised {
				w.simulation.history.fail("every write to %s has failed for %v, the last with %q, and there is no alarm",
					w.name, time.Since(failingSince), err)
			}
		}
	}
}

// write adds an event through REST, and returns an error if the cluster has failed. The event depends on number,
// because the nodes hold back writes for an event that keeps triggering a bug. Two managers take turns, because the
// failures of a single user raise no alarm.
func (w *witness) write(ctx context.Context, number int, timeout time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()

	event := testEvent(0)
	event.ID.Date = dems.Date{Year: 40, Month: uint8(1 + number/28%12), Day: uint8(1 + number%28)} // every month has 28 days
	key := fmt.Sprint("witness-", w.name, "-", number)
	if w.hitsBugs.Load() {
		key = bugKey + key // this prefix triggers the simulation's planted bug
	}

	target := "http://localhost" + (&dems.Command{Op: dems.AddEvent, Event: event}).Target()
	request := httptest.NewRequestWithContext(ctx, http.MethodPut, target, strings.NewReader(`{"capacity":100}`))
	request.Header.Set("Content-Type", "application/json")
	request.Header.Set("Dems-User", fmt.Sprintf("%sM%04d", event.ID.City, number%2))
	request.Header.Set("Idempotency-Key", key)
	response := httptest.NewRecorder()
	w.handler.ServeHTTP(response, request)

	switch body := response.Body.String(); {
	case response.Code >= http.StatusInternalServerError, strings.Contains(body, dems.CommandFailed.String()):
		return errors.New(body)
	case response.Code >= http.StatusBadRequest && response.Header().Get("Dems-Votes") == "":
		w.simulation.history.fail("%s has rejected a valid write without asking the nodes: %s", w.name, body)
	}
	return nil
}

// witnessFor lets the witnesses write for a while. Meanwhile it restarts nodes that end by themselves, and calls
// disturb again and again.
func (s *simulation) witnessFor(ctx context.Context, length time.Duration, witnesses []*witness, disturb func()) {
	ctx, cancel := context.WithCancel(ctx)
	var running sync.WaitGroup
	for _, w := range witnesses {
		running.Go(func() { w.run(ctx) })
	}

	s.await(length, faultInterval, func() bool {
		disturb()
		return false // so await runs for the whole length
	})
	cancel()
	running.Wait()
}

// awaitAlarmCleared ends all faults, and waits until the alarm clears. That must happen without any writes, except for
// the problem requests_failing, which only a successful request clears. It returns how many front ends had raised the
// alarm.
func (s *simulation) awaitAlarmCleared(ctx context.Context, witnesses []*witness) (cleared int, err error) {
	s.wrongClock.Store(nil)
	s.endFaults(ctx)
	if err := s.awaitHealth(ctx, RecoveryTime); err != nil {
		return 0, fmt.Errorf("%v after all faults were over: %w", RecoveryTime, err)
	}
	if len(s.IDs()) == 2 { // a cluster of two keeps its alarm until an operator adds a third node
		return 0, nil
	}

	for _, w := range witnesses {
		w.hitsBugs.Store(false)
		w.skew.Store(0)
		if strings.Contains(fmt.Sprint(w.core.Status(ctx)), string(cluster.RequestsFailing)) {
			_ = w.write(ctx, recoveryWrite, commandTimeout) // if it fails, the alarm stays
		}
	}

	for number, w := range witnesses {
		if w.core != s.frontEnds[number] { // the operator has restarted it
			continue
		}
		isClear := func() bool {
			status := w.core.Status(ctx)
			// Repeated outages and wrong reads are reported for up to an hour longer, which is slow to simulate.
			isCurrent := func(cause string) bool {
				return cause != "cluster "+string(cluster.RepeatedOutages) && !strings.HasSuffix(cause, string(cluster.WrongReads))
			}
			causes := trouble.Causes(status)
			isOnlyRemembered := len(causes) > 0 && !slices.ContainsFunc(causes, isCurrent)
			return isOnlyRemembered || !w.isRaised() && trouble.Sentence(status) == ""
		}
		if !s.await(clearDeadline, witnessPause, isClear) {
			return 0, fmt.Errorf("the cluster has been healthy for %v, and %s still reports %+v", clearDeadline, w.name, w.core.Status(ctx))
		}
		if w.sawAlarm {
			cleared++
		}
	}
	return cleared, nil
}
