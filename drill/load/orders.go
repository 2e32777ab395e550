package load

import (
	"fmt"
	"slices"

	"dems"
)

// seatsOfItem is how many seats an order has in each of its two items.
const seatsOfItem = 2

// pair is two events in one city, and the order that each customer places for them. All customers order, then all
// cancel, and so on. first.turns counts these operations.
type pair struct {
	first   *event
	orderID string
	items   []dems.Item
}

// inPairs reorders the events that next returns, so that each consecutive pair is in one city. The monthly limit then
// does not apply to orders from customers of that city.
func inPairs(next func() (dems.EventKey, bool)) func() (dems.EventKey, bool) {
	single := make(map[dems.City]dems.EventKey)
	var ready []dems.EventKey

	return func() (dems.EventKey, bool) {
		for len(ready) == 0 {
			key, free := next()
			if !free {
				return key, false
			}

			if other, has := single[key.ID.City]; has {
				ready = []dems.EventKey{other, key}
				delete(single, key.ID.City)
			} else {
				single[key.ID.City] = key
			}
		}

		key := ready[0]
		ready = ready[1:]
		return key, true
	}
}

// pairUp returns the pairs of an even number of events. run makes the order IDs unique to this load.
func pairUp(events []*event, run string) (pairs []pair) {
	for two := range slices.Chunk(events, 2) {
		pairs = append(pairs, pair{
			first: two[0], orderID: fmt.Sprintf("bench-%s-%d", run, len(pairs)),
			items: []dems.Item{{Event: two[0].key, Seats: seatsOfItem}, {Event: two[1].key, Seats: seatsOfItem}},
		})
	}
	return pairs
}

// order returns the next operation on a pair. No more customers take part than it has seats for.
func (s *stage) order(p *pair) dems.Command {
	turn, available := p.first.turns.Add(1)-1, min(s.customers, dems.MaxCapacity/seatsOfItem)

	command := s.command(dems.PutOrder, p.first, turn%available)
	command.Event = dems.EventKey{}
	command.OrderID = p.orderID
	command.Items = &p.items
	if turn/available%2 == 1 {
		command.Op, command.Items = dems.CancelOrder, nil
	}
	return command
}

// orderBody returns the body of a putOrder.
func orderBody(c *dems.Command) string {
	members := c.AppendMembers(make([]byte, 0, 256), c.Op.Locations().Body)
	members[0] = '{' // in place of a comma
	return string(append(members, '}'))
}
