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
	// maxRecentBallots and maxRecentBytes bound the recent votes that a node keeps with their
	// results. Front ends ask for no older ones. A reader that falls behind so far has to subscribe
	// again.
	maxRecentBallots = 4096
	maxRecentBytes   = 64 << 20
	// Beyond softLimitBytes only the newest keptResults ballots keep their results. Front ends ask for results at
	// once, and those of a stream would otherwise always fill maxRecentBytes.
	softLimitBytes = 8 << 20
	keptResults    = 256
	// maxReaders is how many servers read votes at once. The node refuses more.
	maxReaders = 256
	// maxWaiters is how many calls wait for results at once. The node refuses more.
	maxWaiters = maxReaders * cluster.MaxStoredBatches
	// gatherTime is how long votes are gathered for replica managers. No client waits for those.
	gatherTime = 200 * time.Millisecond
	// hurryTime is how long no votes are gathered after a sign that a node may be wrong.
	hurryTime = 10 * time.Second
)

var errTooSlow = errors.New("votes were read too slowly: subscribe again")

// Ballot is this node's vote on one entry, with its results. It is never changed.
type Ballot struct {
	Vote    cluster.Vote
	Results []byte
}

// Recent holds the recent ballots.
type Recent struct {
	readers, waiters slots.Slots // one token for each

	mu             sync.Mutex
	ballots        []Ballot
	first          uint64        // number of the first of them, counted from the start of the node
	weight         int           // of the ballots
	withoutResults int           // how many of the oldest have lost their results
	changed        chan struct{} // closed when there are new ones
	hurried        time.Time     // when Hurry was last called
	hurries        wait.Signal   // closed by the next call of Hurry
}

// NewRecent returns recent votes without a ballot.
func NewRecent() *Recent {
	return &Recent{
		changed: make(chan struct{}), hurries: wait.NewSignal(),
		readers: slots.New(maxReaders), waiters: slots.New(maxWaiters),
	}
}

// Hurry has the gathered votes sent at once, and those of the next hurryTime.
func (r *Recent) Hurry() {
	r.mu.Lock()
	defer r.mu.Unlock()

	r.hurried = time.Now()
	close(r.hurries)
	r.hurries = wait.NewSignal()
}

// gather waits for further votes, unless there is a reason to hurry.
func (r *Recent) gather(ctx context.Context) {
	r.mu.Lock()
	hurried, hurries := r.hurried, r.hurries
	r.mu.Unlock()

	if time.Since(hurried) >= hurryTime {
		hurries.Wait(ctx, gatherTime)
	}
}

// weight returns how much of maxRecentBytes the ballot takes. The results of a very large removal take just
// over half: only one of them is kept, and the next batch does not push it out before its vote is read.
func (b *Ballot) weight() int { return min(len(b.Results), maxRecentBytes/2+1) }

// Publish adds ballots in the order of their indexes, and drops the oldest.
func (r *Recent) Publish(ballots []Ballot) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, b := range ballots {
		for len(r.ballots) == maxRecentBallots || r.weight+b.weight() > maxRecentBytes {
			r.weight -= r.ballots[0].weight()
			r.ballots[0] = Ballot{} // the memory behind the slice may live on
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

// Find returns the last ballot on a batch, if it has its results. It is mostly one of the newest.
func (r *Recent) Find(session, number uint64) (Ballot, bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.findLocked(session, number, r.withoutResults)
}

// findLocked searches the ballots from a position on.
func (r *Recent) findLocked(session, number uint64, from int) (Ballot, bool) {
	for i := len(r.ballots) - 1; i >= from; i-- {
		if vote := &r.ballots[i].Vote; vote.Session == session && vote.Batch == number {
			return r.ballots[i], true
		}
	}
	return Ballot{}, false
}

// Await returns the ballot on a batch as soon as it is among the newest keptResults. It fails when ctx ends or the
// node stops.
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

// after returns the wanted votes from number from on, and the next number. A new reader starts at
// the oldest vote. Changed is closed when there are more. Ok is false if the reader has missed
// votes.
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

// Stream sends the recent votes on a session, and then every vote on it and on entries that belong
// to no session. For session 0 it sends all votes, and gathers them. It ends when ctx ends, the node
// stops, or send fails.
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
