package fsm

import (
	"fmt"
	"time"

	"dems"
)

// This file generates the random commands of level 2. Most are for nine small events on one day, so that waiting lists
// form and customers reach the monthly limit. The odds are arbitrary; see random_test.go.

// popularEvent returns one of those nine events: the morning, afternoon or evening of 10 May 2019 in some city.
func (c *comparison) popularEvent() dems.EventKey {
	return key("seminar", c.city().String()+c.anyWord("M", "A", "E")+"100519")
}

func (c *comparison) anyWord(words ...string) string { return words[c.random.IntN(len(words))] }

func (c *comparison) secondsBetween(from, until int) time.Duration {
	return time.Duration(from+c.random.IntN(until-from)) * time.Second
}

// level2Operation returns an operation that level 2 adds or extends. Most are sent by the user by, for customer.
func (c *comparison) level2Operation(by, customer dems.UserID) dems.Command {
	command := dems.Command{By: by, Customer: customer, Event: c.event()}
	switch roll := c.random.IntN(100); {
	case roll < 15:
		return c.put()
	case roll < 40:
		command.Op, command.Seconds = dems.HoldSeat, uint32(1+c.random.IntN(12))
	case roll < 80:
		command.Op = dems.JoinWaitlist
	case roll < 84:
		command.Op = dems.LeaveWaitlist
		if waits := c.model.schedule(customer).Waits; len(waits) > 0 {
			command.Event = waits[0].Event
		}
	case len(c.model.all().Holds) == 0 || roll < 86:
		command.Op = dems.ReleaseHold
	default:
		return c.endHold()
	}
	return command
}

// endHold returns a command that releases or books some hold.
func (c *comparison) endHold() dems.Command {
	h := c.model.all().Holds[c.random.IntN(len(c.model.all().Holds))]
	command := dems.Command{By: h.Customer, Customer: h.Customer, Event: h.Event}
	command.Op = []dems.Op{dems.ReleaseHold, dems.BookEvent, dems.SwapEvent}[c.random.IntN(3)]
	if command.Op == dems.SwapEvent {
		command.OldEvent = c.bookedEvent(h.Customer)
	}
	return command
}

// put returns an addEvent with details, or a removeEvent, perhaps with a precondition.
func (c *comparison) put() dems.Command {
	command := dems.Command{Op: dems.AddEvent, Event: c.event(), Capacity: uint32(c.random.IntN(4))}
	command.By = c.managerOf(command.Event)

	switch c.random.IntN(12) {
	case 0:
		command.If.Absent = true
	case 1:
		command.If.Exists = true
	case 2, 3:
		command.If.Revision = c.model.event(command.Event).Revision + uint64(c.random.IntN(2)) // right or wrong
	}
	if c.random.IntN(12) == 0 {
		command.Op, command.Capacity = dems.RemoveEvent, 0
		return command
	}

	second := c.confirmed.Truncate(time.Second)
	choices := []dems.Details{
		{Title: c.anyWord("Jazz", "Café Zoë", "東京 jazz")}, {Venue: c.anyWord("Hall", "CAFÉ")}, {Description: "One\nTwo"},
		{StartTime: dems.NewTimeOfDay(9, 0), EndTime: dems.NewTimeOfDay(11, c.random.IntN(60))},
		{Opens: second.Add(c.secondsBetween(-10, 6))}, {Closes: second.Add(c.secondsBetween(-2, 15))},
		{OfferSeconds: uint32(1 + c.random.IntN(6))},
	}
	// Clear one of the eight details from ParamTitle to ParamOfferSeconds.
	cleared := []dems.Parameter{dems.ParamTitle + dems.Parameter(c.random.IntN(8))}
	if c.random.IntN(2) == 0 {
		cleared = append(cleared, dems.ParamCloses)
	}

	command.Patch = dems.NewPatch(choices[c.random.IntN(len(choices))], cleared...)
	return command
}

// exceedHoldLimit returns commands for two cases that random ones seldom reach. One customer tries to hold more than MaxHolds
// seats. Another waits for one of those seats, and meanwhile reaches the monthly limit.
func (c *comparison) exceedHoldLimit() (commands []dems.Command) {
	for day := 1; day <= dems.MaxHolds+1; day++ {
		id := fmt.Sprintf("TORM%02d0721", day)
		commands = append(commands, add("TORM0001", "seminar", id, 1), holdSeat("TORC0001", "seminar/"+id, 5*time.Second))
	}

	commands = append(commands, commandBy(dems.JoinWaitlist, "MTLC0001", "seminar/TORM010721"))
	for _, id := range []string{"OTWM010721", "OTWA010721", "OTWE010721"} {
		commands = append(commands, add("OTWM0001", "seminar", id, 1), book("MTLC0001", "seminar", id))
	}
	return c.timed(commands)
}
