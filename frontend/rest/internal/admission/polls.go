package admission

import (
	"container/list"
	"context"
	"sync"
	"time"

	"dems/internal/wait"
)

const (
	// backlog is the number of requests being served that fills the batches, so that more would only make each order and
	// ticket scan wait longer.
	backlog = 384
	// backlogShare divides the size of a round during a backlog.
	backlogShare = 24
	// orderlyTime is the longest that all polls queue after a backlog. Clients that poll without a pause never let the
	// queue run empty.
	orderlyTime = 500 * time.Millisecond
	// waitingShare determines the part of a full round that goes to waiting polls: one third. The remainder admits new
	// polls directly. Waiting makes a poll a fifth more expensive, so it is better for a few to wait long than for all to
	// wait briefly.
	waitingShare = 3
	// longestRound is the maximum duration of a round. If writes are stuck, for example because there is no leader,
	// pages are still served.
	longestRound = 200 * time.Millisecond
	// idleRound is how often a round with waiting polls is checked. If no write is in progress then, the round ends. It
	// is roughly how long a busy Go process takes to notice that another write has arrived.
	idleRound = 10 * time.Millisecond
	// scriptInterval is the least time between two rounds that serve scripts. A round can be as short as a millisecond, so
	// a small part of every round would still add up to most of the processor.
	scriptInterval = 50 * time.Millisecond
	// scriptPause delays each rejection of a script, which costs as much as a poll and would be retried immediately.
	scriptPause = time.Second
)

// rounds enforces the limits Polls and WaitingPolls, which keep visitors' reads from delaying writes.
//
// Go reads sockets in the order in which they became ready. If every poll were served on arrival, a crowd of clients
// would keep that queue of sockets long, and each packet from the nodes would wait behind all of them. So while writes
// are in progress, polls are admitted in rounds of limited size. The excess waits here, and its clients send nothing
// more in the meantime. A round ends when a write that began in it completes.
//
// When sales open, each poll of the seat map is followed by an order. Rounds are therefore small during a backlog. The
// crowd then waits here, instead of filling the limit on requests, at which orders are rejected.
type rounds struct {
	capacity     func() int // see New
	isBacklogged func() bool

	mu       sync.Mutex
	number   uint64
	began    time.Time
	writes   int            // the number of writes in progress
	size     int            // how many polls this round has admitted
	admitted map[string]int // the same, by caller
	queue    list.List      // of *waitingPoll, the oldest first
	waiting  map[string]int // how many polls each caller has in the queue
	isTimed  bool           // a timer is going to call check
	// Until orderlyUntil, every poll queues, because a full round would cause the next backlog. A backlog sets it, and it
	// is cleared when the queue has been served.
	orderlyUntil time.Time

	lastWrite     time.Time // when a write last ended a round
	scriptsServed time.Time // when the last round began that served scripts
}

type waitingPoll struct {
	who      Caller
	since    time.Time
	admitted chan struct{}
	element  *list.Element // nil once it has left the queue
}

// Poll waits until a poll from who may proceed. It returns an error if too many are waiting, or if ctx is done first.
func (g *Gate) Poll(ctx context.Context, who Caller) error {
	poll, err := g.rounds.join(who)
	if err != nil {
		if !who.IsAddress && g.rounds.isScript(who) { // an address may be a proxy, which needs its connection back
			wait.For(ctx, scriptPause)
		} else {
			g.noteRefusal(ctx, WaitingPolls, who.Name)
		}
		return err
	}
	if poll == nil {
		return nil
	}

	select {
	case <-poll.admitted:
		return nil
	case <-ctx.Done():
		g.rounds.abandon(poll)
		return ctx.Err()
	}
}

// IsBacklogged reports whether so many requests are being served that more visitors would only make them wait longer.
// Requests that wait behind their own caller's don't count, so one customer can't cause a backlog.
func (g *Gate) IsBacklogged() bool { return g.quotas[Served].holders.Load() >= backlog }

// join adds a poll from who to the queue. Both results are nil if the poll may proceed immediately.
func (r *rounds) join(who Caller) (*waitingPoll, error) {
	r.mu.Lock()
	defer r.mu.Unlock()

	if r.writes > 0 && r.isBacklogged() {
		r.orderlyUntil = time.Now().Add(orderlyTime)
	}
	switch {
	case time.Until(r.orderlyUntil) > 0, r.isScriptLocked(who):
	case r.writes == 0:
		return nil, nil
	case r.size < Limits[Polls].All && r.admitted[who.Name] < Limits[Polls].limitFor(who):
		r.countLocked(who)
		return nil, nil
	}

	row := &Limits[WaitingPolls]
	if most := row.limitFor(who); r.waiting[who.Name] >= most {
		return nil, row.refusal(ofCaller, most)
	}
	most := r.capacity()
	if who.IsProxied {
		// A proxy needs a connection for each request, so a full queue would leave none for a door's scan.
		most = min(most, MaxConnections) / 2
	}
	if r.queue.Len() >= most {
		return nil, row.refusal(ofAll, most)
	}

	poll := &waitingPoll{who: who, since: time.Now(), admitted: make(chan struct{})}
	poll.element = r.queue.PushBack(poll)
	r.waiting[who.Name]++
	r.watchLocked()
	return poll, nil
}

func (r *rounds) isScript(who Caller) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.isScriptLocked(who)
}

// isScriptLocked reports whether who competes with writes, and has more polls waiting than a round admits of one caller.
// That stays true in the short gaps between writes, which a script would otherwise fill with its polls.
func (r *rounds) isScriptLocked(who Caller) bool {
	return r.waiting[who.Name] > Limits[Polls].limitFor(who) && (r.writes > 0 || time.Since(r.lastWrite) < longestRound)
}

func (r *rounds) countLocked(who Caller) {
	r.size++
	r.admitted[who.Name]++
}

// abandon removes poll from the queue, unless it has just been admitted.
func (r *rounds) abandon(poll *waitingPoll) {
	r.mu.Lock()
	defer r.mu.Unlock()

	if poll.element != nil {
		r.removeLocked(poll)
	}
}

func (r *rounds) removeLocked(poll *waitingPoll) {
	r.queue.Remove(poll.element)
	poll.element = nil
	r.waiting[poll.who.Name]--
	if r.waiting[poll.who.Name] == 0 {
		delete(r.waiting, poll.who.Name)
	}
}

// beginWrite counts a write, and returns its round for endWrite.
func (r *rounds) beginWrite() uint64 {
	r.mu.Lock()
	defer r.mu.Unlock()

	if r.writes == 0 && r.queue.Len() == 0 { // the earlier polls can't delay this write, so start with a full round
		r.advanceLocked()
	}
	r.writes++
	return r.number
}

// endWrite records that a write has completed. If it began in the current round, the next round starts.
func (r *rounds) endWrite(number uint64) {
	r.mu.Lock()
	defer r.mu.Unlock()

	r.writes--
	if number == r.number {
		r.lastWrite = time.Now()
		r.advanceLocked()
	}
}

// advanceLocked starts the next round, and admits the oldest polls. It passes over those whose caller has had its part
// of the round. A poll that has waited for Row.Patience is admitted regardless, so that none starves while writes are
// stuck.
func (r *rounds) advanceLocked() {
	r.number++
	r.began = time.Now()
	r.size = 0
	clear(r.admitted)

	servesScripts := r.began.Sub(r.scriptsServed) >= scriptInterval
	if servesScripts {
		r.scriptsServed = r.began
	}

	row := &Limits[Polls]
	most := row.All / waitingShare
	if r.writes > 0 && r.isBacklogged() {
		most = row.All / backlogShare
		r.orderlyUntil = r.began.Add(orderlyTime)
	}
	for next := r.queue.Front(); next != nil; {
		poll := next.Value.(*waitingPoll)
		next = next.Next()

		isOverdue := r.began.Sub(poll.since) >= row.Patience
		if !isOverdue && r.size >= most {
			return
		}
		hasTurn := servesScripts || !r.isScriptLocked(poll.who)
		if isOverdue || hasTurn && r.admitted[poll.who.Name] < row.limitFor(poll.who) {
			r.countLocked(poll.who)
			r.removeLocked(poll)
			close(poll.admitted)
		}
	}
	r.orderlyUntil = time.Time{} // any polls that are left only wait for their own callers
}

// watchLocked ensures that rounds end while polls are waiting, even if no write completes.
func (r *rounds) watchLocked() {
	if !r.isTimed && r.queue.Len() > 0 {
		r.isTimed = true
		time.AfterFunc(idleRound, r.check)
	}
}

// check ends the current round if it has lasted for longestRound, or for idleRound with no write in progress.
func (r *rounds) check() {
	r.mu.Lock()
	defer r.mu.Unlock()

	if age := time.Since(r.began); age >= longestRound || age >= idleRound && r.writes == 0 {
		r.advanceLocked()
	}
	r.isTimed = false
	r.watchLocked()
}
