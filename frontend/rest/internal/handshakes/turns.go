package handshakes

import (
	"container/list"
	"context"
	"sync"
	"time"
)

const (
	// lookInterval is how often turns are taken back while connections wait.
	lookInterval = 10 * time.Millisecond
	// busyTurn bounds a turn on a busy machine. So some connections get in whatever else goes on.
	busyTurn = 200 * time.Millisecond
	// overrunTurn replaces it while the process is behind, as during a garbage collection. The client is not to blame then,
	// and more handshakes would make it worse.
	overrunTurn = time.Second
)

// Turns bounds the handshakes that advance at once. It is safe for concurrent use.
//
// A turn usually ends with its handshake, so new buyers come in as fast as the machine gets through with those before
// them. But most of a handshake may be waiting for a client that is far or stalls. So while processors are idle, all turns
// are taken back. A handshake goes on without its turn.
type Turns struct {
	Size     int
	Patience time.Duration // how long a connection waits
	// Load returns that since the call before.
	Load func() Load
	// IsBacklogged reports whether requests pile up. Then each turn lasts for busyTurn.
	IsBacklogged func() bool

	mu        sync.Mutex
	waiting   list.List // of *turn, the oldest first
	taken     list.List // the same
	isLooking bool      // a timer is set for look
}

type turn struct {
	since   time.Time     // it waits, or is taken
	place   *list.Element // in waiting, and then in taken
	outcome chan error
}

// Waiting returns how many connections wait for a turn.
func (t *Turns) Waiting() int {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.waiting.Len()
}

// await waits for a turn. The caller passes it to end, also after an error.
func (t *Turns) await(ctx context.Context) (*turn, error) {
	own := &turn{since: time.Now(), outcome: make(chan error, 1)}
	t.mu.Lock()
	own.place = t.waiting.PushBack(own)
	t.grantLocked()
	t.mu.Unlock()

	select {
	case err := <-own.outcome:
		return own, err
	case <-ctx.Done():
		return own, ctx.Err()
	}
}

// end says that the handshake of own is over. Own may be nil.
func (t *Turns) end(own *turn) {
	if own == nil {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.waiting.Remove(own.place) // a list ignores an element that it does not have
	if !t.IsBacklogged() {
		t.taken.Remove(own.place)
	}
	t.grantLocked()
}

// grantLocked gives out the free turns.
func (t *Turns) grantLocked() {
	for t.waiting.Len() > 0 && t.taken.Len() < t.Size {
		next := t.waiting.Remove(t.waiting.Front()).(*turn)
		next.since, next.place = time.Now(), t.taken.PushBack(next)
		next.outcome <- nil
	}
	if t.waiting.Len() > 0 && !t.isLooking {
		t.isLooking = true
		time.AfterFunc(lookInterval, t.look)
	}
}

// look takes turns back, and refuses the connections that have waited for too long.
func (t *Turns) look() {
	limit := busyTurn
	switch load := t.Load(); {
	case t.IsBacklogged():
	case load == Idle:
		limit = 0
	case load == Behind:
		limit = overrunTurn
	}

	t.mu.Lock()
	defer t.mu.Unlock()
	removeOlder(&t.taken, limit)
	for _, late := range removeOlder(&t.waiting, t.Patience) {
		late.outcome <- errNoTurn
	}
	t.isLooking = false
	t.grantLocked()
}

func removeOlder(turns *list.List, age time.Duration) (removed []*turn) {
	for turns.Len() > 0 && time.Since(turns.Front().Value.(*turn).since) >= age {
		removed = append(removed, turns.Remove(turns.Front()).(*turn))
	}
	return removed
}
