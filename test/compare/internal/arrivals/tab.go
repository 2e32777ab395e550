package arrivals

import (
	"context"
	"math/rand/v2"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"dems/internal/wait"
	"dems/test/compare/internal/caller"
	"dems/test/internal/visit"
)

// The console reacts to a slow server in ways that a recording cannot show. These values are from connection.js, time.js,
// action.js and polling.js in frontend/console/common.
const (
	// probeAfter is how long a request waits, with nothing else arriving, before the page asks for /livez.
	probeAfter = 2 * time.Second
	// A poll that takes longer than usualResponse delays the next one by backOff times the excess. The interval grows
	// to at most backOff times its usual length, which is no more than the console allows.
	usualResponse, backOff = 700 * time.Millisecond, 4
	// probeTimeout is how long the page waits for /livez before it tries another connection.
	probeTimeout = 2 * time.Second
	// calmTime is how long there is no further probe after one that has found the server alive.
	calmTime = 10 * time.Second
	// requestTimeout is how long the page waits for any other response before it sends the request again.
	requestTimeout = 15 * time.Second
	// retryInterval and retryTimeout are how often and for how long a rejected request is retried. The interval doubles
	// with each attempt, up to slowestRetry.
	retryInterval, slowestRetry, retryTimeout = time.Second, 8 * time.Second, time.Minute
)

// tally counts the requests of all visitors.
type tally struct {
	sent       atomic.Int64
	turnedAway atomic.Int64 // with a status that asks for a retry
	overdue    atomic.Int64 // for which the console would not have waited any longer
}

// tab is one visitor's open page or API client. Its methods may be called concurrently.
type tab struct {
	conn                  *conn
	script                *script
	tally                 *tally
	background            *sync.WaitGroup
	customer, token, seat string

	mu        sync.Mutex
	etags     map[string]string // by path
	bookmark  string
	nextProbe time.Time // the earliest
}

// load fetches the console's files, if the script has any, and shows the programme.
func (t *tab) load(ctx context.Context) error {
	for _, paths := range t.script.files {
		requests := make([]request, len(paths))
		for i, path := range paths {
			requests[i] = request{method: http.MethodGet, path: path, fields: browserFields}
		}
		t.tally.sent.Add(int64(len(requests)))
		x := t.conn.send(requests...)
		<-x.done
		if err := x.failure(); err != nil {
			return err
		}
	}
	return t.play(ctx, t.script.Arrival, retryTimeout)
}

// poll repeats a step in the background until ctx ends, as if the last one had taken from began until now. The next poll
// replaces one that was turned away. report gets any other failure.
func (t *tab) poll(ctx context.Context, began time.Time, next func() visit.Poll, report func(error)) {
	if !t.script.isPage {
		return
	}
	t.background.Go(func() {
		for wait.For(ctx, pauseAfter(next(), time.Since(began))) {
			began = time.Now()
			if err := t.play(ctx, next().Step, 0); err != nil && !isTurnedAway(err) && ctx.Err() == nil {
				report(err)
				return
			}
		}
	})
}

// pauseAfter returns how long the console waits after a poll that took so long.
func pauseAfter(poll visit.Poll, took time.Duration) time.Duration {
	interval := time.Duration(poll.IntervalMilliseconds) * time.Millisecond
	interval = min(interval+backOff*max(took-usualResponse, 0), backOff*interval)
	jitter := 0.95 + 0.1*rand.Float64()
	return time.Duration(jitter*float64(interval)) - took
}

// play sends the rounds of step. It retries requests that are turned away, until patience has passed.
func (t *tab) play(ctx context.Context, step visit.Step, patience time.Duration) error {
	giveUpAt := time.Now().Add(patience)
	for _, round := range step {
		if round.PauseMilliseconds > 0 && !wait.For(ctx, time.Duration(round.PauseMilliseconds)*time.Millisecond) {
			return ctx.Err()
		}

		requests := t.fillIn(round.Requests)
		for rejections := 1; ; rejections++ {
			x := t.exchange(requests)
			err := x.failure()
			if err == nil {
				break
			}
			if !isTurnedAway(err) || time.Now().After(giveUpAt) || !wait.For(ctx, retryPause(rejections)) {
				return err
			}
			requests = x.failedRequests()
		}
	}
	return nil
}

// retryPause returns how long the console waits after a number of rejections in a row.
func retryPause(rejections int) time.Duration {
	longest := min(retryInterval<<min(rejections, 10), slowestRetry)
	return max(longest-rand.N(longest/2), retryInterval)
}

// fillIn returns this visitor's version of recorded requests.
func (t *tab) fillIn(recorded []visit.Request) []request {
	t.mu.Lock()
	defer t.mu.Unlock()

	requests := make([]request, len(recorded))
	for i, r := range recorded {
		path := strings.Replace(r.Path, visit.Customer, url.QueryEscape(t.customer), 1)
		path = strings.Replace(path, visit.Today, t.script.today, 1)
		path = strings.Replace(path, visit.Bookmark, t.bookmark, 1)

		fields := append(t.script.fields, [2]string{"authorization", "Bearer " + t.token})
		for _, header := range r.Headers {
			name, value, _ := strings.Cut(header, ": ")
			switch name {
			case "If-None-Match":
				value = t.etags[path]
			case "Idempotency-Key":
				value = t.customer // each visitor makes one change
			}
			if value != "" {
				fields = append(fields, [2]string{strings.ToLower(name), value})
			}
		}
		requests[i] = request{method: r.Method, path: path, fields: fields, body: strings.Replace(r.Body, visit.Seat, t.seat, 1)}
	}
	return requests
}

// exchange sends requests, waits for their responses, and keeps what later requests need from those.
func (t *tab) exchange(requests []request) *exchange {
	began := time.Now()
	t.tally.sent.Add(int64(len(requests)))
	x := t.conn.send(requests...)
	t.await(x)
	if time.Since(began) > requestTimeout {
		t.tally.overdue.Add(1)
	}

	t.mu.Lock()
	defer t.mu.Unlock()
	for i, r := range x.responses {
		if r.etag != "" {
			t.etags[requests[i].path] = r.etag
		}
		if r.bookmark != "" {
			t.bookmark = r.bookmark
		}
		if r.status != caller.Broken && caller.TurnedAway(r.status) {
			t.tally.turnedAway.Add(1)
		}
	}
	return x
}

// await waits for x. A page meanwhile checks that its connection still works, with one probe at a time.
func (t *tab) await(x *exchange) {
	alarm := time.NewTimer(probeAfter)
	defer alarm.Stop()
	for {
		select {
		case <-x.done:
			return
		case <-alarm.C:
		}

		if left := probeAfter - time.Since(t.conn.lastHeard()); left > 0 {
			alarm.Reset(left)
			continue
		}
		if t.script.isPage && t.beginProbe() {
			t.background.Go(t.probe)
		}
		alarm.Reset(probeAfter)
	}
}

// beginProbe reports whether a probe is due. If so, no other is until that one has set the time for the next.
func (t *tab) beginProbe() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if time.Now().Before(t.nextProbe) {
		return false
	}
	t.nextProbe = time.Now().Add(probeTimeout + calmTime)
	return true
}

func (t *tab) probe() {
	began := time.Now()
	t.tally.sent.Add(1)
	x := t.conn.send(request{method: http.MethodGet, path: "/livez", fields: browserFields})
	pause := calmTime
	select {
	case <-x.done:
	case <-time.After(probeTimeout):
		pause = probeAfter
		if t.conn.lastHeard().Before(began) {
			t.tally.overdue.Add(1)
			pause += probeTimeout // the console meanwhile tries another connection
		}
	}

	t.mu.Lock()
	defer t.mu.Unlock()
	t.nextProbe = time.Now().Add(pause)
}
