package writes

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"dems"
	"dems/frontend/internal/members"
	"dems/quorum"
)

// minFailedWait is how long a client must have waited for its cancelled request to count as a failed write.
const minFailedWait = time.Second

// writeOutcomes records whether recent writes have succeeded, for the readiness checks. It wraps quorum.Writes for
// concurrent use.
type writeOutcomes struct {
	inDoubt     atomic.Bool  // caches writes.InDoubt(); while it is false, a success needs no lock
	succeededAt atomic.Int64 // time of the last success, in Unix milliseconds

	mu     sync.Mutex
	writes quorum.Writes
}

func (o *writeOutcomes) update(change func(*quorum.Writes)) quorum.Writes {
	o.mu.Lock()
	defer o.mu.Unlock()

	change(&o.writes)
	o.inDoubt.Store(o.writes.InDoubt())
	return o.writes
}

// writeStart is the situation in which a write began.
type writeStart struct {
	time         time.Time
	acknowledged uint64 // the highest log index that the front end had acknowledged
}

func (p *Proposer) beginWrite() writeStart {
	return writeStart{time: time.Now(), acknowledged: p.acknowledged.Load()}
}

// noteWrite notes err, the outcome of a write, for the front end's readiness.
func (p *Proposer) noteWrite(ctx context.Context, err error, began writeStart) {
	switch {
	case err == nil:
		p.outcomes.succeededAt.Store(time.Now().UnixMilli())
		if p.outcomes.inDoubt.Load() {
			p.outcomes.update(func(w *quorum.Writes) { w.Succeeded(time.Now()) })
		}
	case p.acknowledged.Load() != began.acknowledged:
		// Other writes have succeeded meanwhile: the front end is only busy.
	case dems.CodeOf(err) == dems.NoMajority, errors.Is(ctx.Err(), context.DeadlineExceeded),
		time.Since(began.time) >= minFailedWait:
		p.outcomes.update(func(w *quorum.Writes) { w.Failed(time.Now()) })
	default:
		// The client has left early, which says nothing about the cluster.
	}
}

// Do sends command through the log, and returns the majority's result. The outcome counts for the front end's
// readiness.
func (p *Proposer) Do(ctx context.Context, command dems.Command) (members.Reply, error) {
	return p.write(ctx, command, false)
}

// Probe is a test write. It sends command, a read, through the log like Order, but the outcome counts for the front
// end's readiness, like that of a write.
func (p *Proposer) Probe(ctx context.Context, command dems.Command) error {
	_, err := p.write(ctx, command, true)
	return err
}

func (p *Proposer) write(ctx context.Context, command dems.Command, isProbe bool) (members.Reply, error) {
	began := p.beginWrite()
	reply, err := p.submit(ctx, command, isProbe)
	p.noteWrite(ctx, err, began)
	return reply, err
}

// NotePolls records canWrite, which says whether the polls have found a majority and a leader. It returns the updated
// Outcomes.
func (p *Proposer) NotePolls(canWrite bool) quorum.Writes {
	return p.outcomes.update(func(w *quorum.Writes) { w.Polled(canWrite) })
}

// LastSuccess returns when a majority last confirmed a write, whether the booking rules accepted it or not.
func (p *Proposer) LastSuccess() time.Time { return time.UnixMilli(p.outcomes.succeededAt.Load()) }

// Outcomes returns what is known about the success of recent writes.
func (p *Proposer) Outcomes() quorum.Writes {
	return p.outcomes.update(func(*quorum.Writes) {})
}
