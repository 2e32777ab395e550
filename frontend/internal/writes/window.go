package writes

import (
	"context"
	"sync/atomic"
	"time"

	"dems/internal/wait"
)

// window tracks the batches of a session that are in flight. They have consecutive numbers, and leave the window in
// that order. So if one batch is stuck, the session can begin only a few more. The nodes remember the last
// cluster.MaxStoredBatches numbers, and therefore recognise any batch in the window if it is proposed again.
//
// Only session.run uses a window, but any goroutine may call decided and lastTook.
type window struct {
	flights []flight     // the oldest first
	began   time.Time    // when the newest was added
	took    atomic.Int64 // see lastTook
}

// A flight stands for one batch in flight. It is closed when that batch and all earlier ones have been answered. A nil
// flight means that there is no batch to wait for.
type flight chan struct{}

// await waits until the flight has ended. Every flight ends when the front end stops.
func (f flight) await() {
	if f != nil {
		<-f
	}
}

// add adds the flight of the next batch. It returns that flight, and the flight of the previous batch or nil.
func (w *window) add() (own, earlier flight) {
	earlier = w.newest()
	own = make(flight)
	w.flights = append(w.flights, own)
	w.began = time.Now()
	return own, earlier
}

func (w *window) newest() flight {
	if len(w.flights) == 0 {
		return nil
	}
	return w.flights[len(w.flights)-1]
}

// awaitRoom waits until fewer than depth batches are in flight, and the next one is due.
//
// Batches start at even intervals: the duration of one batch, divided by depth. Otherwise the first few requests would
// get a batch each and fill the window, and all later ones would wait for a whole round trip. A batch is due
// immediately if no other is in flight.
func (w *window) awaitRoom(ctx context.Context, depth int) {
	for len(w.flights) > 0 {
		isFull := len(w.flights) >= depth
		if !isFull && !wait.IsClosed(w.flights[0]) {
			break
		}
		w.flights[0].await()
		w.flights = w.flights[1:]
	}

	if newest := w.newest(); newest != nil {
		due := w.began.Add(w.lastTook() / time.Duration(depth))
		wait.Signal(newest).Wait(ctx, time.Until(due))
	}
}

// decided notes how long a batch took from its first proposal to its majority.
func (w *window) decided(took time.Duration) { w.took.Store(int64(took)) }

// lastTook returns how long the most recently decided batch took, or 0 before the first.
func (w *window) lastTook() time.Duration { return time.Duration(w.took.Load()) }
