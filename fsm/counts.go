package fsm

import "dems"

// Counts returns the numbers of events and of bookings in all cities. It visits every event.
func (s *state) Counts() (events, bookings int) {
	for i := range s.states {
		for _, eventType := range dems.EventTypes {
			s.states[i].events[eventType].Scan(func(_ uint64, e *event) bool {
				events++
				bookings += e.bookings.Len()
				return true
			})
		}
	}
	return events, bookings
}
