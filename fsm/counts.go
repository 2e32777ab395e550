package fsm

// Counts returns the numbers of events and of bookings in all cities. It visits every event.
func (s *state) Counts() (events, bookings int) {
	for _, e := range s.events.All() {
		events++
		bookings += e.bookings.Len()
	}
	return events, bookings
}

// Claims returns the numbers of holds and of waiting-list entries in all cities. It visits every event.
func (s *state) Claims() (holds, waits int) {
	for _, e := range s.events.All() {
		holds += e.holds.Len()
		waits += e.waits.Len()
	}
	return holds, waits
}
