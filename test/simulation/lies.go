package simulation

import (
	"context"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"dems"
	"dems/cluster"
	"dems/transport"
)

const (
	// unknownSession is a session that no front end has opened.
	unknownSession = hostileSession + 1
	// floodSize is how many batches a flood has. It is far more than a follower times for one front end.
	floodSize = 24
)

// lie is a claim of the hostile front end that the leader has not executed some entries.
type lie struct {
	entries func(*hostile, *rand.Rand) [][]byte
	// isValid says that a correct leader accepts the entries, although it has never got them or has executed them
	// already. A follower has to reject all others.
	isValid bool
}

var lies = map[string]lie{
	"garbage": {entries: func(h *hostile, random *rand.Rand) [][]byte {
		damaged := h.nextBatch(time.Now())
		damaged[random.IntN(len(damaged))] ^= 1 << random.IntN(8)
		return [][]byte{nil, []byte("nonsense"), damaged}
	}},
	"batches of another front end": {entries: func(h *hostile, _ *rand.Rand) [][]byte {
		last := h.history.lastBatch()
		return [][]byte{batchEntry(last.Session, last.Number, last.Commands...), batchEntry(last.Session, last.Number+1, h.command(time.Now()))}
	}},
	"batches from the future": {entries: func(h *hostile, _ *rand.Rand) [][]byte {
		return [][]byte{h.nextBatch(time.Now().AddDate(0, 0, 30)), h.nextBatch(time.Now().Add(2 * time.Hour))}
	}},
	"stamped and salted batches": {entries: func(h *hostile, _ *rand.Rand) [][]byte {
		now := cluster.Time{AtLeast: time.Now(), AtMost: time.Now()}
		return [][]byte{cluster.Stamp(h.nextBatch(time.Now()), now), cluster.Salt(h.nextBatch(time.Now()), 1)}
	}},
	"entries that are not its own": {entries: func(h *hostile, _ *rand.Rand) (entries [][]byte) {
		now := time.Now().UTC().Truncate(time.Millisecond)
		for _, entry := range []cluster.Entry{
			{Kind: cluster.TimeEntry, Time: cluster.Time{AtLeast: now, AtMost: now}},
			{Kind: cluster.RegisterFrontEndEntry, Registration: cluster.Registration{ID: "fe1", Time: now, Session: unknownSession}},
			{Kind: cluster.RevocationEntry, Revocation: cluster.Revocation{Subject: "operator/alice", Before: now}},
		} {
			entries = append(entries, cluster.AppendEntry(nil, &entry))
		}
		return entries
	}},

	"replayed and stale batches": {isValid: true, entries: func(h *hostile, _ *rand.Rand) [][]byte {
		next := h.nextBatch(time.Now())
		return [][]byte{next, next, batchEntry(hostileSession, 1, h.command(time.Now().Add(-time.Hour)))}
	}},
	"batches of an unknown session": {isValid: true, entries: func(h *hostile, random *rand.Rand) [][]byte {
		return [][]byte{batchEntry(unknownSession, 1+random.Uint64N(100), h.command(time.Now()))}
	}},
	"a flood of batches": {isValid: true, entries: func(h *hostile, _ *rand.Rand) (entries [][]byte) {
		for range floodSize {
			entries = append(entries, h.nextBatch(time.Now()))
		}
		return entries
	}},
}

// lieNames returns the sorted names of all lies.
func lieNames() []string { return slices.Sorted(maps.Keys(lies)) }

func batchEntry(session, number uint64, commands ...dems.Command) []byte {
	batch := cluster.Batch{Session: session, Number: number, Commands: commands}
	return cluster.AppendEntry(nil, &cluster.Entry{Kind: cluster.BatchEntry, Batch: batch})
}

// nextBatch returns the next batch of the hostile front end's own session, with a booking that has the time stamped.
func (h *hostile) nextBatch(stamped time.Time) []byte {
	h.batches++
	return batchEntry(hostileSession, h.batches, h.command(stamped))
}

// tell tells the lie name to all running nodes at once. It also claims to have a complaint itself, and demands another
// leader without a token. It reports false if the cluster is in no state for that.
func (h *hostile) tell(ctx context.Context, name string, random *rand.Rand) bool {
	ctx, cancel := context.WithTimeout(ctx, attackTimeout)
	defer cancel()
	known := h.statusOf(ctx, pick(random, h.IDs()))
	if known.Leader == "" || len(h.lying) > 0 { // a liar refuses nothing
		return false
	}
	h.findNodes()
	if h.batches == 0 && h.register(ctx, &known, "evil") != nil {
		return false
	}

	against := cluster.Suspicion{Leader: known.Leader, Term: known.Term}
	entries := lies[name].entries(h, random)
	var executed, rejected atomic.Int64
	var telling sync.WaitGroup
	for _, id := range h.running() {
		judge := h.frontEnd.Peer(id)
		defer judge.Close()
		telling.Go(func() { h.denounce(ctx, id, judge, against) })

		for _, entry := range entries {
			telling.Go(func() {
				switch err := judge.TimeWrite(ctx, entry); {
				case err == nil:
					executed.Add(1)
				case cluster.KindOf(err) == cluster.BadRequest:
					rejected.Add(1)
				}
			})
		}
	}
	telling.Wait()

	switch isValid := lies[name].isValid; {
	case !isValid && executed.Load() > 0:
		h.history.fail("a front end has had %s executed through a follower", name)
	case !isValid && rejected.Load() > 0:
		h.logger.Info("the nodes refuse to time "+name, "calls", rejected.Load())
	case isValid && executed.Load() > 0:
		h.logger.Info("the nodes time "+name, "calls", executed.Load())
	}
	return true
}

// denounce asks judge, the node id, to complain about the leader in against.
func (h *hostile) denounce(ctx context.Context, id cluster.NodeID, judge *transport.Replica, against cluster.Suspicion) {
	_, _ = judge.Consult(ctx, cluster.Complaint{Against: against, Charge: cluster.FailsWrite}) // any front end may ask
	if judge.Depose(ctx, cluster.Demand{Against: against}) == nil {
		h.history.fail("a front end demands another leader without a token, and %s allows it", id)
	}
}
