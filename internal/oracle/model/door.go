package model

import (
	"cmp"
	"slices"

	"dems"
	"dems/internal/feature"
)

// DoorList returns the tickets that a door gets for the event with key, or the reason why it gets none. The model knows no
// ticket codes, so the tickets have no hashes.
func (s State) DoorList(key dems.EventKey) ([]dems.DoorTicket, dems.Code) {
	e := s.find(key)
	switch {
	case !s.has(feature.OfflineDoors):
		return nil, dems.UpgradeRequired
	case !s.settings.offlineDoors:
		return nil, dems.OfflineDoorsDisabled
	case e == nil:
		return nil, dems.EventNotFound
	}

	var list []dems.DoorTicket
	for _, t := range e.bookings {
		shown := t.answer(key, dems.NoOutcome).Tickets[0]
		list = append(list, dems.DoorTicket{
			Number: shown.Number, Place: shown.Place, Category: shown.Category, TicketType: shown.TicketType,
			CheckedIn: shown.CheckedIn, Outside: shown.Outside,
		})
	}
	slices.SortFunc(list, func(a, b dems.DoorTicket) int { return cmp.Compare(a.Number, b.Number) })
	return list, dems.OK
}
