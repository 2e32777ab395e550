package draw

import (
	"math/rand/v2"

	"dems"
)

// Contest is the load of a client in the simulation or against real processes. With few events, customers and seats,
// commands conflict, so that refusals occur, too.
type Contest struct {
	Ops       []dems.Op // of level 1; one that stands twice is drawn twice as often
	Events    []dems.EventKey
	Customers []dems.UserID
	Seats     int // the largest capacity
}

// Next draws a command.
func (c *Contest) Next(random *rand.Rand) dems.Command {
	event, customer := c.Events[random.IntN(len(c.Events))], c.Customers[random.IntN(len(c.Customers))]
	return c.Command(c.Ops[random.IntN(len(c.Ops))], event, customer, random)
}

// Command returns op as the customer or the event's manager asks for it, and draws its other parameters.
func (c *Contest) Command(op dems.Op, event dems.EventKey, customer dems.UserID, random *rand.Rand) dems.Command {
	command := dems.Command{Op: op, By: dems.UserID{City: event.ID.City, Role: dems.Manager, Number: 1}, Event: event}
	if op.ForCustomer() {
		command.By, command.Customer = customer, customer
	}

	switch op {
	case dems.AddEvent:
		command.Capacity = uint32(1 + random.IntN(c.Seats))
	case dems.SwapEvent:
		command.OldEvent = c.Events[random.IntN(len(c.Events))]
	case dems.GetBookingSchedule:
		command.Event = dems.EventKey{}
	case dems.ListEventAvailability:
		command.Event.ID = dems.EventID{}
	}
	return command
}
