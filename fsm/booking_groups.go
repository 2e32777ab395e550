package fsm

import (
	"iter"
	"slices"

	"dems/fsm/internal/packed"
)

// groups returns the bookings of an event, in the order of their oldest tickets.
func (s *state) groups(e *event) []seatGroup {
	chains := s.chainTickets(e)
	groups := make([]seatGroup, 0, len(chains.groups))
	numbers := make([]uint64, 0, e.booked()) // one array for the tickets of all groups

	for g := range chains.all() {
		at := len(numbers)
		numbers = append(numbers, g.tickets...)
		g.tickets = slices.Clip(numbers[at:])
		groups = append(groups, g)
	}
	return groups
}

// ticketChains links the tickets of each group of an event. It is much smaller than a list of the groups, and its arrays
// have no pointers. For a large event, allocating that list starts a garbage collection that delays bookings.
type ticketChains struct {
	event   *event
	numbers []uint64 // of all tickets, oldest first
	next    []uint32 // for each of numbers, the position of the next ticket of its group
	groups  []ticketChain
}

// ticketChain has the positions of the oldest and the newest ticket of a group.
type ticketChain struct {
	seat
	first, last uint32
}

// chainTickets sorts the tickets of e into groups: those with the same owner and category. It does not use the
// customers' lists of tickets, so it also works on a Picture, which must not read those.
func (s *state) chainTickets(e *event) *ticketChains {
	c := &ticketChains{event: e, numbers: make([]uint64, 0, e.booked()), next: make([]uint32, 0, e.booked())}
	var byOwner packed.Index

	for number, booking := range e.bookings.All() {
		at := uint32(len(c.numbers))
		c.numbers = append(c.numbers, number)
		c.next = append(c.next, 0)

		name := uint64(booking.owner.Value())<<8 | uint64(booking.category)
		hashed := packed.Hash(s.events.seed, name, "")
		if chain := c.find(&byOwner, hashed, booking); chain != nil {
			c.next[chain.last] = at
			chain.last = at
			continue
		}

		byOwner.Add(hashed, uint32(len(c.groups)))
		c.groups = append(c.groups, ticketChain{seat: booking, first: at, last: at})
	}
	return c
}

func (c *ticketChains) find(byOwner *packed.Index, hashed uint64, of seat) *ticketChain {
	for at := range byOwner.Candidates(hashed) {
		if c.groups[at].seat == of {
			return &c.groups[at]
		}
	}
	return nil
}

// all yields the groups in the order of their oldest tickets. The tickets of each overwrite those of the previous one.
func (c *ticketChains) all() iter.Seq[seatGroup] {
	return func(yield func(seatGroup) bool) {
		var tickets []uint64
		for _, chain := range c.groups {
			tickets = append(tickets[:0], c.numbers[chain.first])
			for at := chain.first; at != chain.last; at = c.next[at] {
				tickets = append(tickets, c.numbers[c.next[at]])
			}
			if !yield(seatGroup{event: c.event, seat: chain.seat, tickets: tickets}) {
				return
			}
		}
	}
}
