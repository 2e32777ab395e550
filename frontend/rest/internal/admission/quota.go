package admission

import (
	"context"
	"hash/maphash"
	"sync"
	"sync/atomic"
	"time"
)

// maxCounted is how many different callers a limit per second admits in one second. It bounds the memory for their
// counters.
const maxCounted = 1 << 16

// semaphore is a counting semaphore, with one element for each request that holds it. A nil semaphore is unlimited.
type semaphore chan struct{}

func newSemaphore(size int) semaphore {
	if size == 0 {
		return nil
	}
	return make(semaphore, size)
}

// enter acquires s, and reports whether it succeeded within patience and before ctx was done. Waiting requests acquire
// s in the order of their arrival.
func (s semaphore) enter(ctx context.Context, patience time.Duration) bool {
	select {
	case s <- struct{}{}: // the usual case needs no timer
		return true
	default:
	}
	if s == nil || patience == 0 {
		return s == nil
	}

	var timeout <-chan time.Time
	if patience != UntilDeadline {
		timeout = time.After(patience)
	}
	select {
	case s <- struct{}{}:
		return true
	case <-timeout:
	case <-ctx.Done():
	}
	return false
}

func (s semaphore) leave() {
	if s != nil {
		<-s
	}
}

// quota enforces one Row. A limit on concurrent requests uses take and release, and a limit per second uses count.
type quota struct {
	row     *Row
	all     semaphore
	waiting atomic.Int32 // how many requests are waiting for the semaphore all
	holders atomic.Int32 // how many requests are between take and release

	mu     sync.Mutex
	shares map[string]*share // by the caller's name
	second time.Time         // when the current second began, for a limit per second
	// sent counts each caller's requests in that second.
	sent  map[string]int
	asked map[uint64]bool // hashes of the (caller, question) pairs that countNew has seen in that second
}

// share is one caller's part of a quota.
type share struct {
	// own enforces Row.One, or Row.Shop.
	own      semaphore
	turn     semaphore    // lets one request at a time start expensive work; see Pass.beginLong
	waiting  atomic.Int32 // how many of the caller's requests are waiting in take
	requests int          // how many requests hold or wait for this share; guarded by quota.mu
}

// take admits a request from who in three steps. It acquires the caller's own limit, calls ready unless that is nil,
// and then acquires the limit for the whole front end. On success, the result must later be passed to release.
func (q *quota) take(ctx context.Context, who Caller, ready func(*share) error) (*share, error) {
	s := q.register(who)
	s.waiting.Add(1)
	defer s.waiting.Add(-1)

	if !s.own.enter(ctx, q.row.Patience) {
		q.unregister(who, s)
		return nil, q.row.refusal(ofCaller, cap(s.own))
	}

	var err error
	if ready != nil {
		err = ready(s)
	}
	if err == nil {
		err = q.enterAll(ctx, who)
	}
	if err != nil {
		s.own.leave()
		q.unregister(who, s)
		return nil, err
	}
	q.holders.Add(1)
	return s, nil
}

func (q *quota) enterAll(ctx context.Context, who Caller) error {
	q.waiting.Add(1)
	defer q.waiting.Add(-1)

	most := q.row.All - int(Operator-who.Rank)*q.row.Reserved
	if q.all.enter(ctx, q.row.Patience) {
		if len(q.all) <= most {
			return nil
		}
		q.all.leave()
	}
	return q.row.refusal(ofAll, most)
}

// release undoes take, which has returned s.
func (q *quota) release(who Caller, s *share) {
	q.holders.Add(-1)
	q.all.leave()
	s.own.leave()
	q.unregister(who, s)
}

// register returns the share of who, and creates it if necessary. The share is deleted once unregister has been called
// as often as register.
func (q *quota) register(who Caller) *share {
	q.mu.Lock()
	defer q.mu.Unlock()

	s := q.shares[who.Name]
	if s == nil {
		s = &share{own: newSemaphore(q.row.limitFor(who))}
		if q.row.isSlot {
			s.turn = newSemaphore(1)
		}
		q.shares[who.Name] = s
	}
	s.requests++
	return s
}

func (q *quota) unregister(who Caller, s *share) {
	q.mu.Lock()
	defer q.mu.Unlock()

	s.requests--
	if s.requests == 0 {
		delete(q.shares, who.Name)
	}
}

// count counts a request from name in the current second. It returns an error if the limit has been reached.
func (q *quota) count(name string, now time.Time) error {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.countLocked(name, now)
}

var questionSeed = maphash.MakeSeed()

// countNew is like count, but doesn't count a question (a URL's path and query) that name has already asked in the
// current second.
func (q *quota) countNew(name string, question [2]string, now time.Time) error {
	hash := maphash.Comparable(questionSeed, [...]string{name, question[0], question[1]})
	q.mu.Lock()
	defer q.mu.Unlock()

	if q.asked[hash] && now.Sub(q.second) < time.Second {
		return nil
	}
	err := q.countLocked(name, now)
	if err == nil {
		q.asked[hash] = true
	}
	return err
}

func (q *quota) countLocked(name string, now time.Time) error {
	if now.Sub(q.second) >= time.Second {
		q.second = now
		q.sent = map[string]int{}
		q.asked = map[uint64]bool{}
	}
	switch sent := q.sent[name]; {
	case sent == q.row.One:
		return q.row.refusal(ofCaller, q.row.One)
	case sent == 0 && len(q.sent) == maxCounted:
		return (&Row{What: "callers who send " + q.row.What}).refusal(ofAll, maxCounted)
	}
	q.sent[name]++
	return nil
}
