package traffic

import (
	"math/rand/v2"
	"slices"

	"dems"
)

const (
	contendedCustomers = 9                        // of a group
	momentsOfGroup     = 4                        // each is an event of each type and city of the group
	maxSeats           = 4                        // of a contended event
	managers           = 50                       // how many managers of each city send requests
	customersOfTeam    = 133 * contendedCustomers // customer numbers per team; they are reused in a later month
)

// contendedGroups returns a function that creates the next group for the team with the given number. share lists the
// pairs of event type and city that only this team uses.
func (t *Traffic) contendedGroups(share []pair, number int, seed uint64) func() (*group, bool) {
	random, before := rand.New(rand.NewPCG(seed, 0)), 0
	return func() (*group, bool) {
		moments, free := t.calendar.span(before)
		if !free {
			return nil, false
		}
		random.Shuffle(len(moments), func(i, j int) { moments[i], moments[j] = moments[j], moments[i] })
		moments = moments[:momentsOfGroup]

		pairs, hasOwn := share, !t.isPlain && (number+before)%3 != 1
		// Each team uses the custom type in a different city. There are no more teams than cities.
		if hasOwn && t.hasOwnType {
			pairs = append(slices.Clip(share), pair{dems.OwnType, t.calendar.cities[number].City})
		}

		var events []dems.EventKey
		for _, moment := range moments {
			for _, pair := range pairs {
				events = append(events, pair.event(moment))
			}
		}
		g := t.newGroup(events, contendedCustomersOf(t.calendar.cities, number, before))
		g.operations = max(0, t.GroupOperations-len(events))
		if !t.isPlain && (number+before)%2 == 0 {
			g.office = newOffice()
		}
		if hasOwn {
			t.mixOwn(g, moments)
		}
		if hasOwn && g.office != nil {
			g.shop = newShop(g)
			g.addHalls()
		}
		before++
		return g, true
	}
}

// contendedCustomersOf returns the customers of a team's next group: they come from all cities in turn. before is how
// many groups the team has had.
func contendedCustomersOf(cities dems.Cities, team, before int) []dems.UserID {
	customers := make([]dems.UserID, contendedCustomers)
	for i := range customers {
		number := team*customersOfTeam + (before*contendedCustomers+i)%customersOfTeam
		customers[i] = dems.UserID{City: cities[i%len(cities)].City, Role: dems.Customer, Number: uint16(number)}
	}
	return customers
}

// mix is a hundred operations that clients choose from, so that every rejection happens.
var mix = slices.Concat(
	slices.Repeat([]dems.Op{dems.BookEvent}, 35), slices.Repeat([]dems.Op{dems.CancelEvent}, 20),
	slices.Repeat([]dems.Op{dems.SwapEvent}, 15), slices.Repeat([]dems.Op{dems.AddEvent}, 9),
	slices.Repeat([]dems.Op{dems.RemoveEvent}, 6), slices.Repeat([]dems.Op{dems.GetBookingSchedule}, 8),
	slices.Repeat([]dems.Op{dems.GetEvent}, 5), slices.Repeat([]dems.Op{dems.ListEventAvailability}, 2),
)

// chooseContended returns any command about the group.
func (g *group) chooseContended(random *rand.Rand) dems.Command {
	ops, event := mix, g.events[random.IntN(len(g.events))]
	if g.shop != nil {
		event = g.shop.favour(event, random)
	}
	if g.office != nil {
		ops, event = officeMix, g.office.favour(event, random)
	}

	// The first customers ask more often, so that some are at their monthly limit.
	customer := g.customers[min(random.IntN(len(g.customers)), random.IntN(len(g.customers)))]
	command := dems.Command{Op: ops[random.IntN(len(ops))], Event: event}
	switch command.Op {
	case dems.AddEvent:
		command.Capacity = 1 + random.Uint32N(maxSeats)
	case dems.RemoveEvent:
		policies := [...]dems.BookingPolicy{dems.RebookIfSafe, dems.Rebook, dems.CancelBookings, dems.Refuse}
		command.Bookings = policies[random.IntN(len(policies))]
	case dems.CancelEvent, dems.SwapEvent:
		if recent := g.recent.Load(); recent != nil && random.IntN(2) == 0 {
			customer, command.Event = recent.Customer, recent.Event
		}
		if command.Op == dems.SwapEvent {
			command.OldEvent, command.Event = command.Event, event
		} else if random.IntN(2) == 0 {
			command.Event = dems.EventKey{ID: command.Event.ID}
		}
	case dems.GetBookingSchedule:
		command.Event = dems.EventKey{}
	case dems.ListEventAvailability:
		command.Event.ID = dems.EventID{}
	}
	command.By = anyManager(event.ID.City, random)
	if command.Op.ForCustomer() {
		command.Customer = customer
		if random.IntN(4) > 0 {
			command.By = customer
		}
	}
	if g.office != nil {
		g.office.vary(&command, random)
	}
	if g.programme != nil {
		g.programme.vary(&command, g.events, random)
	}
	if g.shop != nil {
		g.shop.vary(&command, customer, random)
	}
	if random.IntN(12) == 0 { // a random user, who usually lacks permission
		command.By = g.customers[random.IntN(len(g.customers))]
		if random.IntN(2) == 0 {
			command.By = anyManager(command.By.City, random)
		}
	}
	return command
}

func anyManager(city dems.City, random *rand.Rand) dems.UserID {
	return manager(city, uint16(1+random.IntN(managers)))
}

// pair is an event type in a city. Unless a removal specifies its target, it moves bookings only within one pair.
type pair struct {
	eventType dems.EventType // OwnType stands for ownType
	city      dems.City
}

func (p pair) event(moment moment) dems.EventKey {
	id := dems.EventID{City: p.city, Slot: moment.slot, Date: moment.date}
	if p.eventType == dems.OwnType {
		return dems.KeyOf(ownType, id)
	}
	return dems.EventKey{Type: p.eventType, ID: id}
}

// shares deals types and cities out to the contended teams, so that no team sees what another one
// does. There are as many shares as cities, at most three. With three cities one share has all of
// them, and the others have one city with two types, where one event ID exists twice.
func (c *Calendar) shares(random *rand.Rand) [][]pair {
	types, cities := slices.Clone(dems.EventTypes[:]), slices.Clone(c.cities)
	random.Shuffle(len(types), func(i, j int) { types[i], types[j] = types[j], types[i] })
	random.Shuffle(len(cities), func(i, j int) { cities[i], cities[j] = cities[j], cities[i] })
	var pairs []pair
	for _, of := range [][2]int{{0, 0}, {1, 1}, {2, 2}, {1, 0}, {2, 0}, {0, 1}, {2, 1}, {0, 2}, {1, 2}} {
		if of[1] < len(cities) {
			pairs = append(pairs, pair{types[of[0]], cities[of[1]].City})
		}
	}
	return slices.Collect(slices.Chunk(pairs, 3))
}

const (
	uniqueCustomers = 40 // of a group, each of which books once
	uniqueSeats     = 30 // too few for all of them
	// Customers of unique groups have numbers from firstUniqueCustomer on, above those of contended
	// groups, and below lastUniqueCustomer. Higher numbers are left to other clients.
	firstUniqueCustomer = 4000
	lastUniqueCustomer  = 9000
)

// unique records the bookings of a unique group, in which each customer books the only event once. Nobody cancels.
type unique struct {
	booked [uniqueCustomers]*task // nil: not asked for
}

// nextUnique returns the next unique group. Its customers live in the event's city, so the monthly limit does not
// apply.
func (t *Traffic) nextUnique() (*group, bool) {
	event, free := t.calendar.Event()
	if !free {
		return nil, false
	}
	before := int(t.uniques.Add(1)) - 1
	customers := make([]dems.UserID, uniqueCustomers)
	for i := range customers {
		number := firstUniqueCustomer + (before*uniqueCustomers+i)%(lastUniqueCustomer-firstUniqueCustomer)
		customers[i] = dems.UserID{City: event.ID.City, Role: dems.Customer, Number: uint16(number)}
	}
	g := t.newGroup([]dems.EventKey{event}, customers)
	g.unique, g.operations = &unique{}, uniqueCustomers*3/2
	if !t.isPlain && before%2 == 1 {
		t.makeOwn(g)
	}
	return g, true
}

// bookingOf returns the index of the customer who books in the operation with the given number. Every third operation
// is a read, so operations 0, 1, 3 and 4 belong to customers 0, 1, 2 and 3.
func bookingOf(number int) int { return number - number/3 }

// chooseUnique returns the booking of the next customer, or a read that shows bookings.
func (g *group) chooseUnique(number int, random *rand.Rand) dems.Command {
	event, by := g.events[0], anyManager(g.events[0].ID.City, random)
	if number%3 < 2 {
		customer := g.customers[bookingOf(number)]
		if random.IntN(8) > 0 {
			by = customer
		}
		return dems.Command{Op: dems.BookEvent, By: by, Customer: customer, Event: event}
	}
	switch choice := random.IntN(16); {
	case choice == 0:
		return dems.Command{Op: dems.ListEventAvailability, By: by, Event: dems.EventKey{Type: event.Type}}
	case choice < 8:
		return dems.Command{Op: dems.GetEvent, By: by, Event: event}
	}
	return readSchedule(g.customers[random.IntN(bookingOf(number))])
}
