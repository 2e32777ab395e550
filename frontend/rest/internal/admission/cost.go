package admission

import (
	"context"
	"errors"

	"dems"
	"dems/frontend/internal/cost"
	"dems/frontend/rest/internal/api"
)

const (
	// BulkSeats is the size from which an order costs the nodes as much as ten usual ones.
	BulkSeats = 50
	// bulkCommands is the number of waiting commands from which a stream gives way to single writes. Those would wait
	// for its log entries, which take many times as long as their own.
	bulkCommands = 64
)

// Call asks the cluster for something, and reports whether that has turned out to be long work.
type Call func(ctx context.Context) (wasLong bool, err error)

// Do makes the call for the command of a request, or for the next commands of a stream, when their turn has come.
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
	if first.Mutates() && !isBulk && !p.isLine { // else a full stream would give way to its own first lines
		p.gate.writes.note()
	}

	var wasLong bool
	if first.Mutates() {
		defer p.gate.rounds.endWrite(p.gate.rounds.beginWrite())
		wasLong, err = call(ctx)
	} else { // only a read that is executed alone can turn out to be long, so nothing is done twice
		wasLong, err = Read(ctx, p, call)
	}
	if !wasLong && !p.HasSlot() {
		p.long.waive()
	}
	return err
}

// Read does a read briefly. If the nodes find it long, it does it again as long work.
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

// Step makes a call that needs no slot, once the caller has rested. If it was long, it counts until the next Pause.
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
