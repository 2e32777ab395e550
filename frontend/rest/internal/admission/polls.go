package admission

import (
	"context"
	"runtime"
	"sync"
	"time"
)

// A poll is a read that a crowd of browsers makes: a request for a cached page, or any read of a customer. While writes
// are in progress, polls are admitted in rounds of limited size; see rounds.

// Backlog is the number of requests in progress that fills the batches, so that more would only make each order and
// ticket scan wait longer. It exceeds the limit for one customer or address, so neither can cause a backlog alone.
const Backlog = 640

const (
	// pollsPerThread is the size of a round for each of GOMAXPROCS. Serving that many polls takes tens of milliseconds.
	pollsPerThread = 768
	// waitingShare determines the part of each round that goes to queued polls: one third. The remainder admits new
	// polls without queuing them. Queuing makes a poll a fifth more expensive, so it is better for a few to wait long
	// than for all to wait briefly.
	waitingShare = 3
	// groupsPerRound is the number of groups into which that part is divided. During a backlog, a round admits only one.
	groupsPerRound = 8
	// longestRound is the maximum duration of a round. If writes are stuck, for example because there is no leader,
	// pages are still served.
	longestRound = 200 * time.Millisecond
	// longestWait is the time after which a queued poll joins the next round even if that exceeds the round's size.
	// Otherwise, polls would pile up while writes are stuck.
	longestWait = 5 * time.Second
	// longestStrictWait replaces longestWait in strict rounds, where admitting many polls together would cause the next
	// backlog. It is below the 15 seconds after which the console sends a request again.
	longestStrictWait = 10 * time.Second
	// idleRound is how often a round with queued polls is checked. If no write is in progress then, the round ends. It
	// is roughly how long a busy Go process takes to notice that another write has arrived.
	idleRound = 10 * time.Millisecond
)

// rounds keeps polls from delaying writes.
//
// Go reads sockets in the order in which they became ready. If every poll were served on arrival, a crowd of clients
// would keep that queue of sockets long, and each packet from the nodes would wait behind all of them. So while writes
// are in progress, polls are admitted in rounds of at most roundSize. The excess waits here, and its clients send
// nothing more in the meantime. A round ends when a write that began in it completes.
//
// When sales open, each poll of the seat map is followed by an order, and full rounds would let more orders in than the
// nodes can apply. So once Backlog writes are in progress, the rounds are strict until the backlog and the queue are
// gone: every poll is queued, and while the backlog lasts, a round admits only a few. The crowd then waits here in order,
// instead of filling the limit on requests, at which orders and ticket scans are rejected.
//
// The zero value is ready to use.
type rounds struct {
	mu      sync.Mutex
	number  uint64
	began   time.Time
	room    int // how many more polls this round admits
	writes  int // the number of writes in progress
	waiting []*group
	// isStrict implies that room is 0.
	isStrict bool
}

// group is a set of queued polls that are admitted together, by closing begun.
type group struct {
	size  int
	since time.Time
	begun chan struct{}
}

var (
	roundSize = pollsPerThread * runtime.GOMAXPROCS(0)
	groupSize = roundSize / waitingShare / groupsPerRound
)

// Poll waits until a poll may proceed. It never rejects a poll, but returns the error of ctx if that is
// done after the wait.
func (g *Gate) Poll(ctx context.Context) error {
	begun := g.rounds.join()
	if begun == nil {
		return nil
	}

	<-begun // every round ends, and calling ctx.Done would allocate a channel for each poll
	return ctx.Err()
}

// join returns nil if a new poll may proceed immediately. Otherwise, it queues the poll, and returns a channel that is
// closed when the poll is admitted.
func (r *rounds) join() <-chan struct{} {
	r.mu.Lock()
	defer r.mu.Unlock()

	if r.writes == 0 && !r.isStrict || r.room > 0 {
		r.room--
		return nil
	}
	if len(r.waiting) == 0 {
		r.watchLocked()
	}

	if len(r.waiting) == 0 || r.waiting[len(r.waiting)-1].size == groupSize {
		r.waiting = append(r.waiting, &group{since: time.Now(), begun: make(chan struct{})})
	}
	last := r.waiting[len(r.waiting)-1]
	last.size++
	return last.begun
}

// beginWrite counts a write, and returns its round for endWrite.
func (r *rounds) beginWrite() uint64 {
	r.mu.Lock()
	defer r.mu.Unlock()

	if r.writes == 0 && len(r.waiting) == 0 { // the earlier polls can't delay this write, so start with a full round
		r.advanceLocked()
	}
	r.writes++
	if r.writes >= Backlog {
		r.isStrict = true
		r.room = 0
	}
	return r.number
}

// endWrite records that a write has completed. If it began in the current round, the next round starts.
func (r *rounds) endWrite(number uint64) {
	r.mu.Lock()
	defer r.mu.Unlock()

	r.writes--
	if number == r.number {
		r.advanceLocked()
	}
}

// advanceLocked starts the next round. It admits the oldest groups, and any others that have waited too long.
func (r *rounds) advanceLocked() {
	r.number++
	r.began = time.Now()
	r.room = roundSize

	groups := groupsPerRound
	if r.writes >= Backlog {
		groups = 1
	}
	patience := longestWait
	if r.isStrict {
		patience = longestStrictWait
	}
	for i, next := range r.waiting {
		if i >= groups && r.began.Sub(next.since) < patience {
			break
		}
		close(next.begun)
		r.room -= next.size
		r.waiting = r.waiting[1:]
	}

	r.isStrict = r.writes >= Backlog || r.isStrict && len(r.waiting) > 0
	if r.isStrict {
		r.room = 0
	}
	if len(r.waiting) > 0 {
		r.watchLocked()
	}
}

// watchLocked starts a timer that ensures that the current round ends, even if no write completes.
func (r *rounds) watchLocked() {
	number := r.number
	time.AfterFunc(idleRound, func() { r.check(number) })
}

// check ends the round with the given number if it is still current, and either no write is in progress or it has
// lasted for longestRound.
func (r *rounds) check(number uint64) {
	r.mu.Lock()
	defer r.mu.Unlock()

	switch {
	case number != r.number:
	case r.writes == 0 || time.Since(r.began) >= longestRound:
		r.advanceLocked()
	default:
		r.watchLocked()
	}
}
