package admission

import (
	"context"
	"runtime"
	"sync"
	"time"
)

const (
	// pollsPerThread is how many polls of a round there are for each thread. They take some tens of milliseconds.
	pollsPerThread = 768
	// waitingShare gives a third of a round to polls that have waited. Waiting makes a poll cost a fifth more, so it is
	// better that few wait long than that all wait a little.
	waitingShare = 3
	// longestRound ends a round whose writes are not answered, so that pages are served without a leader, too.
	longestRound = 200 * time.Millisecond
	// longestWait lets polls go on beyond the size of a round. Otherwise they would pile up while writes are stuck.
	longestWait = 5 * time.Second
	// idleRound ends a round that no write needs. It is about as long as Go takes to notice one in a busy process.
	idleRound = 10 * time.Millisecond
)

// rounds keeps polls from holding up writes.
//
// Go reads sockets in the order in which they became ready. If polls were answered as they come, a crowd would queue
// there, and each packet from the nodes would wait behind all of it. So while writes are in progress, polls go on in
// rounds, and the crowd queues here. A round ends when a write that began in it is answered. The zero value is ready.
type rounds struct {
	mu      sync.Mutex
	number  uint64
	began   time.Time
	room    int // for more polls in this round
	writes  int // in progress
	waiting []*group
}

// group is the waiting polls that go on in one round.
type group struct {
	size  int
	since time.Time
	begun chan struct{}
}

var roundSize = pollsPerThread * runtime.GOMAXPROCS(0)

// Poll waits until a request for a shared page may go on, or returns the error of ctx. It refuses none.
func (g *Gate) Poll(ctx context.Context) error {
	begun := g.rounds.join()
	if begun == nil {
		return nil
	}

	<-begun // rounds always end, and watching ctx would cost each poll a channel
	return ctx.Err()
}

// join returns a channel that is closed when the round of a poll begins, or nil if it has.
func (r *rounds) join() <-chan struct{} {
	r.mu.Lock()
	defer r.mu.Unlock()

	if r.writes == 0 || r.room > 0 {
		r.room--
		return nil
	}
	if len(r.waiting) == 0 {
		r.watchLocked()
	}

	if len(r.waiting) == 0 || r.waiting[len(r.waiting)-1].size == roundSize/waitingShare {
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

	if r.writes == 0 && len(r.waiting) == 0 { // earlier polls are not in its way
		r.advanceLocked()
	}
	r.writes++
	return r.number
}

func (r *rounds) endWrite(number uint64) {
	r.mu.Lock()
	defer r.mu.Unlock()

	r.writes--
	if number == r.number {
		r.advanceLocked()
	}
}

// advanceLocked begins the next round.
func (r *rounds) advanceLocked() {
	r.number++
	r.began, r.room = time.Now(), roundSize
	for i, next := range r.waiting {
		if i > 0 && r.began.Sub(next.since) < longestWait {
			break
		}
		close(next.begun)
		r.room, r.waiting = r.room-next.size, r.waiting[1:]
	}
	if len(r.waiting) > 0 {
		r.watchLocked()
	}
}

// watchLocked makes sure that the present round ends.
func (r *rounds) watchLocked() {
	number := r.number
	time.AfterFunc(idleRound, func() { r.check(number) })
}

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
