package fsm

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"dems"
	"dems/cluster"
	"dems/internal/feature"
	"dems/internal/oracle/naive"
)

// TestTicketTypesAgainstModel is TestUsheringAgainstModel for clusters that are raised to level 7, and whose events and
// items have ticket types. Two events get most of the commands, so that each order is changed many times.
func TestTicketTypesAgainstModel(t *testing.T) {
	wanted := situations([]string{
		"a ticket changes its type", "a newer ticket is kept because of its type", "a used ticket is kept instead of the one on a picked seat",
		"an unlisted type is kept", "a customer may not change paid types", "another plan splits an order", "another plan joins an order",
		"another plan splits a party without an order", "a put drops a drawing", "a ticket moves past a place of another type",
	}, cluster.Level7, cluster.Level7, map[string][]string{
		"putOrder": {"unknown_ticket_type"},
		"a type stays through": {
			"a confirmation", "a takeover", "other places", "a put without types", "reseatTicket", "replaceTicket",
			"a transfer", "removeEvent", "checkIn", "a backup",
		},
	})

	runComparisons(t, minSeeds(2), wanted, func(t *testing.T, seed uint64) *comparison {
		c := newComparison(t, seed)
		c.leaveLevel1(cluster.Level6)
		c.drawsOwn = true
		c.drawsOrders = true
		c.drawsPlaces = true
		c.script = c.allPlans()
		c.steps(10)
		c.applyRaise(cluster.Level7)
		c.compareVersions()

		c.drawsTypes = true
		for round := range 40 {
			c.steps(1)
			for range 25 {
				c.auditTypes(c.timed([]dems.Command{c.atTypedEvenings()})[0])
			}
			if round%20 == 10 && slices.ContainsFunc(c.exported, func(l dems.ExportLine) bool { return l.TicketTypes != "" }) {
				c.restore()
				c.happened["a type stays through a backup"]++
			}
		}
		c.feedConsumer.compare(c.first.Picture())
		return c
	})
}

func typesOf(text string) dems.TicketTypes {
	types, _ := dems.ParseTicketTypes(text)
	return types
}

// withTypes returns a command that often has ticket types. "=1+1" stands for the valid names that aren't plain words.
func (c *comparison) withTypes(command dems.Command) dems.Command {
	if command.Op == dems.AddEvent && command.Patch != nil && c.oneIn(2) {
		details, named := command.Patch.Details, []dems.Parameter{dems.ParamTicketTypes}
		details.TicketTypes = typesOf(c.anyWord("Adult,Child,=1+1", "Adult,Child,=1+1", "Child,Adult", "Adult", ""))
		for p := range dems.AddEvent.Parameters().All() {
			if command.Patch.Changes(p) {
				named = append(named, p)
			}
		}
		command.Patch = dems.NewPatch(details, named...)
	}

	for i, item := range command.OrderItems() {
		var names []string
		for range item.Seats * c.random.Uint32N(2) { // a type for every seat, or for none
			names = append(names, c.anyWord("Adult", "Adult", "Adult", "Child", "Child", "Child", "", "=1+1"))
		}
		(*command.Items)[i].TicketTypes = dems.NewTicketTypes(names...)
	}
	if items := command.OrderItems(); len(items) > 0 && c.model.has(feature.UnlistedTypes) && c.oneIn(8) {
		command.UnlistedTypes = true
		if !c.oneIn(6) {
			command.By = c.managerOf(items[0].Event)
		}
	}
	return command
}

// atTypedEvenings returns a command for one of two events, which have numbered seats and a standing area, the yard.
func (c *comparison) atTypedEvenings() dems.Command {
	var s scenario
	name := c.anyWord("typed-1", "typed-1", "typed-2")
	event, plan := s.item(name).Event, modelPlan(user(testManager).City, anyOf(c, []int{0, 1}))
	details := dems.Details{Title: "Typed", Plan: plan.ID, Categories: "yard=9", Date: days[3], SeatsPerCustomer: 9}
	tickets := filter(c.model.all().Tickets, func(t *dems.Ticket) bool { return t.Event == event })

	switch roll := c.random.IntN(100); {
	case !slices.ContainsFunc(c.model.all().Plans, func(p *dems.Plan) bool { return p.ID == plan.ID }):
		return dems.Command{Op: dems.PutPlan, By: user(testManager), Plan: plan}
	case !c.model.exists(event):
		details.TicketTypes = typesOf("Adult,Child,=1+1")
		return s.event(name, omitCapacity, details)
	case roll < 8:
		details.Paid = c.oneIn(2)
		return c.withTypes(s.event(name, omitCapacity, details, dems.ParamPaid))
	case roll < 10:
		command := s.removal(name, dems.Rebook)
		command.To = s.item(c.anyWord("typed-1", "typed-2")).Event
		return command
	case roll < 14:
		plan = &dems.Plan{ID: "TOR:drawn", Rows: []dems.PlanRow{{Places: c.anyWord("1", "2")}}}
		plan.Drawing = anyOf(c, []*dems.Drawing{nil, {Positions: []dems.Point{{1, 2}}}})
		return dems.Command{Op: dems.PutPlan, By: user(testManager), Plan: plan}
	case roll < 17:
		return s.by(testManager, anyOf(c, []dems.Command{
			s.seats(dems.BookEvent, "dee", name+"*3/stalls"), s.seats(dems.CancelEvent, "dee", name),
		}))
	case roll < 35 && len(tickets) > 0:
		return c.onTypedTicket(anyOf(c, tickets))
	case roll < 40:
		return s.by(testManager, s.orderCommand(dems.CancelOrder, c.anyWord("ann/a", "ann/b", "bob/a")))
	}
	return c.withTypes(c.typedOrder(event))
}

func (c *comparison) onTypedTicket(t dems.Ticket) dems.Command {
	var s scenario
	command := s.ticket(anyOf(c, []dems.Op{dems.ReseatTicket, dems.ReplaceTicket, dems.CheckIn}), testManager, t.Number)
	switch {
	case command.Op == dems.CheckIn:
		command.Event = t.Event
	case command.Op == dems.ReseatTicket:
		command.Place, command.Exchange = anyOf(c, c.model.state.Hall(t.Event).Plan).Name, true
	case c.oneIn(2):
		command.Customer, command.OrderID = s.user(c.anyWord("ann", "bob")), "a"
	}
	return command
}

// typedOrder returns a put of one of three orders. Mostly it changes a little of what the order has.
func (c *comparison) typedOrder(event dems.EventKey) dems.Command {
	var s scenario
	command := s.by(c.anyWord(testShop, testShop, testManager), s.orderCommand(dems.PutOrder, c.anyWord("ann/a", "ann/b", "bob/a")))
	former := orderIn(c.model.state, command.Customer, command.OrderID)
	if former.State != dems.Booked && c.oneIn(2) {
		command.Seconds = 600
	}
	if c.oneIn(6) {
		command.By = command.Customer
	}

	if cart := orderIn(c.model.state, s.user("ann"), "b"); cart.State == dems.Held && command.OrderID == "a" && c.oneIn(2) {
		command.FromOrder, former = &dems.OrderKey{Customer: cart.Customer, ID: cart.ID}, cart
	}
	items := itemsOf(former)
	if items == nil {
		items = []dems.Item{{Event: event, Seats: 3, Category: c.anyWord("stalls", "stalls", "yard")}}
	}

	for i, item := range items {
		own := naive.Names(item.Places)
		item.Seats = max(1, anyOf(c, []uint32{item.Seats, item.Seats, item.Seats - 1, item.Seats + 1, 3}))
		items[i] = c.oftenWithPlaces(item)
		if int(item.Seats) <= len(own) && c.oneIn(3) {
			c.random.Shuffle(len(own), func(a, b int) { own[a], own[b] = own[b], own[a] })
			items[i].Places = dems.NewPlaceList(own[:item.Seats]...)
		}
	}
	command.Items = &items
	return command
}

// auditTypes applies one command alone, and counts what it has done to seats with types. The model and the ledgers have
// checked it by then. It returns the changes.
func (c *comparison) auditTypes(command dems.Command) (changes []dems.Change) {
	c.t.Helper()
	before := c.model.state
	for _, fact := range factsOf(c.t, c.propose([]dems.Command{command}).Facts) {
		note := func(what string, happened bool) {
			if happened {
				c.happened[what]++
			}
		}

		change, isChange := fact.Change()
		if fact.Result.Code == dems.ForbiddenRole && command.Op == dems.PutOrder {
			note("a customer may not change paid types", onlyRetypes(command.OrderItems(), orderIn(before, command.Customer, command.OrderID)))
		}
		if !isChange {
			continue
		}

		changes = append(changes, change)
		isTransfer := change.Replaced != nil && change.Replaced.Customer != change.Customer
		note("a type stays through "+change.Name(), change.TicketType != "")
		note("a type stays through a transfer", change.TicketType != "" && isTransfer)
		note("a put drops a drawing", change.Plan != nil && command.Plan.Drawing == nil && change.Plan.Drawing != nil)
		for _, a := range change.Affected {
			note("a type stays through removeEvent", a.Outcome == dems.Rebooked && a.TicketTypes != "")
		}
		for _, r := range change.Regrouped {
			note("another plan splits an order", r.Split && r.OrderID != "")
			note("another plan joins an order", !r.Split && r.OrderID != "")
			note("another plan splits a party without an order", r.Split && r.OrderID == "")
		}
		for i := range change.OrderItems() {
			c.noteTypedItem(note, &change, i, orderIn(before, command.Customer, command.OrderID))
		}
	}
	return changes
}

// onlyRetypes reports whether items ask for the seats that a booked order has, and for other types.
func onlyRetypes(items []dems.Item, o dems.Order) bool {
	hasSeats := func(asked dems.Item, had dems.OrderItem) bool {
		return asked.Event == had.Event && asked.Category == had.Category && asked.Seats == had.Seats && asked.Places == ""
	}
	hasTypes := func(asked dems.Item, had dems.OrderItem) bool {
		return asked.TicketTypes == "" || asked.TicketTypes.OrNone() == had.TicketTypes
	}
	return o.State == dems.Booked && slices.EqualFunc(items, o.Items, hasSeats) && !slices.EqualFunc(items, o.Items, hasTypes)
}

func (c *comparison) noteTypedItem(note func(string, bool), change *dems.Change, at int, former dems.Order) {
	asked, is := change.OrderItems()[at], change.Orders[0].Items[at]
	isKept := asked.TicketTypes == "" && is.TicketTypes != ""
	note("a type stays through a takeover", isKept && change.FromOrder != nil && former.Items == nil)

	listed := slices.Collect(shownDetails(c.model.event(is.Event)).TicketTypes.All())
	for name := range asked.TicketTypes.All() {
		note("an unlisted type is kept", name != "" && !slices.Contains(listed, name))
	}

	same := indexOfItem(itemsOf(former), is.Event, is.Category)
	if same < 0 {
		return
	}
	was := former.Items[same]
	note("a type stays through a confirmation", isKept && former.State != change.Outcome)
	note("a type stays through a put without types", isKept && former.State == dems.Booked)
	note("a type stays through other places", isKept && is.Seats == was.Seats && is.FormerPlaces != "")

	picked := naive.Names(asked.Places)
	isAllNew := picked != nil && !slices.ContainsFunc(was.Tickets, func(t dems.Ticket) bool { return slices.Contains(picked, t.Place) })
	note("a ticket moves past a place of another type", isAllNew && was.Tickets != nil && is.Tickets[0].Place != picked[0])

	for i, t := range was.Tickets {
		now := slices.IndexFunc(is.Tickets, func(other dems.Ticket) bool { return other.Number == t.Number })
		note("a ticket changes its type", now >= 0 && is.Tickets[now].TicketType != t.TicketType)
		note("a newer ticket is kept because of its type", now >= 0 && now < i && asked.Places == "" && !isCheckedIn(&t))
		note("a used ticket is kept instead of the one on a picked seat", now < 0 && slices.Contains(naive.Names(asked.Places), t.Place))
	}
}

// withTicketTypes returns a putOrder whose first item has some types, and perhaps places.
func (s scenario) withTicketTypes(command dems.Command, types string, places ...string) dems.Command {
	item := &(*command.Items)[0]
	item.TicketTypes, item.Places = typesOf(types), dems.NewPlaceList(places...)
	return command
}

// wantTypes checks the tickets of an order's first item, as in "1 Adult, 3 Child" or "1 Adult /C/1".
func (s scenario) wantTypes(result dems.Result, want string) {
	s.t.Helper()
	var tickets []string
	for _, t := range result.Order.Items[0].Tickets {
		tickets = append(tickets, strings.TrimSpace(fmt.Sprint(t.Number, " ", t.TicketType, " ", t.Place)))
	}
	s.wantText(strings.Join(tickets, ", "), want)
}

// An order with tickets 1 to 3 is reduced to two seats. It keeps a ticket that is checked in, then those with the
// requested types, then the oldest. The remaining tickets get the requested types in order. So of two tickets with one
// type, it prefers the one whose position lets it keep that type.
func TestAnItemShrinksByItsTypes(t *testing.T) {
	for _, c := range []struct {
		had, put string // the types before and in the update; an empty name is a seat without a type
		used     uint64 // the ticket that is checked in, if any
		want     string
	}{
		{had: "Adult,Adult,Child", put: "Adult,Child", want: "1 Adult, 3 Child"},
		{had: "Adult,Child,Adult", put: "Child,Adult", want: "2 Child, 3 Adult"},
		{had: "Adult,Adult,Child", put: "Child,Adult", want: "1 Child, 3 Adult"},
		{had: "Adult,Adult,Child", put: "Adult,Child", used: 2, want: "2 Adult, 3 Child"},
		{had: "Adult,Adult,Child", put: "Student,Child", want: "1 Student, 3 Child"},
		{had: "Child,,", put: ",", want: "2, 3"},
		{had: "Adult,Child,Student", put: "", want: "1 Adult, 2 Child"},
	} {
		s := level7Scenario(t)
		s.ok(s.event("pan", 9, dems.Details{TicketTypes: typesOf("Adult,Child,Student")}))
		s.ok(s.withTicketTypes(s.bookOrder("ann/o1", "pan*3"), c.had))
		if c.used != 0 {
			s.ok(s.scan("pan", s.ticketCode("ann", c.used)))
		}
		s.wantTypes(s.ok(s.withTicketTypes(s.bookOrder("ann/o1", "pan*2"), c.put)), c.want)
	}
}

// typedHall returns a scenario with the event pan, which has the places 1 to 9 of row C and three types.
func typedHall(t *testing.T) scenario {
	s := level7Scenario(t)
	s.ok(s.plan("TOR:hall", dems.PlanRow{Row: "C", Places: "1-9"}))
	s.ok(s.event("pan", 9, dems.Details{Plan: "TOR:hall", TicketTypes: typesOf("Adult,Child,Student")}))
	return s
}

// An order starts as "1 Adult /C/1, 2 Adult /C/2, 3 Child /C/3", and is updated to other seats and types. A ticket that
// is checked in is always kept. A ticket that has to move prefers a seat with its own type.
func TestTicketsKeepTheirTypesAtPickedPlaces(t *testing.T) {
	for _, c := range []struct {
		places, types string
		used          uint64 // the ticket that is checked in, if any
		want          string
	}{
		{places: "2 3", types: "Adult,Child", used: 1, want: "1 Adult /C/2, 3 Child /C/3"},
		{places: "2 9", types: "Adult,Child", used: 1, want: "1 Adult /C/2, 3 Child /C/9"},
		{places: "2 3", types: "Student,Child", used: 1, want: "1 Student /C/2, 3 Child /C/3"},
		{places: "1 2", types: "Adult,Child", want: "1 Adult /C/1, 2 Child /C/2"},
		{places: "7 8 9", types: "Child,Adult,Adult", want: "1 Adult /C/8, 2 Adult /C/9, 3 Child /C/7"},
		{places: "9 8", types: "Child,Adult", want: "1 Adult /C/8, 3 Child /C/9"},
		{places: "6 7 8 9", types: "Child,Student,Adult,Child", want: "1 Adult /C/8, 2 Student /C/7, 3 Child /C/6, 4 Child /C/9"},
	} {
		s := typedHall(t)
		put := func(places, types string) dems.Result {
			names := strings.Fields(places)
			for i := range names {
				names[i] = "/C/" + names[i]
			}
			return s.ok(s.withTicketTypes(s.bookOrder("ann/o1", fmt.Sprint("pan*", len(names))), types, names...))
		}

		put("1 2 3", "Adult,Adult,Child")
		if c.used != 0 {
			s.ok(s.scan("pan", s.ticketCode("ann", c.used)))
		}
		s.wantTypes(put(c.places, c.types), c.want)
	}
}

func TestATakeoverPrefersTheTypesOfTheCart(t *testing.T) {
	s := level7Scenario(t)
	s.ok(s.event("pan", 9, dems.Details{TicketTypes: typesOf("Adult,Child")}))
	s.ok(s.holdOrder("ann/o1", 10*time.Minute, "pan*1"), s.withTicketTypes(s.holdOrder("ann/cart", 10*time.Minute, "pan*2"), "Adult,Child"))

	takeover := s.bookOrder("ann/o1", "pan*2")
	takeover.FromOrder = &dems.OrderKey{Customer: takeover.Customer, ID: "cart"}
	s.wantTypes(s.ok(takeover), "1 Adult, 2 Child")
	s.wantText(s.ok(s.seats(dems.CancelEvent, "ann", "pan")).Party.TicketTypes, "Adult, Child")
}

func TestTicketTypesNeedLevel7(t *testing.T) {
	s := level3Scenario(t)
	s.raiseTo(cluster.Level6)
	s.ok(s.event("pan", 9, dems.Details{}))
	s.wantCode(dems.UpgradeRequired, s.event("pan", omitCapacity, dems.Details{TicketTypes: typesOf("Child")}))
	s.wantCode(dems.UpgradeRequired, s.withTicketTypes(s.bookOrder("ann/o1", "pan*2"), ",")) // even two empty types
}

// An event frees its table of types once no seat has one. In a list such as "Child,", an empty name is a seat without a
// type.
func TestEventsForgetTheirLastTicketType(t *testing.T) {
	s := level7Scenario(t)
	s.ok(s.event("pan", 9, dems.Details{TicketTypes: typesOf("Child")}), s.withTicketTypes(s.holdOrder("ann/o1", 10*time.Minute, "pan*2"), "Child,"))
	s.wantTypes(s.ok(s.bookOrder("ann/o1", "pan*3")), "1 Child, 2, 3")
	s.wantTypes(s.ok(s.withTicketTypes(s.bookOrder("ann/o1", "pan*3"), ",,")), "1, 2, 3")
	if _, e := s.machine.find(s.item("pan").Event); e.types != nil {
		t.Errorf("the event keeps %d types", e.types.Len())
	}
}

func TestAPlanCannotRegroupMoreThanAChangeHolds(t *testing.T) {
	s := level7Scenario(t)
	s.ok(s.plan("TOR:whole", dems.PlanRow{Places: "1-2"}), s.plan("TOR:aisle", dems.PlanRow{Places: "1 | 2"}))
	s.ok(s.event("pan", 2, dems.Details{Plan: "TOR:whole"}), s.event("yard", 9, dems.Details{}), s.bookOrder("ann/o1", "pan*2 yard*2"))

	// The aisle splits Ann's party, so the change has to list her whole order of four seats. A limit of 3 is too low.
	for limit, want := range []dems.Code{dems.PlaceInUse, dems.OK} {
		s.machine.limits.regroupedSeats = 3 + limit
		s.wantText(s.do(s.event("pan", omitCapacity, dems.Details{Plan: "TOR:aisle"}))[0].Code, want.String())
	}
}
