package rest

import (
	"context"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"dems"
)

const (
	// maxInProgress is how many requests may be in progress at once. One more is answered
	// rate_limited. Each may hold a body and an answer of 64 KiB.
	maxInProgress = 4096
	// reservedPlaces are for those who run the cluster. While no majority answers, users' requests
	// wait and take all others.
	reservedPlaces = 64
	// maxOfOne is how many of them may be of one identity, so that nobody can take all places.
	maxOfOne = 512
	// maxServedOfOne is how many of an identity's requests are served at once. More wait, so that
	// those of others are not behind them.
	maxServedOfOne = 8
	// refusalPause is how long a refusal takes, so that clients that ask again at once cost little.
	refusalPause = 250 * time.Millisecond
	// maxLarge is how many answers may be under way that can be large: lists, logs and incidents. A
	// list of 320,000 events takes 10 MB until it is read.
	maxLarge = 16
	// maxLargeOfOne is how many of them may be of one identity. More wait.
	maxLargeOfOne = 4
	// maxSnapshots is how many backups may be under way. Each makes a node keep an old state in
	// memory.
	maxSnapshots = 2
	// stallTimeout is how long a reader may take for a piece of a large answer while others wait.
	stallTimeout = time.Second
	// pieceBytes is how much of a large answer is written at once.
	pieceBytes = 64 << 10
)

// places are the requests in progress.
type places struct {
	mu    sync.Mutex
	taken int
	of    map[string]share // by the tenant's name
}

// share is a tenant with the number of its places.
type share struct {
	*tenant
	taken int
}

// tenant is an identity with requests in progress.
type tenant struct {
	name    string
	served  chan struct{} // holds one for each request that is served, up to maxServedOfOne
	large   chan struct{} // holds one for each slot that is taken, up to maxLargeOfOne
	waiting atomic.Int32  // for one of them or for a slot

	watchers atomic.Int32 // of /v1/votes
}

// take takes a place for a request whose body has arrived, but leaves so many free. It returns nil
// if there is none.
func (p *places) take(name string, free int) *tenant {
	p.mu.Lock()
	defer p.mu.Unlock()
	of := p.of[name]
	if of.tenant == nil {
		of.tenant = &tenant{
			name: name, served: make(chan struct{}, maxServedOfOne), large: make(chan struct{}, maxLargeOfOne),
		}
	}
	if p.taken >= maxInProgress-free || of.taken == maxOfOne {
		return nil
	}
	p.taken++
	of.taken++
	p.of[name] = of
	return of.tenant
}

func (p *places) leave(t *tenant) {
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

func (p *places) count() float64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	return float64(p.taken)
}

// tenantName returns the name under which a request takes a place: that of the caller or, if it is
// unknown, the address.
func (x *exchange) tenantName() string {
	if x.by != "" {
		return x.by
	}
	host, _, _ := net.SplitHostPort(x.request.RemoteAddr)
	return host
}

// slots are for answers that can be large.
type slots struct {
	held    chan struct{} // holds one for each slot that is taken
	waiting atomic.Int32
}

func newSlots(count int) *slots { return &slots{held: make(chan struct{}, count)} }

// slot is one request's right to a large answer. A reader that does not take its answer is cut off
// when somebody waits for the slot.
type slot struct {
	*slots
	tenant *tenant
	served bool // the request is one of maxServedOfOne
	taken  bool
}

// serve waits until the request may be served.
func (s *slot) serve(ctx context.Context) error {
	select {
	case s.tenant.served <- struct{}{}:
		s.served = true
		return nil
	case <-ctx.Done():
		return &dems.Error{Code: dems.RateLimited}
	}
}

// take waits for the slot, unless it is taken.
func (s *slot) take(ctx context.Context) error {
	if s.taken {
		return nil
	}
	s.tenant.waiting.Add(1)
	defer s.tenant.waiting.Add(-1)
	select {
	case s.tenant.large <- struct{}{}:
	case <-ctx.Done():
		return &dems.Error{Code: dems.RateLimited}
	}
	s.waiting.Add(1)
	defer s.waiting.Add(-1)
	select {
	case s.held <- struct{}{}:
		s.taken = true
		return nil
	case <-ctx.Done():
		<-s.tenant.large
		return &dems.Error{Code: dems.RateLimited}
	}
}

// leave gives back what was taken.
func (s *slot) leave() {
	if s.served {
		s.served = false
		<-s.tenant.served
	}
	if s.taken {
		s.taken = false
		<-s.held
		<-s.tenant.large
	}
}

// watch cuts a connection off if the write that is about to begin takes too long while somebody
// waits. Callers call stop after the write. The connection is not touched afterwards, which HTTP/2
// would answer with a panic.
func (s *slot) watch(connection *http.ResponseController) (stop func()) {
	var (
		mu    sync.Mutex
		timer *time.Timer // nil once it is stopped
	)
	mu.Lock()
	defer mu.Unlock()

	timer = time.AfterFunc(stallTimeout, func() {
		mu.Lock()
		defer mu.Unlock()

		switch {
		case timer == nil:
		case s.waiting.Load()+s.tenant.waiting.Load() > 0:
			_ = connection.SetWriteDeadline(time.Unix(1, 0))
		default:
			timer.Reset(stallTimeout / 4)
		}
	})

	return func() {
		mu.Lock()
		defer mu.Unlock()

		timer.Stop()
		timer = nil
	}
}
