package fsm

import (
	"strconv"
	"time"

	"dems"
	"dems/cluster"
	"dems/internal/feature"
)

// This file generates the random commands of the tests against the model. It uses few cities, users and dates, so that
// commands often concern the same records.
//
// The odds here and in the other generators are arbitrary: "roll < 18" is a share of 18 in 100, and a value that is
// repeated in a list is more likely. They only have to reach every situation, which each test checks at its end.

func (c *comparison) city() dems.City {
	cities := c.first.Cities()
	return cities[c.random.IntN(len(cities))].City
}

func (c *comparison) manager() dems.UserID {
	return c.oftenOwn(dems.UserID{City: c.city(), Role: dems.Manager, Number: uint16(c.random.IntN(2))})
}

func (c *comparison) customer() dems.UserID {
	return c.oftenOwn(dems.UserID{City: c.city(), Role: dems.Customer, Number: uint16(c.random.IntN(6))})
}

func (c *comparison) event() dems.EventKey {
	if c.drawsOrders && c.random.IntN(8) != 0 {
		return c.ticketedEvent()
	}
	if c.drawsOwn && c.random.IntN(3) != 0 {
		return c.ownEvent()
	}
	if c.model.has(feature.BoxOffice) && c.random.IntN(10) != 0 {
		return c.popularEvent()
	}

	dates := []dems.Date{{Year: 19, Month: 5, Day: 10}, {Year: 19, Month: 5, Day: 31}, {Year: 19, Month: 6, Day: 1}, {Year: 20, Month: 5, Day: 10}}
	return dems.EventKey{
		Type: dems.EventTypes[c.random.IntN(2)+c.random.IntN(2)], // half are seminars
		ID:   dems.EventID{City: c.city(), Slot: dems.Slot(c.random.IntN(3) + 1), Date: dates[c.random.IntN(len(dates))]},
	}
}

// bookedEvent returns an event that the customer has booked, where there is one.
func (c *comparison) bookedEvent(customer dems.UserID) dems.EventKey {
	if booked := c.model.schedule(customer).Bookings; len(booked) > 0 {
		return booked[c.random.IntN(len(booked))]
	}
	return c.event()
}

// command returns a random command for a batch. At the levels whose batches have no reads, compareQueries covers those.
func (c *comparison) command() dems.Command {
	for {
		if command := c.anyCommand(); command.Op.Mutates() || !c.model.has(feature.ReadsOutsideState) {
			return command
		}
	}
}

// anyCommand returns a random command. Most are possible; some are not permitted, and a few are
// malformed.
func (c *comparison) anyCommand() dems.Command {
	c.now = c.now.Add(time.Duration(c.random.IntN(120_000)-30_000) * time.Millisecond) // -30 to 90 seconds, as clocks differ
	// Sometimes the time jumps, so that idempotency keys expire.
	if c.random.IntN(300) == 0 {
		c.now = c.now.Add(time.Duration(c.random.IntN(30)) * time.Hour)
	}
	if len(c.keyed) > 0 && c.random.IntN(15) == 0 { // a client that got no answer asks again
		command := c.keyed[c.random.IntN(len(c.keyed))]
		command.Time = c.now
		return command
	}
	command := admitted(c.first, c.operation())
	if c.drawsPlaces {
		command = c.atLevel4(command)
	}
	if c.drawsPlaces && c.model.has(feature.Ushering) {
		command = c.atLevel5(command)
	}
	if c.drawsTypes {
		command = c.withTypes(command)
	}
	if c.drawsLevel8 && c.model.has(feature.OverLimit) {
		command = c.oftenOverLimit(command)
	}
	if c.drawsLateScans && c.model.has(feature.LateScans) {
		command = c.oftenLate(command)
	}
	command.Time = c.now
	if c.random.IntN(4) == 0 {
		command.Key = "key " + strconv.Itoa(c.random.IntN(40))
		if c.random.IntN(50) != 0 {
			command.Key = command.Key[len("key "):] // makes it valid, because a key can't contain a space
		}
	}
	if c.random.IntN(30) == 0 {
		c.malform(&command)
	}
	if command.Key != "" {
		// Keep twice as many as the machines remember, so that some retries come too late.
		c.keyed = append(c.keyed, command)[max(0, len(c.keyed)-2*comparedKeys):]
	}
	return command
}

func (c *comparison) operation() dems.Command {
	customer := c.customer()
	by := customer
	switch c.random.IntN(10) {
	case 0:
		by = c.customer()
	case 1, 2:
		by = c.manager()
	}
	if c.drawsOrders && c.random.IntN(4) != 0 {
		return c.ordersOperation()
	}
	if c.drawsOwn && c.random.IntN(4) == 0 {
		return c.level3Operation()
	}
	if c.model.has(feature.BoxOffice) && c.random.IntN(5) < 3 {
		return c.level2Operation(by, customer)
	}

	command := dems.Command{By: by, Customer: customer, Event: c.event()}
	switch roll := c.random.IntN(100); {
	case roll < 18:
		command.Op = dems.AddEvent
		command.Customer = dems.UserID{}
		command.Capacity = uint32(1 + c.random.IntN(5))
		command.By = c.managerOf(command.Event)
	case roll < 24:
		command.Op = dems.RemoveEvent
		command.Customer = dems.UserID{}
		command.Bookings = c.anyPolicy()
		command.By = c.managerOf(command.Event)
	case roll < 65:
		command.Op = dems.BookEvent
	case roll < 78:
		command.Op, command.Event = dems.CancelEvent, c.bookedEvent(customer)
		if c.random.IntN(2) == 0 {
			command.Event = dems.EventKey{ID: command.Event.ID}
		}
	case roll < 94:
		command.Op, command.OldEvent = dems.SwapEvent, c.bookedEvent(customer)
		if c.random.IntN(20) == 0 {
			command.Event = command.OldEvent
		}
	case roll < 96:
		command.Op, command.Event = dems.GetBookingSchedule, dems.EventKey{}
	case roll < 98:
		command.Op = dems.GetEvent
		command.Customer = dems.UserID{}
		command.By = c.manager()
	default:
		command.Op = dems.ListEventAvailability
		command.Customer = dems.UserID{}
		command.By = c.manager()
		command.Event.ID = dems.EventID{}
	}
	return command
}

// managerOf returns, mostly, a manager of the event's city.
func (c *comparison) managerOf(event dems.EventKey) dems.UserID {
	switch c.random.IntN(20) {
	case 0:
		return c.manager()
	case 1:
		return c.customer()
	}
	return c.oftenOwn(dems.UserID{City: event.ID.City, Role: dems.Manager, Number: uint16(c.random.IntN(2))})
}

// malform gives one field of a command an invalid value, whether or not its operation uses that field.
func (c *comparison) malform(command *dems.Command) {
	if command.Level() > uint8(cluster.Level2) {
		c.malformOwn(command)
		return
	}

	switch c.random.IntN(9) {
	case 0:
		command.By.City = dems.City{'X', 'Y', 'Z'}
	case 1:
		command.By.Number = 10_000
	case 2:
		command.By.Role = 'X'
	case 3:
		command.Event.ID.Slot = 9
	case 4:
		command.Event.ID.Date.Day = 32
	case 5:
		command.Event.Type = 7
	case 6:
		command.OldEvent.ID.City = dems.City{'"', 0, 0xff}
	case 7:
		command.Capacity = 0
	case 8:
		command.Key = "no key\n"
	}
}
