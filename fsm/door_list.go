package fsm

import (
	"dems"
	"dems/cluster"
	"dems/internal/feature"
)

// doorList returns the valid tickets of the event with key, which a door scanner downloads so that it can work offline.
// The list has hashes of the ticket codes, and not the codes themselves. They are computed on each call, to save
// storing one for every ticket.
func (s *state) doorList(key dems.EventKey, p *pace) cluster.DoorList {
	e, code, version := s.findForDoorList(key)
	list := cluster.DoorList{Code: code, Version: version}
	if code != dems.OK {
		return list
	}

	list.Tickets = make([]dems.DoorTicket, 0, e.booked())
	view := make([]dems.Ticket, 1)
	for number, booking := range e.bookings.All() {
		p.count()
		view[0] = e.ticketView(number)
		s.codes.fillIn(view)
		list.Tickets = append(list.Tickets, dems.DoorTicket{
			Number: number, Hash: view[0].Code.Hash(), Place: e.placeName(number), Category: e.quota(booking.category).name,
			TicketType: view[0].TicketType, CheckedIn: view[0].CheckedIn, Outside: view[0].Outside,
		})
	}
	return list
}

// findForDoorList returns the event with key, or the reason why it has no door list. In both cases, it also returns the
// version of the response.
func (s *state) findForDoorList(key dems.EventKey) (_ *event, _ dems.Code, version uint64) {
	version = s.catalogue.version // the raise to level 9 changes the catalogue, because it adds the setting
	switch {
	case !feature.Has(s.Level(), feature.OfflineDoors):
		return nil, dems.UpgradeRequired, version
	case !s.catalogue.settings.AllowsOfflineDoors():
		return nil, dems.OfflineDoorsDisabled, version
	case !s.cities.Has(key.ID.City):
		return nil, dems.EventNotFound, version
	}

	city, e := s.find(key)
	if e == nil {
		return nil, dems.EventNotFound, max(version, city.membership(typeOf(key)))
	}

	version = max(version, e.version, s.codes.version)
	if e.booked() > dems.MaxDoorTickets {
		return nil, dems.DoorListTooLarge, version
	}
	return e, dems.OK, version
}

// stepsOfDoorList returns the number of tickets in the door list of the event with key.
func (s *state) stepsOfDoorList(key dems.EventKey) int {
	if e, _, _ := s.findForDoorList(key); e != nil {
		return int(e.booked())
	}
	return 0
}
