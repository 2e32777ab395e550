package pages

import (
	"context"
	"errors"
	"sync"
	"time"

	"dems"
	"dems/frontend"
	"dems/frontend/internal/cost"
	"dems/internal/wait"
)

const (
	// renewalAge is the age at which a page is asked for again, counted from when it was asked for.
	renewalAge = 200 * time.Millisecond
	// maxAge is the age until which others get it meanwhile. The nodes answer with events of up to half a second ago,
	// and no page may be older than a second.
	maxAge = 450 * time.Millisecond
	// maxPages is how many pages are kept. The largest have 170 KB, or some megabytes with descriptions.
	maxPages = 128
	// costRatio is how many times as long as it took to make a page AwaitExpiry keeps it. So a crowd that needs new pages
	// gets a tenth of the time.
	costRatio = 10
)

// Cache holds pages of events that were asked for a moment ago. Requests for the same page share it,
// so many people who look at the same events cost little more than one.
type Cache struct {
	source   Source
	deadline time.Duration

	mu   sync.Mutex
	held map[Key]*entry
}

// Source is the part of a frontend.Cluster that gives pages.
type Source interface {
	Browse(ctx context.Context, browse dems.Browse) (frontend.Reply, error)
}

// Key names a page as a request does, so that finding it needs no parsing.
type Key struct {
	Path, Query string // of the URL
	ShortOnly   bool
}

// Page is a page of events, some plans or a map, ready to be sent. Callers share it, and must not change it.
type Page struct {
	Body            []byte   // JSON
	Sequence, Votes []string // values of the headers
	Tag             []string // an ETag that changes with the events, and not with the sequence

	compressOnce sync.Once
	compressed   []byte
}

// entry is the last attempt to get a page.
type entry struct {
	asked   time.Time
	isBrief bool
	before  *entry // the one that it renews, until it is ready; Cache.mu guards it
	shared  bool   // a second request has found it or one before it; Cache.mu guards it

	ready chan struct{} // closed when the rest is set
	page  *Page
	err   error
	took  time.Duration
}

// NewCache returns an empty cache. The source has the deadline for each page.
func NewCache(source Source, deadline time.Duration) *Cache {
	return &Cache{source: source, deadline: deadline, held: map[Key]*entry{}}
}

// Join returns the page that another request has asked for, and waits for it if that is still under way. Without a page
// and an error, the caller has to Get it.
func (p *Cache) Join(ctx context.Context, key Key) (*Page, error) {
	found := p.joinable(key)
	if found == nil {
		return nil, nil
	}

	page, err := found.await(ctx)
	if errors.Is(err, cost.ErrLong) {
		return nil, nil
	}
	return page, err
}

// joinable returns the entry that a request can share, or nil.
func (p *Cache) joinable(key Key) *entry {
	p.mu.Lock()
	defer p.mu.Unlock()

	found := p.held[key]
	if found == nil {
		return nil
	}

	found.shared = true
	switch before := found.before; {
	case before != nil && before.page != nil && time.Since(before.asked) < maxAge:
		return before
	case found.serves(true):
		return found
	}
	return nil
}

// Get returns a page, and asks for it unless another request has. The error is cost.ErrLong only under a brief context.
func (p *Cache) Get(ctx context.Context, key Key, browse dems.Browse) (*Page, error) {
	found, isNew := p.find(key, cost.IsBrief(ctx))
	if isNew {
		p.fill(ctx, key, found, browse)
	}
	return found.await(ctx)
}

// AwaitExpiry waits until the page that is held has had its time, and drops it. A later Get returns a page that was asked
// for after the call. All who have waited share that one.
func (p *Cache) AwaitExpiry(ctx context.Context, key Key) error {
	p.mu.Lock()
	found := p.held[key]
	p.mu.Unlock()
	if found == nil {
		return nil
	}

	select {
	case <-found.ready:
	case <-ctx.Done():
		return ctx.Err()
	}

	left := min(costRatio*found.took, renewalAge) - time.Since(found.asked)
	if left > 0 && !wait.For(ctx, left) {
		return ctx.Err()
	}
	p.forget(key, found)
	return nil
}

func (e *entry) await(ctx context.Context) (*Page, error) {
	if !e.isReady() {
		select {
		case <-e.ready:
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
	return e.page, e.err
}

func (e *entry) isReady() bool {
	select {
	case <-e.ready:
		return true
	default:
		return false
	}
}

// serves reports whether a request can take the entry's outcome. One that is still awaited will be new.
func (e *entry) serves(isBrief bool) bool {
	if !e.isReady() {
		return isBrief || !e.isBrief
	}

	isDeclined := !isBrief && errors.Is(e.err, cost.ErrLong)
	mayBeRaised := dems.CodeOf(e.err) == dems.UpgradeRequired // a search after the raise must not get the refusal
	return time.Since(e.asked) < renewalAge && !isDeclined && !mayBeRaised
}

// find returns the entry for a request, and whether the caller has to fill it.
func (p *Cache) find(key Key, isBrief bool) (found *entry, isNew bool) {
	p.mu.Lock()
	defer p.mu.Unlock()

	last := p.held[key]
	if last != nil && last.serves(isBrief) {
		last.shared = true
		return last, false
	}

	found = &entry{asked: time.Now(), isBrief: isBrief, ready: make(chan struct{}), shared: last != nil}
	if last != nil && last.isReady() {
		found.before = last
	}
	if last != nil || p.makeRoomLocked() {
		p.held[key] = found
	}
	return found, true
}

// makeRoomLocked reports whether another page can be kept. It drops one that only a single request has wanted, so
// that a client with ever new queries does not keep a crowd from sharing.
func (p *Cache) makeRoomLocked() bool {
	if len(p.held) < maxPages {
		return true
	}

	for key, held := range p.held {
		if !held.shared {
			delete(p.held, key)
			return true
		}
	}
	return false
}

// forget drops an entry, unless another has replaced it.
func (p *Cache) forget(key Key, old *entry) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.held[key] == old {
		delete(p.held, key)
	}
}

// fill asks the cluster for a page. Others may wait for it, so it does not end with the request.
func (p *Cache) fill(ctx context.Context, key Key, found *entry, browse dems.Browse) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), p.deadline)
	defer cancel()
	defer p.finish(key, found)
	found.err = &dems.Error{Code: dems.Internal} // unless it returns

	expands := key.Query == Expand
	if expands && found.isBrief {
		found.err = cost.ErrLong // a short plan can have megabytes of places
		return
	}

	reply, err := p.source.Browse(ctx, browse)
	if err == nil {
		found.page, err = newPage(&reply, &browse, expands)
	}
	found.err = err
}

// finish makes an entry ready. It stays as long as a crowd could renew it.
func (p *Cache) finish(key Key, found *entry) {
	p.mu.Lock()
	defer p.mu.Unlock()

	found.before, found.took = nil, time.Since(found.asked)
	close(found.ready)
	time.AfterFunc(maxAge-time.Since(found.asked), func() { p.forget(key, found) })
}
