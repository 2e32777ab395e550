package simulation

import (
	"context"
	"fmt"
	"math/rand/v2"
	"time"

	"dems"
	"dems/cluster"
	"dems/internal/wait"
)

// The box office also sells a programme: events of an own type that share two titles and move
// between two months, and whose customers are mostly abroad. Meanwhile an operator changes the monthly limit.

const (
	programmeEvents = 4
	// rushLines is how many commands follow a change of the monthly limit. They are sent at once, which is cheap.
	rushLines = 48
	// rushInterval is the longest pause before the next change.
	rushInterval = 2 * time.Second
)

var (
	// programmeCustomers are abroad, but for the last. Two differ only in case.
	programmeCustomers = []dems.UserID{
		{City: dems.City{'T', 'O', 'R'}, Role: dems.Customer, Name: "alice"},
		{City: dems.City{'T', 'O', 'R'}, Role: dems.Customer, Name: "Alice"},
		{City: dems.City{'O', 'T', 'W'}, Role: dems.Customer, Number: 200},
		{City: dems.City{'M', 'T', 'L'}, Role: dems.Customer, Name: "auth0|a:b.c_d-e"},
	}
	// monthlyLimits are those that the operator sets. Nil is no limit.
	monthlyLimits = []*int{nil, new(0), new(1), new(1), new(1), new(2), new(3)}
)

// programmeEvent returns an event of the programme. The first has a short ID.
func programmeEvent(number int) dems.EventKey {
	id := dems.EventID{City: dems.City{'M', 'T', 'L'}, Name: fmt.Sprint("hamlet-", number)}
	if number == 0 {
		id = dems.EventID{City: id.City, Slot: dems.Evening, Date: dems.Date{Year: 27, Month: 8, Day: 2}}
	}
	return dems.KeyOf("play", id)
}

// rush returns commands that add the type, add or reschedule every event of the programme, and then use them.
func rush(random *rand.Rand) []dems.Command {
	event := programmeEvent(0)
	commands := []dems.Command{{
		Op: dems.AddType, By: managerOf(event), Event: event.WithID(dems.EventID{}),
		Label: fmt.Sprint("Théâtre ", random.IntN(3)),
	}}

	for number := range programmeEvents {
		commands = append(commands, programmePut(programmeEvent(number), random))
	}
	for len(commands) < rushLines {
		commands = append(commands, programmeCommand(random))
	}
	return commands
}

// programmeCommand draws a command about the programme.
func programmeCommand(random *rand.Rand) dems.Command {
	event, other := programmeEvent(random.IntN(programmeEvents)), programmeEvent(random.IntN(programmeEvents))
	customer := programmeCustomers[random.IntN(len(programmeCustomers))]
	command := dems.Command{By: customer, Customer: customer, Event: event}

	switch choice := random.IntN(32); {
	case choice < 6:
		return programmePut(event, random)
	case choice < 8:
		return dems.Command{Op: dems.RemoveEvent, By: managerOf(event), Event: event}
	case choice < 9:
		return dems.Command{Op: dems.RemoveEvent, By: managerOf(event), Event: event, To: other}
	case choice < 21:
		command.Op = dems.BookEvent
	case choice < 23:
		command.Op, command.Seconds = dems.HoldSeat, 1
	case choice < 25:
		command.Op = dems.JoinWaitlist
	case choice < 28:
		command.Op = dems.CancelEvent
	case choice < 29:
		command.Op, command.OldEvent = dems.SwapEvent, other
	case choice < 31:
		command.Op, command.Event = dems.GetBookingSchedule, dems.EventKey{}
	default:
		return dems.Command{Op: dems.ListEventAvailability, By: managerOf(event), Event: event.WithID(dems.EventID{})}
	}
	return command
}

// programmePut returns an addEvent with a title, a start time and, for an own ID, a date.
func programmePut(event dems.EventKey, random *rand.Rand) dems.Command {
	details := dems.Details{
		Title:     []string{"Hamlet", "Hamlet", "Pinocchio"}[random.IntN(3)],
		StartTime: dems.NewTimeOfDay(random.IntN(24), 0),
	}
	if event.ID.IsOwn() {
		details.Date = dems.Date{Year: 27, Month: uint8(7 + random.IntN(2)), Day: uint8(1 + random.IntN(2))}
	}

	manager := dems.UserID{City: event.ID.City, Role: dems.Manager, Name: "alice"}
	return dems.Command{
		Op: dems.AddEvent, By: manager, Event: event, Capacity: 2 + random.Uint32N(2), Patch: dems.NewPatch(details),
	}
}

// withOwnIDs returns a command of a plain client with own IDs for one customer and one event. The event
// moves to another month whenever its capacity changes.
func withOwnIDs(command dems.Command) dems.Command {
	for _, user := range []*dems.UserID{&command.By, &command.Customer} {
		if *user == testCustomer(customerCount-1) {
			user.Number, user.Name = 0, "48213"
		}
	}

	for _, event := range []*dems.EventKey{&command.Event, &command.OldEvent} {
		if *event == testEvent(eventCount-1) {
			event.ID = dems.EventID{City: event.ID.City, Name: "plain"}
		}
	}

	if command.Op == dems.AddEvent && command.Event.ID.IsOwn() {
		command.Patch = dems.NewPatch(dems.Details{Date: dems.Date{Year: 27, Month: uint8(6 - command.Capacity), Day: 1}})
	}
	return command
}

// runProgramme has an operator change the settings at any front end, and sends a rush after each change,
// until ctx ends. Nobody asks again for what stays unanswered.
func (o *office) runProgramme(ctx context.Context) {
	random := o.stream(programmeStream)
	for round := 0; wait.For(ctx, upTo(random, rushInterval)); round++ {
		core, skew := o.frontEnd(random)
		settings := dems.Settings{MonthlyLimit: monthlyLimits[random.IntN(len(monthlyLimits))]}
		if random.IntN(2) == 0 {
			settings.CloseWhenOver = new(random.IntN(3) > 0)
		}
		settings.OfflineDoors = new(round%4 != 3)
		o.operate(ctx, "set "+jsonOf(settings), func(ctx context.Context) error {
			_, err := core.Change(ctx, cluster.Change{Kind: cluster.PutSettings, Settings: settings})
			if err == nil {
				o.logger.Info("the settings are changed", "monthlyLimit", jsonOf(settings.MonthlyLimit))
			}
			return err
		})

		o.sendAtOnce(ctx, core, skew, fmt.Sprint("rush-", round), rush(random))
		o.sendAtOnce(ctx, core, skew, fmt.Sprint("season-", round), seasonRush(random))
	}
}
