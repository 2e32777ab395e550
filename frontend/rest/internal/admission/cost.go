package admission

import (
	"context"
	"errors"

	"dems"
	"dems/frontend/internal/cost"
	"dems/frontend/rest/internal/api"
)

// Long work is work that is expensive for the nodes or the front end. Some of it needs a slot, of which there are only
// a few (see Large). While others are writing, a caller also has to pause after long work, which is called a rest (see
// pacer).

const (
	// BulkSeats is the number of seats at which an order counts as a bulk write. Such an order costs the nodes as much
	// as ten typical ones.
	BulkSeats = 50
	// bulkCommands is the number of waiting commands at which a batch stream counts as a bulk write. Bulk writes are
	// throttled while small writes are arriving, because their log entries take much longer to apply, and the small
	// writes would have to wait for them.
	bulkCommands = 64
)

// Call sends a request to the cluster, and reports whether it turned out to be long work.
type Call func(ctx context.Context) (wasLong bool, err error)

// Do runs call, which executes commands: either the one command of a request, or the next commands of a batch stream.
// If the commands may be expensive, Do first waits for a slot or for the caller's rest to end. For a read, it may run
// call twice (see Read).
func (p *Pass) Do(ctx context.Context, commands []dems.Command, call Call) (err error) {
	isBulk, canBeLong := len(commands) >= bulkCommands, false
	for i := range commands {
		isBulk = isBulk || cost.Seats(&commands[i]) >= BulkSeats
		canBeLong = canBeLong || api.CanBeLongChange(&commands[i])
	}

	first := commands[0].Op
	switch {
	case first.Describe().Large:
		err = p.TakeSlot(ctx)
	case isBulk:
		err = p.bulk.begin(ctx)
	}
	if err == nil && canBeLong {
		err = p.long.begin(ctx)
	}
	if err != nil {
		return err
	}
	if first.Mutates() && !isBulk && !p.isLine {
		// Lines of a stream don't count as small writes. A stream can start with only a few lines, and would otherwise
		// be throttled because of its own first writes.
		p.gate.writes.note()
	}

	var wasLong bool
	if first.Mutates() {
		// While a write is in progress, polls are admitted in limited rounds; see rounds.
		defer p.gate.rounds.endWrite(p.gate.rounds.beginWrite())
		wasLong, err = call(ctx)
	} else {
		// Retrying call is safe. The cluster returns cost.ErrLong only for a read that it executes on its own, so the
		// first attempt can't have executed any of the other commands.
		wasLong, err = Read(ctx, p, call)
	}
	if !wasLong && !p.HasSlot() {
		p.long.waive() // the work was cheap after all, so the caller isn't charged
	}
	return err
}

// Read calls read with a small budget (cost.Briefly). If the nodes decline because the read would exceed it, Read takes
// a slot, waits for the caller's rest to end, and calls read again without the budget.
func Read[T any](ctx context.Context, p *Pass, read func(context.Context) (T, error)) (T, error) {
	value, err := read(cost.Briefly(ctx))
	if !errors.Is(err, cost.ErrLong) {
		return value, err
	}

	if err := p.beginLong(ctx); err != nil {
		return value, err
	}
	return read(ctx)
}

// Step waits for the caller's rest to end, and then runs call, without taking a slot. If call reports long work, the
// caller is charged for the time until the next Pause or Step.
func (p *Pass) Step(ctx context.Context, call Call) error {
	p.long.end()
	if err := p.long.begin(ctx); err != nil {
		return err
	}

	wasLong, err := call(ctx)
	if !wasLong {
		p.long.waive()
	}
	return err
}
