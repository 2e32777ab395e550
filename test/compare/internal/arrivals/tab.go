package arrivals

import (
	"bytes"
	"context"
	"math/rand/v2"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	"dems/internal/wait"
	"dems/test/internal/visit"
)

// tab is one visitor's open page or API client. Its methods may be called concurrently.
type tab struct {
	script                *script
	tally                 *tally
	background            *sync.WaitGroup
	customer, token, seat string

	mu          sync.Mutex
	link, spare *link // a page changes to the spare one when the other has fallen silent
	reloads     int
	etags       map[string]string // by path
	bookmark    string
	nextProbe   time.Time // the earliest
	lacksQRCode bool      // the order has asked for the ticket's QR code, but its response has none
}

// load fetches the console's files, if the script has any, and shows the programme.
func (t *tab) load(ctx context.Context) error {
	for _, paths := range t.script.files {
		requests := make([]request, len(paths))
		for i, path := range paths {
			requests[i] = request{method: http.MethodGet, path: path, fields: browserFields}
		}
		for {
			var f *failure // the browser's cache keeps the files that have arrived
			if requests, f = failuresOf(requests, t.tally.fetch(t.currentLink(), loadTimeout, nil, requests...)); f == nil {
				break
			}
			if !f.isOutage() || !wait.For(ctx, reloadPause+rand.N(reloadPause)) {
				return f
			}
			t.mu.Lock()
			t.reloads++
			t.mu.Unlock()
		}
	}
	return t.play(ctx, t.script.Arrival)
}

func (t *tab) currentLink() *link {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.link
}

// poll repeats a step in the background until ctx ends, as if the last one had taken from began until now. The next poll
// replaces one that has met an outage. report gets any other failure.
func (t *tab) poll(ctx context.Context, began time.Time, next func() visit.Poll, report func(error)) {
	if !t.script.isPage {
		return
	}
	t.background.Go(func() {
		rejections, requested := 0, time.Duration(0)
		for wait.For(ctx, max(pollPause(next(), time.Since(began), rejections), requested)) {
			began = time.Now()
			switch f := t.try(next().Step); {
			case f == nil, f.err != nil && !f.request.isForMap(): // only a map's polls back off from a lost connection
				rejections, requested = 0, 0
			case f.isOutage():
				rejections++
				requested = requestedPause(f)
			default:
				report(f)
				return
			}
		}
	})
}

// try sends the rounds of step until one fails.
func (t *tab) try(step visit.Step) *failure {
	for _, round := range step {
		if _, f := t.exchange(t.fillIn(round.Requests)); f != nil {
			return f
		}
	}
	return nil
}

// play sends the rounds of step. It retries requests that meet an outage, until ctx ends.
func (t *tab) play(ctx context.Context, step visit.Step) error {
	for _, round := range step {
		if round.PauseMilliseconds > 0 && !wait.For(ctx, time.Duration(round.PauseMilliseconds)*time.Millisecond) {
			return ctx.Err()
		}

		failed, f := t.exchange(t.fillIn(round.Requests))
		for failures := 1; f != nil; failures++ {
			if !f.isOutage() || !wait.For(ctx, retryPause(f, failures)) {
				return f
			}
			failed, f = t.exchange(failed)
		}
	}
	return nil
}

// failuresOf returns the requests that have failed, and the failure of the last one.
func failuresOf(requests []request, responses []response) (failed []request, last *failure) {
	for i, r := range responses {
		if r.hasFailed() {
			failed = append(failed, requests[i])
			last = &failure{requests[i], r}
		}
	}
	return failed, last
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

		fields := append(t.script.fields, bearer(t.token))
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
		requests[i].keepsBody = slices.Contains(r.Headers, visit.PreferQRCodes)
	}
	return requests
}

// exchange sends requests, keeps what later requests need from their responses, and returns their failures.
func (t *tab) exchange(requests []request) ([]request, *failure) {
	responses := t.tally.fetch(t.currentLink(), requestTimeout, t.noteSilence, requests...)

	t.mu.Lock()
	defer t.mu.Unlock()
	for i, r := range responses {
		if r.etag != "" {
			t.etags[requests[i].path] = r.etag
		}
		if r.bookmark != "" {
			t.bookmark = r.bookmark
		}
		if requests[i].keepsBody {
			t.lacksQRCode = !bytes.Contains(r.body, []byte(`"qrCodes"`))
		}
	}
	return failuresOf(requests, responses)
}

// awaitQRCode fetches the ticket's QR code, if the page shows one and the order's response has not included it.
func (t *tab) awaitQRCode(ctx context.Context) error {
	t.mu.Lock()
	isMissing := t.lacksQRCode
	t.mu.Unlock()

	if !isMissing {
		return nil
	}
	return t.play(ctx, visit.QRCodeStep)
}

// noteSilence lets a page check its connection, unless a check is running or was recent.
func (t *tab) noteSilence(silent *conn) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if !t.script.isPage || time.Now().Before(t.nextProbe) {
		return
	}

	t.nextProbe = time.Now().Add(2*probeTimeout + calmTime)
	current, spare := t.link, t.spare
	t.background.Go(func() {
		pause := t.check(silent, current, spare)
		t.mu.Lock()
		defer t.mu.Unlock()
		t.nextProbe = time.Now().Add(pause)
	})
}

// check changes to spare if only that responds, and returns the time until the next check. A page cannot close a
// connection, so both stay open.
func (t *tab) check(silent *conn, current, spare *link) time.Duration {
	probe := func(l *link) response {
		return t.tally.fetch(l, probeTimeout, nil, request{method: http.MethodGet, path: "/livez", fields: browserFields})[0]
	}

	began := time.Now()
	if probe(current).err == nil {
		return calmTime
	}
	if silent.lastHeard().After(began) || probe(spare).status != http.StatusOK {
		return probeAfter
	}

	t.mu.Lock()
	t.link, t.spare = spare, current
	t.mu.Unlock()
	silent.giveUp(nil)
	return 0
}

// restarts returns how often the visitor has reloaded the page, and how many connections followed the first.
func (t *tab) restarts() (reloads, reconnections int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.reloads, t.link.connections() + t.spare.connections() - 1
}
