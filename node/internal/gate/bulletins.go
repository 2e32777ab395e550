package gate

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync"
	"time"

	"dems/cluster"
	"dems/transport"
)

// board keeps the latest bulletin of each front end in memory. A bulletin is a front end's report on its own problems.
// Front ends have no connections to each other, so they exchange bulletins through the nodes. The zero value is ready
// to use.
type board struct {
	permanent permanentRecord

	mu     sync.Mutex
	posted []posted // the oldest first
}

type posted struct {
	cluster.Bulletin
	at      time.Time
	senders senders
}

// Post implements cluster.Replica. It stores own, the caller's bulletin, and returns those of the other front ends. The
// name comes from the caller's certificate, so no front end can post for another.
func (g *Gate) Post(ctx context.Context, own cluster.Bulletin) ([]cluster.Bulletin, error) {
	role, name, _ := transport.Caller(ctx)
	if role != transport.RoleFrontEnd {
		return nil, cluster.NewReplicaError(cluster.BadRequest, errors.New("only front ends have bulletins"))
	}
	own.FrontEnd = name
	return g.board.post(own, transport.CallerAddress(ctx)), nil
}

// RememberFrontEnds loads the list of permanent front ends from the data directory dir, and has the gate keep it up to
// date there. A permanent front end is one whose absence is a problem; see permanentFile. Call it before Open.
func (g *Gate) RememberFrontEnds(dir string, logger *slog.Logger) {
	b := &g.board
	b.permanent.deletion = g.Deletion
	for id, at := range b.permanent.load(dir, logger) {
		if len(b.posted) < cluster.MaxBulletins {
			b.posted = append(b.posted, posted{Bulletin: cluster.Bulletin{FrontEnd: id, IsPermanent: true}, at: at})
		}
	}
	slices.SortFunc(b.posted, func(a, b posted) int { return a.at.Compare(b.at) })
}

// post keeps own, which has come from the network address from, and returns the bulletins of the other front ends.
func (b *board) post(own cluster.Bulletin, from string) (others []cluster.Bulletin) {
	all, isBack := b.replace(own, from)

	heard := lastHeard{}
	for _, p := range all {
		if p.IsPermanent {
			heard[p.FrontEnd] = p.at
		}
		if p.FrontEnd != own.FrontEnd {
			// A time that was loaded from the file has no monotonic reading, and the wall clock may have been set back
			// since.
			p.Age = max(time.Since(p.at), 0)
			others = append(others, p.Bulletin)
		}
	}
	b.permanent.update(heard, isBack && own.IsPermanent)
	return others
}

// replace puts own in place of its front end's previous bulletin, and returns a copy of all bulletins. isBack reports
// whether that previous bulletin was older than silenceThreshold.
func (b *board) replace(own cluster.Bulletin, from string) (all []posted, isBack bool) {
	b.mu.Lock()
	defer b.mu.Unlock()

	var previous posted
	if at := slices.IndexFunc(b.posted, func(p posted) bool { return p.FrontEnd == own.FrontEnd }); at >= 0 {
		previous = b.posted[at]
		isBack = time.Since(previous.at) > silenceThreshold
		b.posted = slices.Delete(b.posted, at, at+1)
	}
	if len(b.posted) == cluster.MaxBulletins {
		// The board is full. Evict the oldest front end that is not permanent, if there is one. Short-lived front ends
		// in containers must not push out a permanent one that is down.
		oldest := max(0, slices.IndexFunc(b.posted, func(p posted) bool { return !p.IsPermanent }))
		b.posted = slices.Delete(b.posted, oldest, oldest+1)
	}

	senders := previous.senders.with(from, own.IsPermanent || previous.IsPermanent)
	b.posted = append(b.posted, posted{Bulletin: own, at: time.Now(), senders: senders})
	return slices.Clone(b.posted), isBack
}
