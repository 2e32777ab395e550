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
	// renewalAge is the age at which the next request fetches a page again. A page's age is measured from the start of
	// its fetch.
	renewalAge = 200 * time.Millisecond
	// maxAge is the age up to which Join still returns the old page while its replacement is being fetched. The nodes'
	// data can already be half a second old, and no response may be more than a second old.
	maxAge = 450 * time.Millisecond
	// maxPages is the capacity of the cache. The largest pages have 170 KB, or a few megabytes with descriptions.
	maxPages = 128
	// costRatio determines how long AwaitExpiry keeps a page: ten times as long as fetching it took, but no longer than
	// renewalAge. A crowd that always needs fresh pages therefore keeps the nodes busy for only about a tenth of the
	// time.
	costRatio = 10
)

// Cache holds recently fetched pages. Requests for the same page share it, so many visitors who look at the same events
// cost little more than one. It is safe for concurrent use.
type Cache struct {
	source   Source
	deadline time.Duration

	mu   sync.Mutex
	held map[Key]*entry
}

// Source is the part of a cluster that provides pages.
type Source interface {
	Browse(ctx context.Context, browse dems.Browse) (frontend.Reply, error)
}

// Key identifies a page by the unparsed URL of its request, so that a cache hit needs no parsing.
type Key struct {
	Path, Query string // of the URL
}

// Page is an encoded response: a page of events, one or more seating plans, or a seat map. Callers share it, and must
// not modify it.
type Page struct {
	Body            []byte   // JSON
	Sequence, Votes []string // the values of the headers Dems-Sequence and Dems-Votes
	Tag             []string // the ETag, which depends on the content but not on the log index

	compressOnce sync.Once
	compressed   []byte
}

// entry is one attempt to fetch a page, which may still be in progress.
type entry struct {
	// asked is when the fetch began. isBrief is set if its context comes from cost.Briefly, so that it fails with
	// cost.ErrLong if the page would be expensive.
	asked   time.Time
	isBrief bool
	before  *entry // the entry that this one replaces, until this one is ready; guarded by Cache.mu
	shared  bool   // more than one request has wanted this key; guarded by Cache.mu

	ready chan struct{} // closed once the fields below are set
	page  *Page
	err   error
	took  time.Duration
}

// NewCache returns an empty cache. deadline is the timeout for fetching one page from source.
func NewCache(source Source, deadline time.Duration) *Cache {
	return &Cache{source: source, deadline: deadline, held: map[Key]*entry{}}
}

// Join returns the page for key if it is cached, or waits for it if another request is fetching it. It never starts a
// fetch. If both results are nil, the caller must call Get.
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

// Get returns the page for key. It fetches the page with browse, unless it is cached or already being fetched. The
// error can be cost.ErrLong only if ctx comes from cost.Briefly.
func (p *Cache) Get(ctx context.Context, key Key, browse dems.Browse) (*Page, error) {
	found, isNew := p.find(key, cost.IsBrief(ctx))
	if isNew {
		p.fill(ctx, key, found, browse)
	}
	return found.await(ctx)
}

// AwaitExpiry waits until the cached page for key has expired (see costRatio), and removes it. A later Get or Join
// therefore returns a page whose fetch began after AwaitExpiry was called. All requests that have waited together share
// that new page.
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

// serves reports whether a request can use the result of e. isBrief says whether the request's context comes from
// cost.Briefly, so that it can accept cost.ErrLong. A fetch that is still in progress always counts as recent enough.
func (e *entry) serves(isBrief bool) bool {
	if !e.isReady() {
		return isBrief || !e.isBrief
	}

	isDeclined := !isBrief && errors.Is(e.err, cost.ErrLong)
	// UpgradeRequired is never reused, because the cluster's feature level may just have been raised.
	mayBeRaised := dems.CodeOf(e.err) == dems.UpgradeRequired
	return time.Since(e.asked) < renewalAge && !isDeclined && !mayBeRaised
}

// find returns the entry to use for key. If isNew is true, the caller must fill it. A new entry isn't cached if the
// cache is full of shared pages.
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

// makeRoomLocked reports whether another page can be cached. If the cache is full, it evicts a page that only one
// request has wanted. A client that keeps sending new queries therefore can't displace the pages that a crowd shares.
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

// forget removes old from the cache. If another entry is replacing it, Join no longer returns old in the meantime.
func (p *Cache) forget(key Key, old *entry) {
	p.mu.Lock()
	defer p.mu.Unlock()

	switch current := p.held[key]; {
	case current == old:
		delete(p.held, key)
	case current != nil && current.before == old:
		current.before = nil
	}
}

// fill fetches the page for found from the cluster. Other requests may be waiting for it, so it ignores the
// cancellation of ctx.
func (p *Cache) fill(ctx context.Context, key Key, found *entry, browse dems.Browse) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), p.deadline)
	defer cancel()
	defer p.finish(key, found)
	found.err = &dems.Error{Code: dems.Internal} // what waiting requests get if the code below panics

	expands := key.Query == Expand
	if expands && found.isBrief {
		found.err = cost.ErrLong // even a small plan can expand to megabytes of seats
		return
	}

	reply, err := p.source.Browse(ctx, browse)
	if err == nil {
		found.page, err = newPage(&reply, &browse, expands)
	}
	found.err = err
}

// finish wakes the requests that are waiting for found. The entry stays cached until maxAge, so that Join can return it
// while its replacement is being fetched.
func (p *Cache) finish(key Key, found *entry) {
	p.mu.Lock()
	defer p.mu.Unlock()

	found.before, found.took = nil, time.Since(found.asked)
	close(found.ready)
	time.AfterFunc(maxAge-time.Since(found.asked), func() { p.forget(key, found) })
}
