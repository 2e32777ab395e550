package rest

import (
	"context"
	"sync"
	"time"

	"github.com/go-json-experiment/json"

	"dems"
	"dems/frontend"
)

const (
	// pageLifetime is how long a page of events is shown from when it was asked for. The nodes
	// answer with events of up to half a second ago, and no page may be older than a second.
	pageLifetime = 200 * time.Millisecond
	// maxPages is how many pages are kept. The largest have 170 KB, or some megabytes with descriptions.
	maxPages = 128
)

// pages are pages of events that were asked for a moment ago. Requests for the same page share it,
// so many people who look at the same events cost little more than one.
type pages struct {
	mu   sync.Mutex
	held map[dems.Browse]*page
}

// page is a page of events that is known once ready is closed.
type page struct {
	asked time.Time
	ready chan struct{}
	reply frontend.Reply // without its result
	body  []byte         // JSON
	err   error
}

// isOld reports whether a page may not be shown any more. One that is still awaited will be new.
func (p *page) isOld() bool {
	select {
	case <-p.ready:
		// A search that follows the raise must not get the refusal of one that came before it.
		return time.Since(p.asked) >= pageLifetime || dems.CodeOf(p.err) == dems.UpgradeRequired
	default:
		return false
	}
}

// find returns the page for a request, and whether the caller has to fill it.
func (p *pages) find(browse dems.Browse) (found *page, isNew bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if found = p.held[browse]; found != nil && !found.isOld() {
		return found, false
	}
	found = &page{asked: time.Now(), ready: make(chan struct{})}
	if len(p.held) < maxPages {
		p.held[browse] = found
	}
	return found, true
}

// forget drops a page.
func (p *pages) forget(browse dems.Browse, old *page) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.held[browse] == old {
		delete(p.held, browse)
	}
}

// browse serves a page of events.
func (h *Handler) browse(ctx context.Context, x *exchange) error {
	if _, ok := dems.ParseUserID(x.by); h.config.Verify == nil && x.by != "" && !ok {
		return &dems.Error{Code: dems.InvalidUserID}
	}
	city, _ := dems.ParseCity(x.parameter("city")) // ParseBrowse refuses a malformed one
	cities, err := h.cities(ctx, city)
	if err != nil {
		return err
	}
	browse, err := cities.ParseBrowse(dems.Request{
		City: x.parameter("city"), EventType: x.parameter("eventType"),
		From: x.parameter("from"), Until: x.parameter("until"), Available: x.parameter("available"),
		Limit: x.parameter("limit"), After: x.parameter("after"), Query: x.parameter("q"),
	})
	if err != nil {
		return err
	}
	found, isNew := h.pages.find(browse)
	if isNew {
		h.fill(ctx, found, browse)
	}
	select {
	case <-found.ready:
	case <-ctx.Done():
		return ctx.Err()
	}
	if found.err != nil {
		return found.err
	}
	x.describe(&found.reply)
	x.header.Set("Content-Type", jsonType)
	_, err = x.Write(found.body)
	return err
}

// fill asks the cluster for a page. Others may wait for it, so it does not end with the request.
func (h *Handler) fill(ctx context.Context, p *page, browse dems.Browse) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), h.config.Deadline)
	defer cancel()
	defer close(p.ready)
	p.err = &dems.Error{Code: dems.Internal} // unless it returns
	defer func() { time.AfterFunc(pageLifetime-time.Since(p.asked), func() { h.pages.forget(browse, p) }) }()
	if p.reply, p.err = h.cluster.Browse(ctx, browse); p.err == nil {
		p.body, p.err = json.Marshal(p.reply.Result.PageBody(browse.Limit))
		p.reply.Result = dems.Result{}
	}
}
