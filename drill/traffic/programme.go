package traffic

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"

	"dems"
)

// ownType is the type that the traffic adds. No type can be removed, so all drills share this one.
const ownType = "drill"

// programme generates the custom IDs, titles and dates of a group that uses custom IDs.
//
// Removing an event with a custom ID moves its bookings to an event with the same title. Titles are unique to the
// group, and such an event always has one, so bookings stay within the group whatever the dates are.
type programme struct {
	name   string // unique to the group across all drills; valid in any custom ID
	titles [2]string
	days   []dems.Date // the possible dates of its events with custom IDs
}

// addOwnType adds ownType to the cluster, if it has room for another type.
func (t *Traffic) addOwnType(ctx context.Context) error {
	if t.isPlain {
		return nil
	}

	_, err := t.API.As(manager(t.calendar.cities[0].City, 1)).AddType(ctx, ownType, "")
	if dems.CodeOf(err) == dems.TooManyTypes {
		t.note("The cluster has no room for the event type %s, so the clients used only the built-in types.", ownType)
		return nil
	}
	if err != nil {
		return fmt.Errorf("the type %s cannot be added: %w", ownType, err)
	}

	t.hasOwnType = true
	return t.calendar.avoidType(ctx, t.API, ownType)
}

// newProgramme returns the programme of a group.
func (t *Traffic) newProgramme(g *group, days ...dems.Date) *programme {
	name := fmt.Sprintf("drill.%s-%d", strings.ToLower(t.prefix), g.number)
	return &programme{name: name, titles: [2]string{"Hamlet " + name, "hamlet " + name}, days: days}
}

// event returns the key short with a custom ID instead. Events that shared a short ID also share the custom ID.
func (p *programme) event(short dems.EventKey) dems.EventKey {
	name := fmt.Sprintf("%s_%d.%d", p.name, short.ID.Date.Day, short.ID.Slot)
	return short.WithID(dems.EventID{City: short.ID.City, Name: name})
}

// customer returns a custom ID for the customer with the given number in city. The IDs for 2n and 2n+1 differ only in
// case.
func (p *programme) customer(city dems.City, number int) dems.UserID {
	name := fmt.Sprintf("%s|%c:%d", p.name, "aA"[number%2], number/2)
	return dems.UserID{City: city, Role: dems.Customer, Name: name}
}

// mixOwn gives a contended group custom IDs for most of its events and customers. Events with custom IDs can also be
// moved to the next month. That affects no other group's monthly limit, because the customers with short IDs are not
// reused in that month.
func (t *Traffic) mixOwn(g *group, moments []moment) {
	days := []dems.Date{monthAfter(moments[0].date)}
	for _, moment := range moments {
		days = append(days, moment.date)
	}
	g.programme = t.newProgramme(g, days...)

	for i, event := range g.events {
		if (moment{event.ID.Date, event.ID.Slot}) != moments[0] {
			g.events[i] = g.programme.event(event)
		}
	}
	for i, customer := range g.customers {
		if third := 3 * i / len(g.customers); third < 2 {
			g.customers[i] = g.programme.customer(customer.City, third+2*(i%3))
		}
	}
}

// makeOwn gives a group of one event custom IDs for that event and for all its customers.
func (t *Traffic) makeOwn(g *group) {
	g.programme = t.newProgramme(g, g.events[0].ID.Date)
	g.events[0] = g.programme.event(g.events[0])

	for i, customer := range g.customers {
		g.customers[i] = g.programme.customer(customer.City, i)
	}
}

// monthAfter returns the same day of the next month, or the date itself in December 2099. The day must be at most 28.
func monthAfter(date dems.Date) dems.Date {
	switch {
	case date.MonthNumber() == lastMonth:
		return date
	case date.Month == 12:
		return dems.Date{Year: date.Year + 1, Month: 1, Day: date.Day}
	}
	return dems.Date{Year: date.Year, Month: date.Month + 1, Day: date.Day}
}

// vary randomly gives c dates and titles, one of events as the target of a removal, or a manager with a custom ID.
func (p *programme) vary(c *dems.Command, events []dems.EventKey, random *rand.Rand) {
	if c.By.IsManager() && random.IntN(2) == 0 {
		c.By = dems.UserID{City: c.By.City, Role: dems.Manager, Name: fmt.Sprint("drill-", c.By.Number)}
	}

	switch {
	case c.Op == dems.AddEvent:
		p.reschedule(c, random)
	case c.Op == dems.RemoveEvent && c.Bookings.Rebooks() && random.IntN(3) == 0:
		isElsewhere := func(other dems.EventKey) bool { return other.ID.City != c.Event.ID.City }
		targets := slices.DeleteFunc(slices.Clone(events), isElsewhere)
		c.To = targets[random.IntN(len(targets))]
	}
}

// reschedule adds a title and times to the patch of an addEvent, and dates for a custom ID. An update of an event that
// has to exist sometimes keeps them.
func (p *programme) reschedule(c *dems.Command, random *rand.Rand) {
	hasToExist := c.If.Exists || c.If.Revision != 0
	if hasToExist && !c.Patch.Changes(dems.ParamTitle) && random.IntN(2) == 0 {
		return
	}

	var details dems.Details
	named := []dems.Parameter{dems.ParamStartTime, dems.ParamEndDate}
	if c.Patch != nil {
		details, named = c.Patch.Details, slices.AppendSeq(named, c.Patch.Set.All())
	}

	details.Title = p.titles[random.IntN(4)/3]
	if random.IntN(3) > 0 {
		details.StartTime = dems.NewTimeOfDay(random.IntN(24), 0)
	}
	if c.Event.ID.IsOwn() {
		details.Date = p.days[random.IntN(len(p.days))]
	}
	if c.Event.ID.IsOwn() && random.IntN(4) == 0 {
		details.EndDate = monthAfter(dems.Date{Year: details.Date.Year, Month: details.Date.Month, Day: 28})
	}
	c.Patch = dems.NewPatch(details, named...)
}
