package outbox

import (
	"context"
	"slices"
	"time"

	"dems/cluster"
	"dems/internal/mail"
)

// finishedPerWrite is half the largest window, so that the other half is delivered during the write.
const finishedPerWrite = 6

type laneCounts = [cluster.OutboxLanes]int

// delivery is one attempt to send a guest her next message.
type delivery struct {
	record  cluster.OutboxRecord // the one that was due
	isOffer bool
	cancel  context.CancelFunc

	// Its goroutine sets these fields.
	draft     *draft     // nil if the delivery has ended before its turn
	shown     []sighting // what the guest may know as a result
	result    mail.Result
	moves     []guestMove // empty if the records stay as they are
	reports   []cluster.OfferReport
	suspicion uint8 // see entry
}

func (d *delivery) isDelivered() bool { return d.result.Outcome == mail.Delivered }

// deliveries tracks the deliveries until the outbox has their results. It belongs to the goroutine of Run.
type deliveries struct {
	outbox   *Outbox
	index    *index
	all      []*delivery
	finished []*delivery
	running  int
	ended    chan *delivery
}

func newDeliveries(o *Outbox) *deliveries {
	return &deliveries{outbox: o, index: newIndex(), ended: make(chan *delivery)}
}

// start begins a delivery for each record that is due, as far as windows has room. They outlast ctx.
func (ds *deliveries) start(ctx context.Context, records []cluster.OutboxRecord, windows laneCounts) {
	for _, d := range ds.all {
		windows[d.record.Lane]--
	}

	for _, r := range records {
		if windows[r.Lane] <= 0 || !isDue(r.OutboxKey) {
			continue
		}
		e, isReady := ds.index.lookup(&r)
		isOffer := isReady && e.content.notice.kind == offer

		// A guest gets one message at a time, so that they arrive in order. An offer is independent of the others.
		isInTheWay := func(d *delivery) bool {
			return d.record.Customer == r.Customer && d.isOffer == isOffer
		}
		if !isReady || slices.ContainsFunc(ds.all, isInTheWay) {
			continue
		}

		ctx, cancel := context.WithCancel(context.WithoutCancel(ctx))
		d := &delivery{record: r, isOffer: isOffer, cancel: cancel}
		windows[r.Lane]--
		ds.all = append(ds.all, d)
		ds.running++
		go func() {
			ds.outbox.deliver(ctx, ds.index, d)
			ds.ended <- d
		}()
	}
}

// await collects finished deliveries for pause. If isEager is set, it returns as soon as they are worth a write.
func (ds *deliveries) await(ctx context.Context, pause time.Duration, isEager bool) {
	timer := time.NewTimer(pause)
	defer timer.Stop()
	for {
		select {
		case d := <-ds.ended:
			ds.finish(d)
			if isEager && len(d.moves) > 0 && (ds.running == 0 || len(ds.finished) >= finishedPerWrite) {
				return
			}
		case <-timer.C:
			return
		case <-ctx.Done():
			return
		}
	}
}

func (ds *deliveries) finish(d *delivery) {
	d.cancel()
	ds.running--
	if d.draft != nil && !d.isDelivered() {
		ds.index.release(d.draft)
	}

	if len(d.moves) > 0 || len(d.reports) > 0 {
		ds.finished = append(ds.finished, d)
	} else {
		ds.all = slices.DeleteFunc(ds.all, func(other *delivery) bool { return other == d })
	}
}

// cancel interrupts the running deliveries, and waits for them.
func (ds *deliveries) cancel() {
	for _, d := range ds.all {
		d.cancel()
	}
	for ds.running > 0 {
		ds.finish(<-ds.ended)
	}
}

// firstFinished returns the finished deliveries whose moves begin within room bytes.
func (ds *deliveries) firstFinished(room int) []*delivery {
	for i, d := range ds.finished {
		if room <= 0 {
			return ds.finished[:i]
		}
		room -= sizeOf(d.moves)
	}
	return ds.finished
}

// forget drops the deliveries that firstFinished has returned, once the outbox has their results.
func (ds *deliveries) forget(recorded []*delivery) {
	for _, d := range recorded {
		if d.isDelivered() {
			ds.index.release(d.draft)
		}
	}
	ds.all = slices.DeleteFunc(ds.all, func(d *delivery) bool { return slices.Contains(recorded, d) })
	ds.finished = slices.Clone(ds.finished[len(recorded):])
}
