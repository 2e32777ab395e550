package votes

import (
	"context"
	"errors"
	"sync"
	"time"

	"dems/cluster"
	"dems/internal/wait"
	"dems/node/internal/slots"
)

const (
	// maxRecentBallots and maxRecentBytes limit the number of ballots that a node keeps, and the size of their results.
	// Front ends don't ask for older ones. A subscriber that falls further behind has to subscribe again.
	maxRecentBallots = 4096
	maxRecentBytes   = 64 << 20
	// While the results exceed softLimitBytes, those of the oldest ballots are dropped, except for the newest
	// keptResults ballots. Front ends fetch results promptly, so old ones are rarely needed. Without this limit, the
	// large results of a batch stream would always fill maxRecentBytes.
	softLimitBytes = 8 << 20
	keptResults    = 256
	// maxReaders limits the concurrent calls of Stream. Additional calls fail.
	maxReaders = 256
	// maxWaiters limits the concurrent calls of Await. Additional calls fail.
	maxWaiters = maxReaders * cluster.MaxStoredBatches
	// gatherTime is how long a stream to another node collects votes before it sends them together. Nodes use these
	// votes only to detect a wrong node, so no client waits for them.
	gatherTime = 200 * time.Millisecond
	// hurryTime is how long votes are sent without that delay after a call of Hurry.
	hurryTime = 10 * time.Second
)

var errTooSlow = errors.New("votes were read too slowly: subscribe again")

// Ballot is this node's vote on one entry, with its results. It is never changed.
type Ballot struct {
	Vote    cluster.Vote
	Results []byte
}

// Recent holds a node's latest ballots. It is safe for concurrent use.
type Recent struct {
	readers, waiters slots.Slots // one slot for each call of Stream and of Await

	mu             sync.Mutex
	ballots        []Ballot
	first          uint64        // the sequence number of ballots[0]: how many were dropped before it
	weight         int           // the sum of Ballot.weight over ballots
	withoutResults int           // how many of the oldest ballots have had their results dropped
	changed        chan struct{} // closed and replaced by each Publish
	hurried        time.Time     // when Hurry was last called
	hurries        wait.Signal   // closed by the next call of Hurry
}

// NewRecent returns an empty Recent.
func NewRecent() *Recent {
	return &Recent{
		changed: make(chan struct{}), hurries: wait.NewSignal(),
		readers: slots.New(maxReaders), waiters: slots.New(maxWaiters),
	}
}

// Hurry makes the streams to other nodes send their collected votes immediately, and stop collecting for hurryTime. It
// is called when a node may be wrong, so that the others can reach a verdict quickly.
func (r *Recent) Hurry() {
	r.mu.Lock()
	defer r.mu.Unlock()

	r.hurried = time.Now()
	close(r.hurries)
	r.hurries = wait.NewSignal()
}

// gather waits for gatherTime, so that more votes can be sent together. Hurry cancels the wait.
func (r *Recent) gather(ctx context.Context) {
	r.mu.Lock()
	hurried, hurries := r.hurried, r.hurries
	r.mu.Unlock()

	if time.Since(hurried) >= hurryTime {
		hurries.Wait(ctx, gatherTime)
	}
}

// weight returns how much b counts towards maxRecentBytes. Huge results, such as those of removing a very large event,
// count as just over half of the limit, whatever their size. Only one of them is therefore kept at a time, and it
// leaves room for the next batch, which would otherwise evict it before its vote is read.
func (b *Ballot) weight() int { return min(len(b.Results), maxRecentBytes/2+1) }

// Publish appends ballots, which must be in the order of their indexes, and wakes the streams and waiters. It drops the
// oldest ballots and results to stay within the limits.
func (r *Recent) Publish(ballots []Ballot) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, b := range ballots {
		for len(r.ballots) == maxRecentBallots || r.weight+b.weight() > maxRecentBytes {
			r.weight -= r.ballots[0].weight()
			r.ballots[0] = Ballot{} // the backing array would otherwise keep the results from being collected
			r.ballots = r.ballots[1:]
			r.first++
			r.withoutResults = max(0, r.withoutResults-1)
		}
		r.ballots = append(r.ballots, b)
		r.weight += b.weight()
	}

	for r.weight > softLimitBytes && len(r.ballots)-r.withoutResults > keptResults {
		r.weight -= r.ballots[r.withoutResults].weight()
		r.ballots[r.withoutResults].Results = nil
		r.withoutResults++
	}

	close(r.changed)
	r.changed = make(chan struct{})
}

// Find returns the latest ballot on batch number of session, provided that its results are still kept.
func (r *Recent) Find(session, number uint64) (Ballot, bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.findLocked(session, number, r.withoutResults)
}

// findLocked searches r.ballots[from:] for a batch. It starts with the newest ballot, which is the likeliest match.
func (r *Recent) findLocked(session, number uint64, from int) (Ballot, bool) {
	for i := len(r.ballots) - 1; i >= from; i-- {
		if vote := &r.ballots[i].Vote; vote.Session == session && vote.Batch == number {
			return r.ballots[i], true
		}
	}
	return Ballot{}, false
}

// Await waits for the ballot on batch number of session, and returns it. It searches only the newest keptResults
// ballots, which always have their results. It fails when ctx is done or stopped is closed.
func (r *Recent) Await(ctx context.Context, stopped <-chan struct{}, session, number uint64) (Ballot, error) {
	release, err := r.waiters.Take()
	if err != nil {
		return Ballot{}, cluster.NewReplicaError(cluster.NotReady, err)
	}
	defer release()

	for {
		r.mu.Lock()
		ballot, found := r.findLocked(session, number, max(0, len(r.ballots)-keptResults))
		changed := r.changed
		r.mu.Unlock()
		if found {
			return ballot, nil
		}

		select {
		case <-changed:
		case <-ctx.Done():
			return Ballot{}, cluster.NewReplicaError(cluster.NotReady, ctx.Err())
		case <-stopped:
			return Ballot{}, cluster.NewReplicaError(cluster.NotReady, cluster.ErrStopping)
		}
	}
}

// Size returns the bytes of the results that are kept.
func (r *Recent) Size() (bytes int) {
	r.mu.Lock()
	defer r.mu.Unlock()

	for i := range r.ballots {
		bytes += len(r.ballots[i].Results)
	}
	return bytes
}

// after returns the votes that wanted accepts, starting at the sequence number from. If isNew is set, it starts at the
// oldest vote instead. next is the value of from for the next call, and changed is closed when there are more votes. ok
// is false if votes from that number on have already been dropped.
func (r *Recent) after(from uint64, isNew bool, wanted func(*cluster.Vote) bool) (
	votes []cluster.Vote, next uint64, changed <-chan struct{}, ok bool,
) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if isNew {
		from = r.first
	}
	if from < r.first {
		return nil, 0, nil, false
	}
	for i := range r.ballots[from-r.first:] {
		if vote := r.ballots[from-r.first+uint64(i)].Vote; wanted(&vote) {
			votes = append(votes, vote)
		}
	}
	return votes, r.first + uint64(len(r.ballots)), r.changed, true
}

// Stream calls send with this node's votes, until ctx is done, stopped is closed, or send fails.
//
// A front end passes its session. It gets the kept votes on that session's batches, and then each new vote that
// concerns its session or no session at all. Another node passes session 0. It gets all votes, collected for
// gatherTime.
func (r *Recent) Stream(
	ctx context.Context, stopped <-chan struct{}, session uint64, send func([]cluster.Vote) error,
) error {
	release, err := r.readers.Take()
	if err != nil {
		return cluster.NewReplicaError(cluster.NotReady, err)
	}
	defer release()
	next := uint64(0)
	for isNew := true; ; isNew = false {
		votes, end, changed, ok := r.after(next, isNew, func(vote *cluster.Vote) bool {
			return session == 0 || vote.Session == session || !isNew && vote.Session == 0
		})
		if !ok {
			return cluster.NewReplicaError(cluster.NotReady, errTooSlow)
		}
		next = end
		if len(votes) > 0 {
			if err := send(votes); err != nil {
				return err
			}
		}
		select {
		case <-changed:
			if session == 0 {
				r.gather(ctx)
			}
		case <-ctx.Done():
			return ctx.Err()
		case <-stopped:
			return cluster.NewReplicaError(cluster.NotReady, cluster.ErrStopping)
		}
	}
}
