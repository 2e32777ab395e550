package fsm

import (
	"fmt"
	"slices"

	"dems"
)

// This file generates the random commands of level 3, which adds users, events and types with custom IDs. Such events
// move among a few days near those of the events with short IDs. The odds are arbitrary; see random_test.go.

var (
	// ownNames are the names in custom user IDs. Two differ only in case, and one looks like a short ID.
	ownNames = []string{"alice", "Alice", "0001", "auth0|a:b.c_d-e"}
	// visitors are customers who have at most one seat. The machine forgets them whenever they cancel it.
	visitors = []dems.UserID{
		{City: dems.City{'T', 'O', 'R'}, Role: dems.Customer, Name: "visitor"},
		{City: dems.City{'M', 'T', 'L'}, Role: dems.Customer, Name: "visitor"},
	}
	// days are in order.
	days = []dems.Date{
		{Year: 19, Month: 5, Day: 9}, {Year: 19, Month: 5, Day: 10}, {Year: 19, Month: 5, Day: 11},
		{Year: 19, Month: 5, Day: 31}, {Year: 19, Month: 6, Day: 1}, {Year: 20, Month: 5, Day: 10},
	}
	// timesOfDay lie at the edges of morning, afternoon and evening. 0 means that no time is set.
	timesOfDay = []dems.TimeOfDay{
		0, dems.NewTimeOfDay(0, 0), dems.NewTimeOfDay(11, 59), dems.NewTimeOfDay(12, 0), dems.NewTimeOfDay(16, 59),
		dems.NewTimeOfDay(17, 0), dems.NewTimeOfDay(23, 0),
	}
	monthlyLimits = []*int{nil, new(0), new(1), new(1), new(2), new(3), new(5), new(dems.MaxMonthlyLimit)}
)

func anyOf[T any](c *comparison, values []T) T { return values[c.random.IntN(len(values))] }

// oftenOwn returns user. If c.drawsOwn is set, it gives it a random custom ID half of the time, with the same city and
// role.
func (c *comparison) oftenOwn(user dems.UserID) dems.UserID {
	if c.drawsOwn && c.random.IntN(2) == 0 {
		user.Number, user.Name = 0, anyOf(c, ownNames)
	}
	return user
}

// anyType returns the name of a type, which need not exist yet. "ballet" tests that custom types sort after the
// built-in ones, and "plays" is the plural of another type.
func (c *comparison) anyType() string {
	if c.random.IntN(8) != 0 {
		return c.anyWord("seminar", "play")
	}
	return c.anyWord("conference", "ballet", "plays", "play2")
}

// ownEvent returns an event that usually has a custom ID, and often a custom type.
func (c *comparison) ownEvent() dems.EventKey {
	id := dems.EventID{City: c.city(), Name: c.anyWord("a", "a-1", "m100519")} // the last resembles a short ID
	if c.random.IntN(6) == 0 {
		id = c.popularEvent().ID
	}
	return dems.KeyOf(c.anyType(), id)
}

// level3Operation returns an operation that level 3 adds or extends.
func (c *comparison) level3Operation() dems.Command {
	switch roll := c.random.IntN(100); {
	case roll < 3:
		return dems.Command{
			Op: dems.AddType, By: c.managerOf(c.event()), Event: dems.KeyOf(c.anyType(), dems.EventID{}),
			Label: c.anyWord("", "", "Children's theatre", "東京"),
		}
	case roll < 13:
		return c.removal(dems.RemoveEvent, c.event())
	case roll < 28:
		return c.visit()
	}
	return c.reschedule()
}

// removal returns a removal with rebooking, or its preview. Every second one names its target.
func (c *comparison) removal(op dems.Op, event dems.EventKey) dems.Command {
	command := dems.Command{Op: op, By: c.managerOf(event), Event: event}
	if c.random.IntN(2) == 0 {
		command.To = c.event()
		command.To.ID.City = event.ID.City
	}
	return command
}

// visit has a visitor cancel its booking, or book if it has none.
func (c *comparison) visit() dems.Command {
	visitor := anyOf(c, visitors)
	command := dems.Command{Op: dems.BookEvent, By: visitor, Customer: visitor, Event: c.bookedEvent(visitor)}
	if len(c.model.schedule(visitor).Bookings) > 0 {
		command.Op = dems.CancelEvent
	}
	return command
}

// reschedule returns an addEvent that sets or clears dates, times or the title.
func (c *comparison) reschedule() dems.Command {
	event := c.event()
	command := dems.Command{Op: dems.AddEvent, By: c.managerOf(event), Event: event, Capacity: uint32(c.random.IntN(5))}

	date := event.ID.Date
	if event.ID.IsOwn() || c.random.IntN(10) == 0 {
		date = anyOf(c, days)
	}

	switch roll := c.random.IntN(20); {
	case roll < 8:
		details := dems.Details{Date: date, Title: c.anyWord("Hamlet", "Hamlet", "Hamlet", "hamlet", "")}
		command.Patch = dems.NewPatch(details, dems.ParamTitle, dems.ParamEndDate)
	case roll < 11:
		command.Patch = dems.NewPatch(dems.Details{Date: date})
	case roll < 14:
		command.Patch = dems.NewPatch(dems.Details{EndDate: anyOf(c, days)})
	case roll < 19:
		details := dems.Details{StartTime: anyOf(c, timesOfDay), EndTime: anyOf(c, timesOfDay)}
		command.Patch = dems.NewPatch(details, dems.ParamStartTime, dems.ParamEndTime)
	default:
		command.Patch = dems.NewPatch(dems.Details{}, dems.ParamDate)
	}
	return command
}

// malformOwn is malform for commands of level 3 and above. It replaces a custom ID, a custom type or a removal's target
// with one that is probably invalid.
func (c *comparison) malformOwn(command *dems.Command) {
	switch {
	case command.To != dems.EventKey{}:
		command.To.ID.City = c.city()
		command.Bookings = c.anyPolicy()
	case command.Event.ID.IsOwn():
		command.Event.ID.Name = c.anyWord("Hamlet", "a:b", "a/b")
	case command.By.IsOwn():
		command.By.Name = c.anyWord("a b", `"`, "é")
	case command.Event.TypeName != "":
		command.Event.TypeName = c.anyWord("Play", "x", "seminars", "unknown")
	}
}

// anyBrowse returns a request for a first page, with any of the filters of level 3.
func (c *comparison) anyBrowse() dems.Browse {
	browse := dems.Browse{Limit: 1 + c.random.IntN(4), ShortOnly: c.random.IntN(8) == 0}
	if c.random.IntN(2) == 0 {
		browse.From = anyOf(c, days)
	}
	if c.random.IntN(2) == 0 {
		browse.Until = anyOf(c, days)
	}

	event := c.event()
	switch c.random.IntN(6) {
	case 0:
		browse.ID = event.ID
	case 1:
		browse.Type, browse.TypeName = event.Type, event.TypeName
	case 2:
		browse.City = event.ID.City
	}
	return browse
}

// level3Commands returns commands of which each needs level 3 for another reason.
func (c *comparison) level3Commands() []dems.Command {
	event := key("seminar", "TORM100519")
	manager := dems.UserID{City: event.ID.City, Role: dems.Manager}
	ownManager := dems.UserID{City: event.ID.City, Role: dems.Manager, Name: "alice"}

	return c.timed([]dems.Command{
		{Op: dems.AddType, By: manager, Event: dems.KeyOf("play", dems.EventID{}), Key: "1"},
		{Op: dems.AddEvent, By: ownManager, Event: event, Capacity: 1},
		{Op: dems.AddEvent, By: manager, Event: dems.KeyOf("play", event.ID), Capacity: 1},
		{Op: dems.AddEvent, By: manager, Event: event.WithID(dems.EventID{City: event.ID.City, Name: "a"}), Capacity: 1},
		{Op: dems.AddEvent, By: manager, Event: event, Patch: dems.NewPatch(dems.Details{EndDate: days[2]})},
		{Op: dems.BookEvent, By: manager, Customer: visitors[0], Event: event},
		{Op: dems.RemoveEvent, By: manager, Event: event, Bookings: dems.Rebook, To: key("seminar", "TORA100519")},
	})
}

// manyTypes returns commands that add more types than a cluster can have, and then relabel one.
func (c *comparison) manyTypes() (commands []dems.Command) {
	for number := range dems.MaxTypes + 1 {
		event := dems.KeyOf(fmt.Sprint("type", number%dems.MaxTypes), dems.EventID{})
		commands = append(commands, dems.Command{Op: dems.AddType, By: c.manager(), Event: event, Label: "One"})
	}
	return c.timed(commands)
}

// timed returns commands with the present time.
func (c *comparison) timed(commands []dems.Command) []dems.Command {
	commands = slices.Clone(commands)
	for i := range commands {
		commands[i].Time = c.now
	}
	return commands
}
