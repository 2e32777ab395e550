package fsm

import (
	"fmt"
	"maps"
	"slices"
	"testing"

	"dems"
	"dems/cluster"
	"dems/internal/oracle/naive"
)

// TestUsheringAgainstModel is TestPlacesAgainstModel for clusters that are raised from level 4 to 5, which adds
// reseating and better seating of parties (feature.Ushering). Every second cluster continues to the highest level.
// auditPlaces also checks the rules of those levels without the model.
func TestUsheringAgainstModel(t *testing.T) {
	runComparisons(t, minSeeds(2), partySeatingSituations(), func(t *testing.T, seed uint64) *comparison {
		c := newComparison(t, seed)
		c.leaveLevel1(cluster.Level4)
		c.drawsOwn = true
		c.drawsOrders = true
		c.drawsPlaces = true
		c.script = c.allPlans()
		c.steps(60)
		c.applyRaise(cluster.Level5)
		c.compareVersions()

		c.steps(100)
		if seed%2 == 1 {
			c.applyRaise(cluster.MaxLevel)
			c.compareVersions()
			c.steps(40)
		}
		c.restore()
		for range 60 {
			c.steps(1)
			for range 8 {
				c.auditPlaces(c.command())
			}
		}
		for range 15 {
			for _, command := range c.movedEvening() {
				c.auditPlaces(command)
			}
		}

		c.feedConsumer.compare(c.first.Picture())
		return c
	})
}

// partySeatingSituations is orderSituations for the levels from 5 on.
func partySeatingSituations() []string {
	wanted := []string{
		"a limit stays", "a capacity follows", "a capacity follows a plan without categories", "a party is split",
		"a cart changes its owner",
	}
	return situations(wanted, cluster.Level5, cluster.Level9, map[string][]string{
		"a ticket moves by": {"putOrder", "removeEvent", "reseatTicket"},
		"reseatTicket":      {"unknown_ticket", "forbidden_role", "forbidden_city", "unknown_place", "place_taken"},
		"putOrder":          {"order_not_found"},
	})
}

// atLevel5 returns an operation of level 5, or a command of a lower level with what level 5 adds to it.
func (c *comparison) atLevel5(command dems.Command) dems.Command {
	carts := filter(c.model.all().Orders, func(o *dems.Order) bool { return o.State == dems.Held || c.oneIn(20) })
	switch {
	case c.oneIn(12):
		t := c.anyTicket()
		command = dems.Command{Op: dems.ReseatTicket, By: c.senderFor(t.Customer), Party: dems.Party{Ticket: t.Number}, Place: "/A/1"}
		if plan := c.model.state.Hall(t.Event).Plan; plan != nil {
			command.Place = anyOf(c, plan).Name
		}
		command.Exchange = c.oneIn(2)
		if command.Exchange {
			command.By = c.managerOf(t.Event)
		}

	case command.Op == dems.AddEvent && c.first.Level() >= cluster.Level6 && c.oneIn(6):
		command.Capacity, command.CapacityFollows = 0, true

	case command.Op == dems.PutPlan && c.first.Level() >= cluster.Level6 && !c.oneIn(3):
		places := len(naive.Parse(command.Plan.Rows))
		command.Plan.Drawing = new(dems.Drawing)
		for range anyOf(c, []int{places, places, places, places + 1, 0}) { // the right number of positions, too many, or none
			command.Plan.Drawing.Positions = append(command.Plan.Drawing.Positions, dems.Point{c.random.Int32N(999), -7}) // anywhere
		}

	case command.Op == dems.AddEvent && command.Capacity == 20: // 20 is more than any of modelHalls has, and 7 is less
		command.Capacity = anyOf(c, []uint32{7, 20})

	case command.Op == dems.PutOrder && len(carts) > 0 && c.oneIn(4):
		cart := anyOf(c, carts)
		if cart.Customer != command.Customer || cart.ID != command.OrderID {
			command.FromOrder = &dems.OrderKey{Customer: cart.Customer, ID: cart.ID}
		}
		if !c.oneIn(4) {
			items := itemsOf(cart)
			for i := range items {
				items[i].Seats = anyOf(c, []uint32{items[i].Seats, 1 + c.random.Uint32N(4)})
				items[i] = c.oftenWithPlaces(items[i])
			}
			command.By, command.Items = c.shop(), &items
		}
	}
	return command
}

// movedEvening returns commands that fill three events of one title with parties of mixed categories, held orders and
// guests on blocked seats. They then remove the events in turn, which rebooks the guests to the next one.
func (c *comparison) movedEvening() []dems.Command {
	var s scenario
	plan := &dems.Plan{ID: "TOR:mixed"}
	for _, row := range []string{"A", "B", "C"} {
		plan.Rows = append(plan.Rows, dems.PlanRow{Row: row, Category: "stalls", Places: "1,2"},
			dems.PlanRow{Row: row, Category: "wheel", Places: "3"}, dems.PlanRow{Row: row, Category: "box", Places: "4,5"})
	}
	evenings, places := []string{"moved-1", "moved-2", "moved-3"}, naive.Parse(plan.Rows)

	commands := []dems.Command{{Op: dems.PutPlan, By: user(testManager), Plan: plan}}
	for _, name := range evenings {
		commands = append(commands, s.event(name, anyOf(c, []uint32{0, 0, 6}), dems.Details{
			Title: "Moved", Plan: plan.ID, Blocked: dems.PlaceList(c.anyWord("", "/A/3", "/A/2-4", "/A/1-5,/B/1-5")),
			Categories: dems.Categories(c.anyWord("", "", "stalls=3")),
		}))
	}

	for i := range 12 { // each order takes up to four consecutive seats
		var items []dems.Item
		at, first := c.random.IntN(len(evenings)), c.random.IntN(len(places)-3)
		for _, place := range places[first:][:1+c.random.IntN(4)] {
			event := s.item(evenings[at]).Event
			if same := indexOfItem(items, event, place.Category); same >= 0 {
				items[same].Seats, items[same].Places = items[same].Seats+1, items[same].Places+dems.PlaceList(","+place.Name)
			} else {
				items = append(items, dems.Item{Event: event, Seats: 1, Category: place.Category, Places: dems.PlaceList(place.Name)})
			}
			if c.oneIn(8) {
				at = c.random.IntN(len(evenings))
			}
		}

		c.random.Shuffle(len(items), func(a, b int) { items[a], items[b] = items[b], items[a] })
		commands = append(commands, dems.Command{
			Op: dems.PutOrder, By: user(testManager), Customer: s.user(fmt.Sprint("guest", c.random.IntN(6))),
			// Orders at the first event (at is 0) are booked. At later ones, half are held.
			Party: dems.Party{OrderID: fmt.Sprint(i)}, Items: &items, Seconds: anyOf(c, []uint32{0, 600 * uint32(at)}),
		})
	}

	for _, name := range evenings {
		commands = append(commands, s.removal(name, dems.Rebook))
	}
	return c.timed(commands)
}

// halls is what an export says about places.
type halls struct {
	events  map[dems.EventKey]dems.EventBody
	plans   map[dems.PlanID]naive.Plan
	tickets map[uint64]string // each ticket's seat
}

func hallsOf(export []dems.ExportLine) halls {
	h := halls{map[dems.EventKey]dems.EventBody{}, map[dems.PlanID]naive.Plan{}, map[uint64]string{}}
	for _, line := range export {
		switch line.Kind {
		case dems.ExportPlan:
			h.plans[line.Plan.ID] = naive.Parse(line.Plan.Rows)
		case dems.ExportEvent:
			h.events[line.Event.Key] = line.Event.Body()
		case dems.ExportBooking:
			for _, t := range *line.Tickets {
				h.tickets[t.Number] = t.Place
			}
		}
	}
	return h
}

// auditPlaces applies one command alone, and checks its change against the exports before and after it.
func (c *comparison) auditPlaces(command dems.Command) {
	c.t.Helper()
	before := hallsOf(c.exported)
	for _, fact := range factsOf(c.t, c.propose([]dems.Command{command}).Facts) {
		if change, isChange := fact.Change(); isChange && fact.Timed == "" {
			after := hallsOf(c.exported)
			c.auditLimits(&command, before, after)
			c.auditFormerPlaces(&change, before, after)
			c.auditSplits(&change, after)
			if change.FromOrder != nil && change.FromOrder.Customer != change.Customer {
				c.happened["a cart changes its owner"]++
			}
		}
	}
}

// auditLimits checks that an update keeps a capacity or a category's size that a manager has restricted, unless the
// update specifies a new one.
func (c *comparison) auditLimits(command *dems.Command, before, after halls) {
	c.t.Helper()
	if command.Op != dems.AddEvent {
		return
	}

	was, is := before.events[command.Event], after.events[command.Event]
	places, seats := map[string]uint32{}, maps.Collect(is.Categories.All())
	for _, place := range before.plans[was.Plan] {
		places[place.Category]++
	}

	sum := places[""]
	for name, had := range was.Categories.All() {
		sum += had
		if had != places[name] && seats[name] > had && !command.Patch.Changes(dems.ParamCategories) {
			c.t.Fatalf("at %d the categories %s become %s", c.index, was.Categories, is.Categories)
		}
	}
	if is.CapacityFollows {
		c.auditFollowing(&is, after)
	}

	// The old capacity must stay if it was below the number of seats on sale (sum). From level 6 on, a fixed capacity
	// must also stay unless the event gets another plan.
	isStated := c.first.Level() >= cluster.Level6 && was.Capacity > 0 && !was.CapacityFollows
	isLimit := was.Capacity < sum || isStated && (is.Plan == was.Plan || is.Plan == "")
	if isLimit && command.Capacity == 0 && !command.CapacityFollows {
		c.happened["a limit stays"]++
		if is.Capacity != was.Capacity {
			c.t.Fatalf("at %d the limit of %+v becomes %d", c.index, was, is.Capacity)
		}
	}
}

// auditFollowing checks that an automatic capacity equals the seats on sale, or the seats that are taken if those are
// more.
func (c *comparison) auditFollowing(event *dems.EventBody, in halls) {
	c.t.Helper()
	onSale := uint32(0)
	for _, seats := range event.Categories.All() {
		onSale += seats
	}
	if plan := in.plans[event.Plan]; plan.Numbers("") {
		onSale += uint32(len(plan))
		c.happened["a capacity follows a plan without categories"]++
	}

	c.happened["a capacity follows"]++
	if onSale > 0 && event.Capacity != max(onSale, event.Booked+event.Held) {
		c.t.Fatalf("at %d the capacity of %+v does not follow %d seats", c.index, event, onSale)
	}
}

// auditFormerPlaces checks that a change names every ticket whose place changes, with its former place.
func (c *comparison) auditFormerPlaces(change *dems.Change, before, after halls) {
	c.t.Helper()
	named := map[uint64]string{change.Ticket: string(change.FormerPlaces)}
	if change.Exchanged != nil {
		named[change.Exchanged.Number] = string(change.Places)
	}
	for _, a := range change.Affected {
		for i, place := range slices.Collect(a.FormerPlaces.All()) {
			named[(*a.Tickets)[i]] = place
		}
	}
	for _, o := range change.Orders {
		for _, item := range o.Items {
			for i, place := range slices.Collect(item.FormerPlaces.All()) {
				named[item.Tickets[i].Number] = place
			}
		}
	}

	for number, place := range after.tickets {
		if former := before.tickets[number]; former != "" && former != place {
			c.happened["a ticket moves by "+change.Name()]++
			if named[number] != former {
				c.t.Fatalf("at %d ticket %d has left %s, and the change is %s", c.index, number, former, change.AppendJSON(nil, nil))
			}
		}
	}
}

// auditSplits checks that a party is marked as split if, and only if, its seats are not all adjacent.
func (c *comparison) auditSplits(change *dems.Change, after halls) {
	c.t.Helper()
	check := func(key dems.EventKey, places dems.PlaceList, saysSo bool) {
		event, exists := after.events[key]
		if exists && saysSo != after.plans[event.Plan].AreApart(naive.Names(places)) {
			c.t.Fatalf("at %d split is %t for %s in %s", c.index, saysSo, places, change.AppendJSON(nil, nil))
		}
		if saysSo {
			c.happened["a party is split"]++
		}
	}

	if change.Op != dems.CancelEvent && change.Op != dems.ReseatTicket { // a reseating shows only one seat of the party
		check(change.Event, change.Places, change.Split)
	}
	for _, effect := range change.Effects {
		check(effect.Event, effect.Places, effect.Split)
	}
	for _, o := range change.Orders {
		for _, item := range o.Items {
			check(item.Event, item.Places, item.Split)
		}
	}
}
