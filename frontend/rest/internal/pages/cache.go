package pages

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

// Cache holds pages of events that were asked for a moment ago. Requests for the same page share it,
// so many people who look at the same events cost little more than one.
type Cache struct {
	source   Source
	deadline time.Duration

	mu   sync.Mutex
	held map[dems.Browse]*page
}

// Source is the part of a frontend.Cluster that gives pages.
type Source interface {
	Browse(ctx context.Context, browse dems.Browse) (frontend.Reply, error)
}

// NewCache returns an empty cache. The source has the deadline for each page.
func NewCache(source Source, deadline time.Duration) *Cache {
	return &Cache{source: source, deadline: deadline, held: map[dems.Browse]*page{}}
}

// Get returns a page as JSON, and the reply without its result. Callers share both and must not change them.
func (p *Cache) Get(ctx context.Context, browse dems.Browse) (*frontend.Reply, []byte, error) {
	found, isNew := p.find(browse)
	if isNew {
		p.fill(ctx, found, browse)
	}

	select {
	case <-found.ready:
		return &found.reply, found.body, found.err
	case <-ctx.Done():
		return nil, nil, ctx.Err()
	}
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
func (p *Cache) find(browse dems.Browse) (found *page, isNew bool) {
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
func (p *Cache) forget(browse dems.Browse, old *page) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.held[browse] == old {
		delete(p.held, browse)
	}
}

// fill asks the cluster for a page. Others may wait for it, so it does not end with the request.
func (p *Cache) fill(ctx context.Context, found *page, browse dems.Browse) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), p.deadline)
	defer cancel()
	defer close(found.ready)
	found.err = &dems.Error{Code: dems.Internal} // unless it returns
	defer func() { time.AfterFunc(pageLifetime-time.Since(found.asked), func() { p.forget(browse, found) }) }()
	if found.reply, found.err = p.source.Browse(ctx, browse); found.err == nil {
		found.body, found.err = json.Marshal(found.reply.Result.PageBody(browse.Limit))
		found.reply.Result = dems.Result{}
	}
}
