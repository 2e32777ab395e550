package importer

import (
	"hash/maphash"

	"dems"
	"dems/internal/importing/sheet"
)

// earlyRows are the rows that must be sent ahead of their turn: bookings without an order that the file lists after an
// order of the same guest, as an export does when a ticket was replaced. The cluster accepts an order from a guest who
// has such a booking, but not the reverse, so the booking is sent before the order.
type earlyRows struct {
	seed   maphash.Seed
	orders map[uint64]int // the index of each guest's first order row, by the guest's hash to save memory

	before map[int]*sheet.Row // the early rows, by the index of the order row that they must precede
	moved  map[int]bool       // the indexes of the early rows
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
	case command.Op != dems.BookEvent: // it may be a cancellation, which a booking must not overtake
		delete(e.orders, key)
	case command.OrderID != "" && !hasOrder:
		e.orders[key] = row.Index
	case command.OrderID == "" && hasOrder && e.before[first] == nil:
		e.before[first], e.moved[row.Index] = new(*row), true
	}
}
