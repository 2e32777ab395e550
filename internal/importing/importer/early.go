package importer

import (
	"hash/maphash"

	"dems"
	"dems/internal/importing/sheet"
)

// earlyRows are the bookings without an order that stand below an order of the same guest, as in the export of a ticket
// that was replaced. The rules allow an order beside such a booking, but not the reverse, so they are sent before it.
type earlyRows struct {
	seed   maphash.Seed
	orders map[uint64]int // the first row of a guest's orders, by the guest's hash to save memory

	before map[int]*sheet.Row // by the index of that row
	moved  map[int]bool       // by their own indexes
}

func newEarlyRows() earlyRows {
	return earlyRows{maphash.MakeSeed(), make(map[uint64]int), make(map[int]*sheet.Row), make(map[int]bool)}
}

// see takes the next row of the file.
func (e *earlyRows) see(row *sheet.Row) {
	command := &row.Command
	if command.Op == dems.AddEvent || !command.Event.ID.Valid() || len(e.orders) == 0 && command.OrderID == "" {
		return
	}

	key := maphash.Comparable(e.seed, guest{command.Event, command.Customer})
	switch first, hasOrder := e.orders[key]; {
	case command.Op != dems.BookEvent: // a booking must not pass a line that cancels
		delete(e.orders, key)
	case command.OrderID != "" && !hasOrder:
		e.orders[key] = row.Index
	case command.OrderID == "" && hasOrder && e.before[first] == nil:
		e.before[first], e.moved[row.Index] = new(*row), true
	}
}
