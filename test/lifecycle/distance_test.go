package lifecycle

import (
	"sync"
	"testing"
	"time"

	"dems"
	"dems/test/faultnet"
)

// timeBookings returns the longest time that one of several bookings takes.
func (s *site) timeBookings() (longest time.Duration) {
	s.t.Helper()
	for range 10 {
		time.Sleep(100 * time.Millisecond)
		s.booked++
		customer := dems.UserID{City: event.ID.City, Role: dems.Customer, Number: uint16(s.booked)}

		started := time.Now()
		reply, err := ask(s.core, dems.Command{Op: dems.BookEvent, By: customer, Customer: customer, Event: event})
		if err != nil || reply.Result.Outcome != dems.Booked {
			s.t.Fatalf("booking %d: %+v, %v", s.booked, reply.Result.Code, err)
		}
		longest = max(longest, time.Since(started))
	}
	return longest
}

// TestBookingTakesOneRoundTrip puts the front end beside the leader, and the followers 10 ms away from
// both, there and back. Time is virtual, so only packets take any.
func TestBookingTakesOneRoundTrip(t *testing.T) {
	const roundTrip = 10 * time.Millisecond

	run(t, 3, nil, func(s *site) {
		leader := s.Address(s.WaitLeader())
		s.Network.SetAll(faultnet.Link{Delay: roundTrip / 2})
		s.Network.SetLink("fe1:7000", leader, faultnet.Link{})
		s.Network.SetLink(leader, "fe1:7000", faultnet.Link{})
		s.timeBookings() // QUIC learns the distance

		if took := s.timeBookings(); took < roundTrip || took > roundTrip*5/4 {
			s.t.Errorf("a booking takes %v, and a round trip %v", took, roundTrip)
		}
	})
}

// TestFollowersAreAheadOfTheLeader cuts off all that the leader hears from its followers. They apply a
// booking that the leader never commits. Another front end reads it at once, and again when the leader
// is dead. The booking is answered, and no node is taken for wrong.
func TestFollowersAreAheadOfTheLeader(t *testing.T) {
	run(t, 3, nil, func(s *site) {
		other := s.Core("fe2")
		s.book(other)
		expectTwo := func(when string) {
			reply, err := ask(other, dems.Command{Op: dems.GetEvent, By: manager, Event: event})
			if err != nil || reply.Result.Event.Booked != 2 {
				s.t.Errorf("%s: %+v, %v", when, reply.Result.Event, err)
			}
		}

		time.Sleep(time.Second) // all is committed, and everybody knows it
		leader := s.WaitLeader()
		before := s.Status(leader).Applied
		for _, id := range s.IDs() {
			s.Network.SetLink(s.Address(id), s.Address(leader), faultnet.Link{Cut: true})
		}

		var booking sync.WaitGroup
		booking.Go(func() { s.book(s.core) })
		time.Sleep(5 * time.Millisecond) // too short for an election
		for _, id := range s.IDs() {
			if applied := s.Status(id).Applied; (applied > before) == (id == leader) {
				s.t.Errorf("%s leads, and %s has gone from entry %d to %d", leader, id, before, applied)
			}
		}
		expectTwo("beside the leader")

		s.KillNode(leader)
		expectTwo("without the leader")
		booking.Wait()

		s.Network.Heal()
		s.StartNode(leader)
		s.awaitHealth()
		s.book(other)
		s.WaitEqual()
		for _, view := range s.core.Status(s.t.Context()).Nodes {
			if view.Incarnation != 1 || view.Strikes != 0 {
				s.t.Errorf("%+v", view)
			}
		}
	})
}
