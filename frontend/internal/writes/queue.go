package writes

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"dems"
	"dems/cluster"
	"dems/frontend/internal/cost"
	"dems/internal/wait"
)

// QueueLimit is how many requests may wait for a batch. Any more are rejected with Unavailable.
const QueueLimit = 8192

// The states of a request. A batch takes only requests that are waiting, so a command that is
// abandoned while it waits is never proposed.
const (
	isWaiting   int32 = iota // in the queue, or in a batch of which no attempt can be in the log
	isProposed               // proposed, and may be in the log
	isAbandoned              // nobody waits for the answer any more
)

// request is a single command that is to go through the log, or the next commands of a batch stream.
type request struct {
	commands     []dems.Command // from one caller; fitStreams shortens those of a stream to fit the batch
	isStream     bool           // it is part of a batch stream: many commands that one client wants executed in order
	isProbe      bool           // no client has asked for it; see Proposer.Order
	isPutBack    bool           // it was requeued by putBack; queue.mu guards this field
	state        atomic.Int32   // isWaiting, isProposed or isAbandoned
	maybeApplied atomic.Bool    // it may have been applied before it was requeued
	done         chan answer    // has room for one answer
}

// answer has the results of a request's first commands, and the error of the next one, if any.
type answer struct {
	replies Replies
	err     error
}

// commandsOf returns the commands of all requests, in the order in which they appear in the batch.
func commandsOf(requests []*request) []dems.Command {
	if len(requests) == 1 {
		return requests[0].commands
	}

	commands := make([]dems.Command, 0, countCommands(requests))
	for _, r := range requests {
		commands = append(commands, r.commands...)
	}
	return commands
}

func countCommands(requests []*request) (count int) {
	for _, r := range requests {
		count += len(r.commands)
	}
	return count
}

// mutates reports whether any command of the request is a write.
func (r *request) mutates() bool {
	return slices.ContainsFunc(r.commands, func(c dems.Command) bool { return c.Op.Mutates() })
}

// isIdempotent reports whether r can go into another batch although it may have been applied. That is true only of a
// single command with an idempotency key. If r had several commands, the next batch might take only some of them, and
// the caller would wrongly conclude that the others were never proposed.
func (r *request) isIdempotent() bool { return len(r.commands) == 1 && r.commands[0].Key != "" }

// answer answers the request. Only the first answer counts.
func (r *request) answer(got answer) {
	select {
	case r.done <- got:
	default:
	}
}

// notExecutedError returns the error for r if its current batch has certainly not executed it. That is Unavailable,
// unless an earlier batch may have applied it.
func (r *request) notExecutedError() error {
	if r.maybeApplied.Load() {
		return &dems.Error{Code: dems.Indeterminate}
	}
	return &dems.Error{Code: dems.Unavailable}
}

// queue holds the requests that wait for a batch, the oldest first. Only one goroutine may call take, wait and waitFor.
type queue struct {
	filled wait.Signal // wakes waitFor

	mu       sync.Mutex
	requests []*request
	wanted   int // add sets filled only once this many requests are waiting
}

// add appends a request. It reports false if too many wait.
func (q *queue) add(r *request) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.requests) >= QueueLimit {
		return false
	}
	q.requests = append(q.requests, r)
	if len(q.requests) >= q.wanted {
		q.filled.Set()
	}
	return true
}

// putBack requeues requests, which must be safe to propose again. They go behind those that were put back earlier, and
// ahead of all others. QueueLimit does not apply to them.
func (q *queue) putBack(requests []*request) {
	q.mu.Lock()
	defer q.mu.Unlock()

	at := 0
	for at < len(q.requests) && q.requests[at].isPutBack {
		at++
	}
	for _, r := range requests {
		r.isPutBack = true
	}
	q.requests = slices.Insert(q.requests, at, requests...)
	q.filled.Set()
}

// remove removes a request, unless it has been taken.
func (q *queue) remove(r *request) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if at := slices.Index(q.requests, r); at >= 0 {
		q.requests = slices.Delete(q.requests, at, at+1)
	}
}

// take removes and returns the requests that fit into a batch, at most limit, or nil if the queue is empty. If not all
// of them fit, users take turns. A probe is always taken alone. A batch stream counts only with its first command
// here, and fitStreams later gives it a share of the remaining room.
func (q *queue) take(limit int) []*request {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.requests) == 0 {
		return nil
	}

	if countFitting(q.requests, limit) < len(q.requests) {
		q.takeTurnsLocked()
	}
	limit = countFitting(q.requests, limit)
	if at := slices.IndexFunc(q.requests[:limit], func(r *request) bool { return r.isProbe }); at >= 0 {
		limit = max(at, 1) // the requests before the probe or, if it is the first, the probe alone
	}
	taken := slices.Clone(q.requests[:limit])
	q.requests = slices.Delete(q.requests, 0, limit)
	return taken
}

// countFitting returns how many of the first requests fit into a batch, up to limit. It counts only the first command
// of each.
func countFitting(requests []*request, limit int) int {
	requests = requests[:min(limit, len(requests))]

	bytes := 0
	for i, r := range requests {
		bytes += batchBytesOf(&r.commands[0])
		if bytes > cluster.MaxBatchBytes {
			return i
		}
	}
	return len(requests)
}

// These constants limit the work that a batch causes on the nodes, as far as its commands show it.
const (
	// maxBatchSeats is how many seats the commands of a batch may ask for in total.
	maxBatchSeats = 10_000
	// maxBatchItems is how many order items a batch may have. Each item changes an event, however few seats it has.
	maxBatchItems = 2048
	// maxBatchBlockings is how many lists of blocked seats a batch may have. A short list of ranges can cover a whole
	// stadium.
	maxBatchBlockings = 4
)

// batchBytesOf returns how much of cluster.MaxBatchBytes command uses up. Work is converted to bytes, so that one
// budget enforces all limits: a command with a tenth of maxBatchSeats counts as a tenth of the bytes, unless its
// encoded size is more.
//
// A seating plan gets a batch of its own. It may be larger than the limit, and even a small one can keep the nodes busy
// for milliseconds.
func batchBytesOf(command *dems.Command) int {
	work := min(cost.Seats(command), maxBatchSeats) * (cluster.MaxBatchBytes / maxBatchSeats)
	work = max(work, min(len(command.OrderItems()), maxBatchItems)*(cluster.MaxBatchBytes/maxBatchItems))
	switch {
	case command.Op == dems.PutPlan:
		return cluster.MaxBatchBytes
	case command.Patch != nil && command.Patch.Details.Blocked != "":
		work = cluster.MaxBatchBytes / maxBatchBlockings
	}
	return max(work, cluster.CommandBytes(command))
}

// takeTurnsLocked reorders the queue so that each user's first request comes before any user's second, and so on.
func (q *queue) takeTurnsLocked() {
	asked := map[dems.UserID]int{}
	var turns [][]*request
	for _, r := range q.requests {
		by := turnOwner(&r.commands[0])
		turn := asked[by]
		asked[by]++
		if turn == len(turns) {
			turns = append(turns, nil)
		}
		turns[turn] = append(turns[turn], r)
	}
	q.requests = slices.Concat(turns...)
}

// turnOwner returns the user whose turn command takes. An online shop sends the requests of many customers, so each of
// those customers gets a separate turn.
func turnOwner(command *dems.Command) dems.UserID {
	if command.By.IsShop() && command.Customer != (dems.UserID{}) {
		return command.Customer
	}
	return command.By
}

func (q *queue) length() int {
	q.mu.Lock()
	defer q.mu.Unlock()
	return len(q.requests)
}

// wait waits for a request. It reports false if ctx ends first.
func (q *queue) wait(ctx context.Context) bool {
	for ctx.Err() == nil {
		if q.waitFor(ctx, 1, time.Minute) > 0 {
			return ctx.Err() == nil
		}
	}
	return false
}

// waitFor waits until the queue has at least wanted requests, atMost has passed, or ctx is done. It returns the length
// of the queue.
func (q *queue) waitFor(ctx context.Context, wanted int, atMost time.Duration) int {
	q.mu.Lock()
	q.wanted = wanted
	q.mu.Unlock()

	for end := time.Now().Add(atMost); ; {
		waiting := q.length()
		left := time.Until(end)
		if waiting >= wanted || left <= 0 || !q.filled.Wait(ctx, left) {
			return waiting
		}
	}
}
