package lifecycle

import (
	"sync"
	"testing"
	"time"

	"dems"
	"dems/test/faultnet"
)

// timeBookings returns the longest time that one of several bookings takes.
func (s *scenario) timeBookings() (longest time.Duration) {
	s.t.Helper()
	for range 10 {
		time.Sleep(100 * time.Millisecond) // so that each booking finds the cluster idle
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

// The front end is next to the leader, and the followers are a round trip away from both. In virtual time, only the
// network takes any time. The limit allows 25% of slack, which is less than one more one-way trip.
func TestBookingTakesOneRoundTrip(t *testing.T) {
	const roundTrip = 10 * time.Millisecond

	runWithNodes(t, 3, nil, func(s *scenario) {
		leader := s.Address(s.WaitLeader())
		s.Network.SetAll(faultnet.Link{Delay: roundTrip / 2})
		s.Network.SetLink("fe1:7000", leader, faultnet.Link{})
		s.Network.SetLink(leader, "fe1:7000", faultnet.Link{})
		s.timeBookings() // a warm-up, in which QUIC measures the round-trip time

		if took := s.timeBookings(); took < roundTrip || took > roundTrip*5/4 {
			s.t.Errorf("a booking takes %v, and a round trip %v", took, roundTrip)
		}
	})
}

// With three voters, a follower can commit an entry as soon as it has stored it. Here, all packets from the followers
// to the leader are lost, so they apply a booking that the leader never commits. Another front end must see it
// immediately, and also after the leader has died. The booking succeeds, and no node gets a strike.
func TestFollowersAreAheadOfTheLeader(t *testing.T) {
	runWithNodes(t, 3, nil, func(s *scenario) {
		other := s.Core("fe2")
		s.book(other)
		expectBothBookings := func(when string) {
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
			// Both followers must have advanced, and the leader must not.
			if applied := s.Status(id).Applied; (applied > before) == (id == leader) {
				s.t.Errorf("%s leads, and %s has gone from entry %d to %d", leader, id, before, applied)
			}
		}
		expectBothBookings("beside the leader")

		s.KillNode(leader)
		expectBothBookings("without the leader")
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
