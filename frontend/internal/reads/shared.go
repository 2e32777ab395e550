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

// sharedReads lets identical reads of one user share one query.
//
// A caller never joins a query that has already been sent, because its result may be older than the call. Instead, the
// callers that arrive meanwhile form a group, and share the next query. So shared reads are still linearizable.
type sharedReads struct {
	mu     sync.Mutex
	latest map[uint64]*sharedRead // by the hash of the key, which is too large to hash for each use of the map
}

var readKeySeed = maphash.MakeSeed()

// readKey has the fields that must be equal for reads to share a query.
type readKey struct {
	command  dems.Command // without its time
	after    dems.EventKey
	limit    int
	isBrief  bool
	isLogged bool
}

// sharedRead is one query, and the group of callers that wait for it.
type sharedRead struct {
	key      readKey
	hash     uint64    // of the key
	received time.Time // the time of its first caller's command

	// These are guarded by sharedReads.mu.
	hasBegun bool               // the query is being sent, so no more callers can join
	callers  int                // how many are still waiting
	cancel   context.CancelFunc // set by begin; nil if the read runs in its only caller's goroutine

	done  wait.Signal // closed when reply and err are set
	reply members.Reply
	err   error
}

// share answers the read that key describes, together with identical ones. received is the time of its command.
func (r *Reader) share(ctx context.Context, key *readKey, received time.Time) (*members.Reply, error) {
	own, before := r.shared.join(key, received)
	switch {
	case before == nil:
		// No equal read is under way, so this one starts immediately, in the caller's goroutine.
		defer r.shared.finish(own)
		r.runShared(ctx, own, 0)
		return &own.reply, own.err
	case before != own:
		// An equal read has begun, and its answer may be older than this call. This caller is the first of the next
		// group. That read gets a goroutine of its own, because it has to continue if this caller leaves.
		if !r.workers.Start(func(ctx context.Context) { r.runSharedAfter(ctx, before, own) }) {
			own.err = &dems.Error{Code: dems.Unavailable}
			r.shared.finish(own)
		}
	default:
		// The caller has joined a group whose read has not begun yet.
	}

	select {
	case <-own.done:
		return &own.reply, own.err
	case <-ctx.Done():
		r.shared.leave(own)
		return nil, r.members.Unavailable()
	}
}

// runSharedAfter waits until before has finished, while more callers join own, and then runs own. It waits for at most
// ReadTimeout, because before may be waiting for a node that is down.
func (r *Reader) runSharedAfter(ctx context.Context, before, own *sharedRead) {
	defer r.shared.finish(own)
	before.done.Wait(ctx, ReadTimeout)

	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	if own.key.isBrief {
		ctx = cost.Briefly(ctx)
	}

	if callers := r.shared.begin(own, cancel); callers > 0 {
		r.runShared(ctx, own, callers-1)
	}
}

// runShared asks the nodes for the answer to own. sharers is the number of its callers besides the first.
func (r *Reader) runShared(ctx context.Context, own *sharedRead, sharers int) {
	query := cluster.Query{
		Kind: cluster.OperationQuery, Log: own.key.isLogged, Sharers: sharers,
		Command: own.key.command, Browse: dems.Browse{After: own.key.after, Limit: own.key.limit},
	}
	query.Command.Time = own.received
	own.err = crash.Catch(r.logger, "a read", func() (err error) {
		own.reply, _, err = r.readOperation(ctx, query)
		return err
	})
}

// join adds a caller to a read with key, and returns that read as own. before is the latest identical read that existed
// before the call, or nil. If before has not begun yet, the caller joins it, so that own and before are the same.
func (s *sharedReads) join(key *readKey, received time.Time) (own, before *sharedRead) {
	hash := maphash.Comparable(readKeySeed, *key)

	s.mu.Lock()
	defer s.mu.Unlock()

	if latest := s.latest[hash]; latest != nil && latest.key == *key { // different keys can have the same hash
		before = latest
	}

	if before != nil && !before.hasBegun {
		own = before
	} else {
		own = &sharedRead{key: *key, hash: hash, received: received, hasBegun: before == nil, done: make(wait.Signal)}
		s.latest[hash] = own
	}
	own.callers++
	return own, before
}

// begin closes own to more callers, and returns how many it has.
func (s *sharedReads) begin(own *sharedRead, cancel context.CancelFunc) (callers int) {
	s.mu.Lock()
	defer s.mu.Unlock()

	own.hasBegun = true
	own.cancel = cancel
	return own.callers
}

// leave notes that a caller has given up. The read is cancelled when the last one has.
func (s *sharedReads) leave(own *sharedRead) {
	s.mu.Lock()
	defer s.mu.Unlock()

	own.callers--
	if own.callers == 0 && own.hasBegun {
		own.cancel()
	}
}

// finish wakes the callers of own.
func (s *sharedReads) finish(own *sharedRead) {
	s.mu.Lock()
	defer s.mu.Unlock()

	if s.latest[own.hash] == own {
		delete(s.latest, own.hash)
	}
	close(own.done)
}
