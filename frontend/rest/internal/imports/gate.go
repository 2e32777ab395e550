package imports

import (
	"context"
	"sync"
	"time"

	"dems"
)

// gate bounds the uploads in memory, and the fewer that are worked on.
type gate struct {
	running chan struct{} // holds one for each upload that has its turn

	mu      sync.Mutex
	uploads int
	of      map[dems.UserID]*share
}

// share is what one manager has of a gate.
type share struct {
	uploads int
	running chan struct{} // holds one while an upload of the manager has its turn, or waits for it
}

func newGate() *gate {
	return &gate{running: make(chan struct{}, maxRunning), of: make(map[dems.UserID]*share)}
}

// Place is the right of a manager to have one file in memory.
type Place struct {
	gate  *gate
	user  dems.UserID
	share *share
}

func (g *gate) enter(user dems.UserID) (*Place, error) {
	g.mu.Lock()
	defer g.mu.Unlock()

	own := g.of[user]
	if own == nil {
		own = &share{running: make(chan struct{}, 1)}
	}
	if g.uploads == MaxUploads || own.uploads == MaxUploadsOfOne {
		return nil, dems.Errorf(dems.RateLimited,
			"A front end takes %d files at once, %d of one manager; send this one again later, or use demsctl import.",
			MaxUploads, MaxUploadsOfOne)
	}

	g.uploads++
	own.uploads++
	g.of[user] = own
	return &Place{gate: g, user: user, share: own}, nil
}

func (g *gate) leave(user dems.UserID) {
	g.mu.Lock()
	defer g.mu.Unlock()

	g.uploads--
	g.of[user].uploads--
	if g.of[user].uploads == 0 {
		delete(g.of, user)
	}
}

// Leave gives the place back.
func (p *Place) Leave() { p.gate.leave(p.user) }

// takeTurn waits until the file may be worked on. A manager's files take turns, so a repeated import sees all that
// the first attempt has done.
func (p *Place) takeTurn(ctx context.Context) (done func(), err error) {
	timer := time.NewTimer(turnTimeout)
	defer timer.Stop()

	take := func(turns chan struct{}) bool {
		select {
		case turns <- struct{}{}:
			return true
		case <-timer.C:
		case <-ctx.Done():
		}
		return false
	}
	busy := dems.Errorf(dems.RateLimited,
		"A front end works on %d files at once, one of each manager; send this one again later, or use demsctl import.",
		maxRunning)

	if !take(p.share.running) {
		return nil, busy
	}
	if !take(p.gate.running) {
		<-p.share.running
		return nil, busy
	}

	return func() {
		<-p.gate.running
		<-p.share.running
	}, nil
}
