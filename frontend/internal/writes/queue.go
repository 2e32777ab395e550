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

// QueueLimit is how many requests may wait for a batch. Any more are refused as unavailable.
const QueueLimit = 8192

// The states of a request. A batch takes only requests that are waiting, so a command that is
// abandoned while it waits is never proposed.
const (
	isWaiting   int32 = iota
	isProposed        // the outcome of a proposal is open
	isAbandoned       // nobody waits for the answer any more
)

// request is a command that is to be ordered through the log, or the next commands of a stream.
type request struct {
	commands     []dems.Command // of one user; those of a stream are cut to its share of a batch
	isStream     bool
	recheck      bool // it gives evidence but no strikes; see Proposer.Recheck
	isPutBack    bool // queue.mu guards it
	state        atomic.Int32
	maybeApplied atomic.Bool // in an earlier session, whatever happens in this one
	done         chan answer // holds one
}

// answer has the results of a request's first commands, and the error of the next one, if any.
type answer struct {
	replies Replies
	err     error
}

// commandsOf returns the commands of requests, as their batch has them.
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

// isIdempotent reports whether the request can go into another batch although it may have been applied. Only a single
// command with an idempotency key can. Of several, the next batch might take only the first, and the others would pass
// for never proposed.
func (r *request) isIdempotent() bool { return len(r.commands) == 1 && r.commands[0].Key != "" }

// answer answers the request. Only the first answer counts.
func (r *request) answer(got answer) {
	select {
	case r.done <- got:
	default:
	}
}

// unproposed returns the error for a request that is given up before it is proposed.
func (r *request) notExecutedError() error {
	if r.maybeApplied.Load() {
		return &dems.Error{Code: dems.Indeterminate}
	}
	return &dems.Error{Code: dems.Unavailable}
}

// queue holds the requests that wait for a batch, the oldest first. Only one goroutine may take.
type queue struct {
	filled wait.Signal

	mu       sync.Mutex
	requests []*request
	wanted   int // with fewer requests, filled is not set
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

// putBack returns requests that are safe to propose again. They go behind those that were put back earlier, and
// before all others. No limit applies to them.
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

// take removes and returns the requests that fit into a batch, at most limit, or nil if none wait.
// If more wait, users take turns. A recheck is taken alone. Of a stream only the first command
// counts here; see fitStreams.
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
	if at := slices.IndexFunc(q.requests[:limit], func(r *request) bool { return r.recheck }); at >= 0 {
		limit = max(at, 1) // the requests before the recheck or, if it is the first, the recheck alone
	}
	taken := slices.Clone(q.requests[:limit])
	q.requests = slices.Delete(q.requests, 0, limit)
	return taken
}

// countFitting returns how many requests fit into a batch with their first commands.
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

// These bound the work of a batch, as far as its commands show it.
const (
	maxBatchSeats = 10_000
	// maxBatchItems is how many items its orders have. Each changes an event, however few seats it takes.
	maxBatchItems = 2048
	// maxBatchBlockings is how many lists of blocked places it has. A few ranges can stand for a whole stadium.
	maxBatchBlockings = 4
)

// batchBytesOf returns how much of cluster.MaxBatchBytes a command takes: its size, or its share of a batch's work if
// that is more. A plan has a batch to itself: it may be larger, and even a short one can keep the nodes busy for
// milliseconds.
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

// takeTurnsLocked puts everybody's first request before everybody's second, and so on.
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

// turnOwner returns whose turn a command takes. A shop stands for all its customers, so each has its own.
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

// waitFor waits until some requests wait, for at most a duration, or until ctx ends. It returns how
// many wait.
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
