package signin

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"dems"
	"dems/internal/wait"
)

const (
	// bindingLifetime is how long a binding is trusted without reading the contact.
	bindingLifetime = time.Minute
	// refreshAge is the age at which a binding that is in use is read again in the background, so that an open page never
	// waits for it.
	refreshAge = bindingLifetime / 2
	// refreshDelay is how long such refreshes are collected into one read.
	refreshDelay = time.Second
	// readPause follows each read, so that a crowd's checks share a few large reads.
	readPause = 10 * time.Millisecond
	// readTimeout limits a read, and how long a request waits for one.
	readTimeout = 5 * time.Second
	// expiredPatience replaces readTimeout for a request whose binding was right when it was last read.
	expiredPatience = time.Second
	// maxBindings is four times the connections of a front end, and takes about 15 MB.
	maxBindings = 1 << 16
	// maxLookups is how many reads may be waiting, each for dems.MaxPage customers.
	maxLookups = 32
)

var (
	errAccountEnded = dems.Errorf(dems.Unauthenticated,
		"This sign-in is no longer valid, for example because the account was erased or has a new address. Sign in again.")
	errNotChecked = dems.Errorf(dems.Unavailable, "The account could not be checked, because the nodes did not respond. Retry later.")
)

// bindings caches the current binding of each account that is in use (see key.binding). It holds no names or addresses.
type bindings struct {
	read    func(context.Context, []dems.UserID) (map[dems.UserID]binding, error)
	queued  wait.Signal // there is a lookup
	awaited wait.Signal // a request waits for a lookup

	mu      sync.Mutex
	cached  map[dems.UserID]cachedBinding
	lookups []*lookup // not begun yet, so each will see every change made so far
}

// binding is what the check of a token needs from its account's contact.
type binding struct {
	claim   string // see key.binding
	mailbox string // see access.Identity.Mailbox
}

type cachedBinding struct {
	binding
	readAt time.Time // when its read began
}

// lookup is one read for many requests.
type lookup struct {
	customers map[dems.UserID]struct{}
	done      chan struct{} // closed when found and err are set
	found     map[dems.UserID]binding
	err       error
}

func newBindings(read func(context.Context, []dems.UserID) (map[dems.UserID]binding, error)) *bindings {
	return &bindings{read: read, queued: wait.NewSignal(), awaited: wait.NewSignal(), cached: map[dems.UserID]cachedBinding{}}
}

// check returns the mailbox of customer, or an error if claim is not that of its binding. Only a new read can reject claim,
// because another front end may have issued the token after the cache was filled.
func (b *bindings) check(customer dems.UserID, claim string) (mailbox string, _ error) {
	b.mu.Lock()
	cached := b.cached[customer]
	b.mu.Unlock()

	wasRight, age := cached.claim == claim, time.Since(cached.readAt)
	if wasRight && age < bindingLifetime {
		if age >= refreshAge {
			b.enqueue(customer)
		}
		return cached.mailbox, nil
	}

	patience := readTimeout
	if wasRight {
		patience = expiredPatience
	}
	current, isRead := b.await(customer, patience)
	switch {
	case isRead && current.claim != claim:
		return "", errAccountEnded
	case isRead:
		return current.mailbox, nil
	case wasRight: // like the revocations, the last known state applies during an outage
		return cached.mailbox, nil
	}
	return "", errNotChecked // not Unauthenticated, which would make the console discard the token
}

// await reads the binding of customer, which is zero for anybody but an account.
func (b *bindings) await(customer dems.UserID, patience time.Duration) (_ binding, isRead bool) {
	next := b.enqueue(customer)
	if next == nil {
		return binding{}, false
	}
	b.awaited.Set()

	select {
	case <-next.done:
		return next.found[customer], next.err == nil
	case <-time.After(patience):
		return binding{}, false
	}
}

// enqueue returns the lookup that will read customer, or nil if too many are waiting.
func (b *bindings) enqueue(customer dems.UserID) *lookup {
	b.mu.Lock()
	defer b.mu.Unlock()

	for _, waiting := range b.lookups {
		if _, has := waiting.customers[customer]; has || len(waiting.customers) < dems.MaxPage {
			waiting.customers[customer] = struct{}{}
			return waiting
		}
	}
	if len(b.lookups) == maxLookups {
		return nil
	}

	next := &lookup{customers: map[dems.UserID]struct{}{customer: {}}, done: make(chan struct{})}
	b.lookups = append(b.lookups, next)
	b.queued.Set()
	return next
}

// run performs the lookups until ctx is done.
func (b *bindings) run(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-b.queued:
		}

		b.awaited.Wait(ctx, refreshDelay)
		b.performAll(ctx)
		wait.For(ctx, readPause)
	}
}

func (b *bindings) performAll(ctx context.Context) {
	b.mu.Lock()
	lookups := b.lookups
	b.lookups = nil
	b.mu.Unlock()

	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	for _, next := range lookups {
		began := time.Now()
		next.found, next.err = b.read(ctx, slices.Collect(maps.Keys(next.customers)))
		if next.err == nil {
			b.store(next, began)
		}
		close(next.done)
	}
}

func (b *bindings) store(result *lookup, readAt time.Time) {
	b.mu.Lock()
	defer b.mu.Unlock()

	for customer := range result.customers {
		delete(b.cached, customer)
	}
	for customer := range b.cached { // a random victim costs its guest only one read
		if len(b.cached)+len(result.found) <= maxBindings {
			break
		}
		delete(b.cached, customer)
	}
	// The keys come from the tokens. Those in result.found may share their memory with the names in the nodes' response.
	for customer := range result.customers {
		if found, isAccount := result.found[customer]; isAccount {
			b.cached[customer] = cachedBinding{found, readAt}
		}
	}
}

func (b *bindings) forget(customer dems.UserID) {
	b.mu.Lock()
	defer b.mu.Unlock()
	delete(b.cached, customer)
}
