package reads

import (
	"context"
	"hash/maphash"
	"sync"
	"time"

	"dems"
	"dems/cluster"
	"dems/frontend/internal/cost"
	"dems/frontend/internal/members"
	"dems/internal/program/crash"
	"dems/internal/wait"
)

// flights lets equal reads of one user share an answer. While one is under way, later callers gather for the next.
// So each caller gets an answer that was asked for after its call, and shared reads are linearizable.
type flights struct {
	mu     sync.Mutex
	latest map[uint64]*flight // by the hash of the key, which is too large to hash for each use of the map
}

var flightSeed = maphash.MakeSeed()

// flightKey is what equal reads have in common.
type flightKey struct {
	command dems.Command // without its time
	after   dems.EventKey
	limit   int
	isBrief bool
}

// flight is one read for all its callers.
type flight struct {
	key      flightKey
	hash     uint64    // of the key
	received time.Time // the time of its first caller's command

	// These are guarded by flights.mu.
	hasBegun bool
	callers  int                // that still wait
	cancel   context.CancelFunc // ends a flight that has begun and has gathered its callers

	done  wait.Signal // closed when the rest is set
	reply members.Reply
	err   error
}

// share answers a read together with equal ones.
func (r *Reader) share(ctx context.Context, key *flightKey, received time.Time) (*members.Reply, error) {
	own, before := r.flights.join(key, received)
	switch {
	case before == nil:
		defer r.flights.land(own)
		r.fly(ctx, own, 0)
		return &own.reply, own.err
	case before != own:
		if !r.workers.Start(func(ctx context.Context) { r.flyAfter(ctx, before, own) }) {
			own.err = &dems.Error{Code: dems.Unavailable}
			r.flights.land(own)
		}
	}

	select {
	case <-own.done:
		return &own.reply, own.err
	case <-ctx.Done():
		r.flights.leave(own)
		return nil, r.members.Unavailable()
	}
}

// flyAfter does a read for the callers that gather until another flight is over. It does not wait long for that one,
// which may need a leader.
func (r *Reader) flyAfter(ctx context.Context, before, own *flight) {
	defer r.flights.land(own)
	before.done.Wait(ctx, ReadTimeout)

	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	if own.key.isBrief {
		ctx = cost.Briefly(ctx)
	}

	if callers := r.flights.begin(own, cancel); callers > 0 {
		r.fly(ctx, own, callers-1)
	}
}

// fly does the read of a flight, for its first caller and some sharers.
func (r *Reader) fly(ctx context.Context, own *flight, sharers int) {
	query := cluster.Query{
		Kind: cluster.OperationQuery, Log: true, Sharers: sharers,
		Command: own.key.command, Browse: dems.Browse{After: own.key.after, Limit: own.key.limit},
	}
	query.Command.Time = own.received
	own.err = crash.Catch(r.logger, "a read", func() (err error) {
		own.reply, err = r.operate(ctx, query)
		return err
	})
}

// join returns the flight of a caller, and the latest flight before the call. Without one, the caller flies alone
// and at once. If both are the same, it has joined others. Otherwise it has to start its flight.
func (f *flights) join(key *flightKey, received time.Time) (own, before *flight) {
	hash := maphash.Comparable(flightSeed, *key)

	f.mu.Lock()
	defer f.mu.Unlock()

	if latest := f.latest[hash]; latest != nil && latest.key == *key {
		own, before = latest, latest
	}
	if own == nil || own.hasBegun {
		own = &flight{key: *key, hash: hash, received: received, hasBegun: before == nil, done: make(wait.Signal)}
		f.latest[hash] = own
	}
	own.callers++
	return own, before
}

// begin closes a flight to further callers, and returns how many it has.
func (f *flights) begin(own *flight, cancel context.CancelFunc) (callers int) {
	f.mu.Lock()
	defer f.mu.Unlock()

	own.hasBegun, own.cancel = true, cancel
	return own.callers
}

// leave notes that a caller has given up. The flight ends with the last.
func (f *flights) leave(own *flight) {
	f.mu.Lock()
	defer f.mu.Unlock()

	if own.callers--; own.callers == 0 && own.hasBegun {
		own.cancel()
	}
}

// land ends a flight.
func (f *flights) land(own *flight) {
	f.mu.Lock()
	defer f.mu.Unlock()

	if f.latest[own.hash] == own {
		delete(f.latest, own.hash)
	}
	close(own.done)
}
