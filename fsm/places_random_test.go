package fsm

import (
	"fmt"
	"slices"
	"time"

	"dems"
	"dems/internal/oracle/naive"
)

// This file generates the random commands of level 4. Most events get one of a few small seating plans. The odds are
// arbitrary; see random_test.go.

// modelHalls share most of their seats, so that an event can often change from one to another. In Places, | is an
// aisle. A seat is named section/row/number, as in "/A/1" or "東//2".
var modelHalls = [][]dems.PlanRow{
	{
		{Row: "A", Category: "stalls", Places: "5,3 | 1,2,4"},
		{Row: "B", Category: "stalls", Places: "1-6"},
		{Section: "東", Category: "balcony", Places: "4-1"},
	},
	{
		{Row: "A", Category: "stalls", Places: "1-5", Rank: 2},
		{Row: "B", Category: "stalls", Places: "6-4"},
		{Section: "東", Category: "balcony", Places: "1,2 | 3,4"},
		{Row: "B", Category: "stalls", Places: "3-1"},
		{Row: "B", Category: "box", Places: "W1,W2"},
	},
	{{Row: "A", Category: "stalls", Places: "1-4"}, {Row: "B", Category: "stalls", Places: "1-3 | 4-6"}},
	{{Row: "A", Places: "1-5"}, {Row: "B", Places: "1,2 | 3-6"}},
	{{Row: "A", Places: "1-3,2"}}, // invalid, because it has seat 2 twice
}

// atLevel4 returns an operation of level 4, or a command of a lower level with what level 4 adds to it.
func (c *comparison) atLevel4(command dems.Command) dems.Command {
	switch roll := c.random.IntN(100); {
	case roll < 2:
		return c.planOperation()
	case roll < 8:
		return c.seatingChange(c.event())
	case roll < 9:
		return c.removal(dems.RemoveEvent, c.event())
	case roll < 15:
		return c.replacement()
	case roll < 22:
		return c.doorOperation()
	case roll < 23 && len(c.model.all().Waits) > 0:
		return c.postponement(anyOf(c, c.model.all().Waits).Event)
	}

	switch command.Op {
	case dems.AddEvent:
		if !c.model.exists(command.Event) && !c.oneIn(4) { // once it has seats, it cannot get a plan
			return c.seatingChange(command.Event)
		}
	case dems.JoinWaitlist, dems.SwapEvent:
		command.Apart = c.oneIn(4)
	case dems.BookEvent, dems.HoldSeat:
		if command.Party == (dems.Party{}) && c.oneIn(2) {
			command.Seats, command.Category = c.seatCount(), c.categoryOf(command.Event)
		}
		item := c.oftenWithPlaces(dems.Item{Event: command.Event, Seats: command.Seats, Category: command.Category})
		command.Places, command.Apart = item.Places, item.Apart
	case dems.PutOrder:
		for i, item := range *command.Items {
			(*command.Items)[i] = c.oftenWithPlaces(item)
		}
		if command.Seconds == dems.MaxHoldSeconds && c.oneIn(2) {
			command.Seconds = dems.MaxShopHoldSeconds
		}
		command.If = c.conditionOn(command)
	case dems.CancelOrder:
		command.If = c.conditionOn(command)
	}
	return command
}

func (c *comparison) conditionOn(command dems.Command) dems.Precondition {
	if !c.oneIn(4) {
		return dems.Precondition{}
	}

	o := orderIn(c.model.state, command.Customer, command.OrderID)
	return anyOf(c, []dems.Precondition{
		{Absent: true}, {Exists: true}, {Revision: o.Revision}, {Revision: o.Revision}, {Revision: 1}, // 1 is nearly always outdated
	})
}

// oftenWithPlaces returns item, a third of the time with specific numbered seats. Most of those are free, or already
// belong to item.
func (c *comparison) oftenWithPlaces(item dems.Item) dems.Item {
	own, hall := naive.Names(item.Places), c.model.state.Hall(item.Event)
	item.Places, item.Apart = "", c.oneIn(4)
	if !c.oneIn(3) {
		return item
	}

	if c.oneIn(15) {
		hall = naive.Hall{Plan: naive.Parse(modelHalls[1])} // seats that the event may not have
	}

	var names []string
	for _, at := range c.random.Perm(len(hall.Plan)) {
		place := hall.Plan[at]
		isOthers := slices.Contains(hall.Taken, place.Name) && !slices.Contains(own, place.Name)
		suits := place.Category == item.Category && !isOthers
		if suits || c.oneIn(30) {
			names = append(names, place.Name)
		}
	}
	if len(names) >= int(item.Seats) {
		item.Places = dems.NewPlaceList(names[:item.Seats]...)
	}
	return item
}

// anyPlan returns a plan of a city. Each ID mostly has the same rows.
func (c *comparison) anyPlan(city dems.City) *dems.Plan {
	number := anyOf(c, []int{0, 0, 0, 1, 1, 2, 3, 4})
	plan := modelPlan(city, number)
	if c.oneIn(6) {
		plan.Name, plan.Rows = c.anyWord("", "Main hall"), anyOf(c, modelHalls)
	}
	return plan
}

func modelPlan(city dems.City, number int) *dems.Plan {
	return &dems.Plan{ID: dems.PlanID(fmt.Sprint(city, ":hall-", number)), Rows: modelHalls[number]}
}

// allPlans returns commands that put every hall into every city.
func (c *comparison) allPlans() (commands []dems.Command) {
	for _, named := range c.first.Cities() {
		for number := range modelHalls {
			by := dems.UserID{City: named.City, Role: dems.Manager}
			commands = append(commands, dems.Command{Op: dems.PutPlan, By: by, Plan: modelPlan(named.City, number)})
		}
	}
	return c.timed(commands)
}

// removalToHeldTarget returns commands that remove an event whose guest holds a seat of the target. The random commands
// seldom reach that case.
func (c *comparison) removalToHeldTarget() []dems.Command {
	const removed, target = "seminar/TORM030821", "seminar/TORA030821"
	return c.timed([]dems.Command{
		putEvent(removed, 1, dems.Details{}), putEvent(target, 2, dems.Details{}), commandBy(dems.BookEvent, "TORC:both", removed),
		holdSeat("TORC:both", target, time.Minute), remove("TORM0001", "seminar", "TORM030821", dems.Rebook),
	})
}

func (c *comparison) planOperation() dems.Command {
	event := c.event()
	command := dems.Command{Op: dems.PutPlan, By: c.managerOf(event), Plan: c.anyPlan(event.ID.City)}
	if c.oneIn(4) {
		command.Op, command.Plan = dems.RemovePlan, &dems.Plan{ID: command.Plan.ID}
	}
	return command
}

// seatingChange returns an addEvent that sets or clears a plan, blocked places or the categories beside a plan.
func (c *comparison) seatingChange(event dems.EventKey) dems.Command {
	details, cleared := dems.Details{SeatsPerCustomer: anyOf(c, []uint32{2, 6, 6})}, []dems.Parameter(nil)
	if event.ID.IsOwn() {
		details.Date, details.Title = anyOf(c, days), "Hamlet"
	}

	switch roll := c.random.IntN(12); {
	case roll < 4, !c.model.exists(event):
		details.Plan = c.anyPlan(event.ID.City).ID
	case roll < 5:
		details.Plan, details.Categories = c.anyPlan(c.city()).ID, "balcony=3"
	case roll < 6:
		cleared = []dems.Parameter{dems.ParamPlan}
	case roll < 7:
		details.Categories = anyOf(c, categoryChoices)
	default:
		details.Blocked = dems.PlaceList(c.anyWord("", "", "/B/3", "/B/4-2,/A/1", "東//1-2,/A/2", "/A/4-6"))
		cleared = []dems.Parameter{dems.ParamBlocked}
	}

	return dems.Command{
		Op: dems.AddEvent, By: c.managerOf(event), Event: event, Capacity: anyOf(c, []uint32{0, 0, 0, 20}), // 0 omits it
		Patch: dems.NewPatch(details, cleared...),
	}
}

// postponement returns an addEvent that makes room at an event, and opens its sales a moment later.
func (c *comparison) postponement(event dems.EventKey) dems.Command {
	details := dems.Details{Opens: c.confirmed.Truncate(time.Second).Add(c.secondsBetween(1, 4))}
	return dems.Command{
		Op: dems.AddEvent, By: c.managerOf(event), Event: event, Capacity: 20,
		Patch: dems.NewPatch(details, dems.ParamBlocked),
	}
}

// replacement returns a replaceTicket. Its receiver often waits for the event or has seats of it.
func (c *comparison) replacement() dems.Command {
	t := c.anyTicket()
	command := dems.Command{Op: dems.ReplaceTicket, By: c.senderFor(t.Customer), Party: dems.Party{Ticket: t.Number}}
	if c.oneIn(2) {
		command.OrderID = anyOf(c, orderIDs)
	}
	if c.oneIn(3) {
		return command
	}

	receivers := []dems.UserID{c.customer(), c.customer(), anyOf(c, visitors), t.Customer}
	for _, w := range c.model.waitlist(t.Event) {
		receivers = append(receivers, w.Customer)
	}
	for _, seat := range takenAt(c.model.state, t.Event) {
		if seat.Number == 0 || c.oneIn(3) { // a held seat has no ticket number
			receivers = append(receivers, seat.Customer)
		}
	}
	command.Customer, command.By = anyOf(c, receivers), anyOf(c, []dems.UserID{command.By, c.shop()})
	return command
}

// doorOperation returns a check-in or a check-out: by code, by number, or of everybody.
func (c *comparison) doorOperation() dems.Command {
	t := c.anyTicket()
	if used := filter(c.model.all().Tickets, isCheckedIn); len(used) > 0 && c.oneIn(2) {
		t = anyOf(c, used)
	}
	if c.oneIn(10) {
		t.Event = c.event()
	}

	command := dems.Command{Op: anyOf(c, []dems.Op{dems.CheckIn, dems.CheckOut}), By: c.doorOf(t.Event), Event: t.Event}
	switch roll := c.random.IntN(10); {
	case roll < 6:
		command.Code = c.scan(t)
		return command
	case roll < 9:
		command.Ticket = t.Number
	default:
		command.Op, command.All = dems.CheckOut, true
	}

	if !c.oneIn(5) {
		command.By = c.managerOf(t.Event)
	}
	return command
}
