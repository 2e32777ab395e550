package places

import (
	"context"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"dems"
)

const (
	// MaxInProgress is how many requests may be in progress at once. One more is answered
	// rate_limited. Each may hold a body and an answer of 64 KiB.
	MaxInProgress = 4096
	// MaxOfOne is how many of them may be of one identity, so that nobody can take all places.
	MaxOfOne = 512
	// MaxServedOfOne is how many of an identity's requests are served at once. More wait, so that
	// those of others are not behind them.
	MaxServedOfOne = 8
	// MaxOfMany replaces MaxOfOne for an identity that stands for many people. It leaves others as many places as
	// one of them may have. All of its requests are served at once.
	MaxOfMany = MaxInProgress - MaxOfOne
	// maxLargeOfOne is how many of them may be of one identity. More wait.
	maxLargeOfOne = 4
	// maxLargeOfMany replaces it for an identity that stands for many people. It leaves some slots to others.
	maxLargeOfMany = 8
	// StallTimeout is how long a reader may take for a piece of a large answer while others wait.
	StallTimeout = time.Second
)

// Places are the requests in progress.
type Places struct {
	mu    sync.Mutex
	taken int
	of    map[string]share // by the tenant's name
}

// New returns MaxInProgress free places.
func New() *Places { return &Places{of: map[string]share{}} }

// share is a tenant with the number of its places.
type share struct {
	tenant *Tenant
	taken  int
}

// Tenant is an identity with requests in progress.
type Tenant struct {
	name    string
	served  chan struct{} // holds one for each request that is served
	large   chan struct{} // holds one for each slot that is taken
	turn    chan struct{} // full while one of those requests waits for the beginning of its long answer
	waiting atomic.Int32  // for one of them or for a slot

	Watchers atomic.Int32 // of /v1/votes
}

// Take takes a place for a request whose body has arrived, but leaves so many free. It returns nil
// if there is none.
func (p *Places) Take(name string, free int) *Tenant {
	return p.take(name, free, limits{inProgress: MaxOfOne, served: MaxServedOfOne, large: maxLargeOfOne})
}

// TakeForMany is Take for an identity that stands for many people, as a shop does for its customers.
func (p *Places) TakeForMany(name string, free int) *Tenant {
	return p.take(name, free, limits{inProgress: MaxOfMany, served: MaxOfMany, large: maxLargeOfMany})
}

// limits are those of one tenant.
type limits struct{ inProgress, served, large int }

func (p *Places) take(name string, free int, most limits) *Tenant {
	p.mu.Lock()
	defer p.mu.Unlock()
	of := p.of[name]
	if of.tenant == nil {
		of.tenant = &Tenant{
			name: name, served: make(chan struct{}, most.served), large: make(chan struct{}, most.large),
			turn: make(chan struct{}, 1),
		}
	}
	if p.taken >= MaxInProgress-free || of.taken >= most.inProgress {
		return nil
	}
	p.taken++
	of.taken++
	p.of[name] = of
	return of.tenant
}

// Leave gives back a place of a tenant.
func (p *Places) Leave(t *Tenant) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.taken--
	of := p.of[t.name]
	if of.taken--; of.taken == 0 {
		delete(p.of, t.name)
		return
	}
	p.of[t.name] = of
}

// Tenants returns how many identities have a place.
func (p *Places) Tenants() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return len(p.of)
}

// Count returns how many places are taken, for a gauge.
func (p *Places) Count() float64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	return float64(p.taken)
}

// Slots are for answers that can be large.
type Slots struct {
	held    chan struct{} // holds one for each slot that is taken
	waiting atomic.Int32
}

// NewSlots returns so many free slots.
func NewSlots(count int) *Slots { return &Slots{held: make(chan struct{}, count)} }

// For returns the right of one request of a tenant to a slot. It is not taken yet.
func (s *Slots) For(t *Tenant) *Slot { return &Slot{slots: s, tenant: t} }

// Taken returns how many slots are taken.
func (s *Slots) Taken() int { return len(s.held) }

// Slot is one request's right to a large answer. A reader that does not take its answer is cut off
// when somebody waits for the slot.
type Slot struct {
	slots  *Slots
	tenant *Tenant
	served bool // the request is one of MaxServedOfOne
	taken  bool
	inTurn bool // it has the tenant's turn
}

// Tenant returns whose slot it is.
func (s *Slot) Tenant() *Tenant { return s.tenant }

// IsTaken reports whether the request holds the slot.
func (s *Slot) IsTaken() bool { return s.taken }

// Serve waits until the request may be served.
func (s *Slot) Serve(ctx context.Context) error {
	select {
	case s.tenant.served <- struct{}{}:
		s.served = true
		return nil
	case <-ctx.Done():
		return &dems.Error{Code: dems.RateLimited}
	}
}

// Take waits for the slot, unless it is taken.
func (s *Slot) Take(ctx context.Context) error { return s.take(ctx, func() error { return nil }) }

// BeginLong takes the slot and begins long work. The requests of a tenant take turns until their answers begin, so
// its work comes in short bursts. While the tenant rests, the slot is left to others.
func (s *Slot) BeginLong(ctx context.Context, work *Work) error {
	awaitTurn := func() error {
		s.awaitTurn(ctx)
		return work.rest(ctx)
	}

	if s.taken {
		s.awaitTurn(ctx)
	} else if err := s.take(ctx, awaitTurn); err != nil {
		return err
	}
	return work.Begin(ctx)
}

// awaitTurn waits for the tenant's turn, but not for a request that is stuck.
func (s *Slot) awaitTurn(ctx context.Context) {
	if s.inTurn {
		return
	}

	ctx, cancel := context.WithTimeout(ctx, maxCharge)
	defer cancel()
	select {
	case s.tenant.turn <- struct{}{}:
		s.inTurn = true
	case <-ctx.Done():
	}
}

// EndTurn lets the tenant's next request begin long work.
func (s *Slot) EndTurn() {
	if s.inTurn {
		s.inTurn = false
		<-s.tenant.turn
	}
}

// take waits for one of the tenant's slots, then for ready, and then for one of all slots.
func (s *Slot) take(ctx context.Context, ready func() error) error {
	if s.taken {
		return nil
	}
	defer s.tenant.waiting.Add(-1)
	if s.tenant.waiting.Add(1) > MaxOfOne { // else those of a shop could keep all other reads from their places
		return &dems.Error{Code: dems.RateLimited}
	}
	select {
	case s.tenant.large <- struct{}{}:
	case <-ctx.Done():
		return &dems.Error{Code: dems.RateLimited}
	}
	if err := ready(); err != nil {
		<-s.tenant.large
		return err
	}

	s.slots.waiting.Add(1)
	defer s.slots.waiting.Add(-1)
	select {
	case s.slots.held <- struct{}{}:
		s.taken = true
		return nil
	case <-ctx.Done():
		<-s.tenant.large
		return &dems.Error{Code: dems.RateLimited}
	}
}

// StandAside lets another request of the tenant be served. It is for a request that has little memory yet, and may
// wait long.
func (s *Slot) StandAside() {
	if s.served {
		s.served = false
		<-s.tenant.served
	}
}

// Leave gives back what was taken.
func (s *Slot) Leave() {
	s.StandAside()
	s.EndTurn()
	if s.taken {
		s.taken = false
		<-s.slots.held
		<-s.tenant.large
	}
}

// Watch cuts a connection off if the write that is about to begin takes too long while somebody
// waits. Callers call stop after the write. The connection is not touched afterwards, which HTTP/2
// would answer with a panic.
func (s *Slot) Watch(connection *http.ResponseController) (stop func()) {
	var (
		mu    sync.Mutex
		timer *time.Timer // nil once it is stopped
	)
	mu.Lock()
	defer mu.Unlock()

	timer = time.AfterFunc(StallTimeout, func() {
		mu.Lock()
		defer mu.Unlock()

		switch {
		case timer == nil:
		case s.slots.waiting.Load()+s.tenant.waiting.Load() > 0:
			_ = connection.SetWriteDeadline(time.Unix(1, 0))
		default:
			timer.Reset(StallTimeout / 4)
		}
	})

	return func() {
		mu.Lock()
		defer mu.Unlock()

		timer.Stop()
		timer = nil
	}
}
