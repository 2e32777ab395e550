package fsm

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"dems"
	"dems/cluster"
	"dems/internal/oracle/naive"
)

// TestTicketTypesAgainstModel is TestUsheringAgainstModel for clusters that are raised to level 7, and whose events and
// items have ticket types. Two evenings get most of the commands, so that each order goes through much.
func TestTicketTypesAgainstModel(t *testing.T) {
	wanted := situations([]string{
		"a ticket changes its type", "a younger ticket stays for its type", "a used ticket stays before a picked one",
		"an unlisted type is kept", "a payer keeps its types", "another plan splits an order", "another plan joins an order",
		"another plan splits a party without an order", "a put drops a drawing", "a ticket moves past a place of another type",
	}, 7, 7, map[string][]string{
		"putOrder": {"unknown_ticket_type"},
		"a type stays through": {
			"a confirmation", "a takeover", "other places", "a put without types", "reseatTicket", "replaceTicket",
			"a transfer", "removeEvent", "checkIn", "a backup",
		},
	})

	playClusters(t, 2, wanted, func(t *testing.T, seed uint64) *comparison {
		c := newComparison(t, seed)
		c.raise(cluster.Level6)
		c.drawsOwn, c.drawsOrders, c.drawsPlaces = true, true, true
		c.script = c.allPlans()
		c.steps(10)
		c.orderRaise(cluster.Level7)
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
		c.follower.compare(c.first.Picture())
		return c
	})
}

func typesOf(text string) dems.TicketTypes {
	types, _ := dems.ParseTicketTypes(text)
	return types
}

// withTypes returns a command that often has ticket types.
func (c *comparison) withTypes(command dems.Command) dems.Command {
	if command.Op == dems.AddEvent && command.Patch != nil && c.oneIn(2) {
		details, named := command.Patch.Details, []dems.Parameter{dems.ParamTicketTypes}
		details.TicketTypes = typesOf(c.word("Adult,Child,=1+1", "Adult,Child,=1+1", "Child,Adult", "Adult", ""))
		for p := range dems.AddEvent.Parameters().All() {
			if command.Patch.Changes(p) {
				named = append(named, p)
			}
		}
		command.Patch = dems.NewPatch(details, named...)
	}

	for i, item := range command.OrderItems() {
		var names []string
		for range item.Seats * c.random.Uint32N(2) {
			names = append(names, c.word("Adult", "Adult", "Adult", "Child", "Child", "Child", "", "=1+1"))
		}
		(*command.Items)[i].TicketTypes = dems.NewTicketTypes(names...)
	}
	return command
}

// atTypedEvenings returns a command for one of two evenings, which have a hall and a standing area.
func (c *comparison) atTypedEvenings() dems.Command {
	var s till
	name := c.word("typed-1", "typed-1", "typed-2")
	event, plan := s.item(name).Event, modelPlan(user(tillManager).City, anyOf(c, []int{0, 1}))
	details := dems.Details{Title: "Typed", Plan: plan.ID, Categories: "yard=9", Date: days[3], SeatsPerCustomer: 9}
	tickets := those(c.model.all().Tickets, func(t *dems.Ticket) bool { return t.Event == event })

	switch roll := c.random.IntN(100); {
	case !slices.ContainsFunc(c.model.all().Plans, func(p *dems.Plan) bool { return p.ID == plan.ID }):
		return dems.Command{Op: dems.PutPlan, By: user(tillManager), Plan: plan}
	case !c.model.exists(event):
		details.TicketTypes = typesOf("Adult,Child,=1+1")
		return s.event(name, 0, details)
	case roll < 8:
		details.Paid = c.oneIn(2)
		return c.withTypes(s.event(name, 0, details, dems.ParamPaid))
	case roll < 10:
		command := s.removal(name, dems.Rebook)
		command.To = s.item(c.word("typed-1", "typed-2")).Event
		return command
	case roll < 14:
		plan = &dems.Plan{ID: "TOR:drawn", Rows: []dems.PlanRow{{Places: c.word("1", "2")}}}
		plan.Drawing = anyOf(c, []*dems.Drawing{nil, {Positions: []dems.Point{{1, 2}}}})
		return dems.Command{Op: dems.PutPlan, By: user(tillManager), Plan: plan}
	case roll < 17:
		return s.by(tillManager, anyOf(c, []dems.Command{
			s.seats(dems.BookEvent, "dee", name+"*3/stalls"), s.seats(dems.CancelEvent, "dee", name),
		}))
	case roll < 35 && len(tickets) > 0:
		return c.onTypedTicket(anyOf(c, tickets))
	case roll < 40:
		return s.by(tillManager, s.about(dems.CancelOrder, c.word("ann/a", "ann/b", "bob/a")))
	}
	return c.withTypes(c.typedOrder(event))
}

func (c *comparison) onTypedTicket(t dems.Ticket) dems.Command {
	var s till
	command := s.ticket(anyOf(c, []dems.Op{dems.ReseatTicket, dems.ReplaceTicket, dems.CheckIn}), tillManager, t.Number)
	switch {
	case command.Op == dems.CheckIn:
		command.Event = t.Event
	case command.Op == dems.ReseatTicket:
		command.Place, command.Exchange = anyOf(c, c.model.state.Hall(t.Event).Plan).Name, true
	case c.oneIn(2):
		command.Customer, command.OrderID = s.user(c.word("ann", "bob")), "a"
	}
	return command
}

// typedOrder returns a put of one of three orders. Mostly it changes a little of what the order has.
func (c *comparison) typedOrder(event dems.EventKey) dems.Command {
	var s till
	command := s.by(c.word(tillShop, tillShop, tillManager), s.about(dems.PutOrder, c.word("ann/a", "ann/b", "bob/a")))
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
		items = []dems.Item{{Event: event, Seats: 3, Category: c.word("stalls", "stalls", "yard")}}
	}

	for i, item := range items {
		own := naive.Names(item.Places)
		item.Seats = max(1, anyOf(c, []uint32{item.Seats, item.Seats, item.Seats - 1, item.Seats + 1, 3}))
		if items[i] = c.placed(item); int(item.Seats) <= len(own) && c.oneIn(3) {
			c.random.Shuffle(len(own), func(a, b int) { own[a], own[b] = own[b], own[a] })
			items[i].Places = dems.NewPlaceList(own[:item.Seats]...)
		}
	}
	command.Items = &items
	return command
}

// auditTypes applies one command alone, and counts what it has done to seats with types. The model and the ledgers have
// checked it by then.
func (c *comparison) auditTypes(command dems.Command) {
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
			note("a payer keeps its types", onlyRetypes(command.OrderItems(), orderIn(before, command.Customer, command.OrderID)))
		}
		if !isChange {
			continue
		}

		isTransfer := change.Replaced != nil && change.Replaced.Customer != change.Customer
		note("a type stays through "+change.Name(), change.TicketType != "")
		note("a type stays through a transfer", change.TicketType != "" && isTransfer)
		note("a put drops a drawing", command.Plan != nil && command.Plan.Drawing == nil && change.Plan.Drawing != nil)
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
		note("a younger ticket stays for its type", now >= 0 && now < i && asked.Places == "" && !isCheckedIn(&t))
		note("a used ticket stays before a picked one", now < 0 && slices.Contains(naive.Names(asked.Places), t.Place))
	}
}

// typed returns a putOrder whose first item has some types, and perhaps places.
func (s till) typed(command dems.Command, types string, places ...string) dems.Command {
	item := &(*command.Items)[0]
	item.TicketTypes, item.Places = typesOf(types), dems.NewPlaceList(places...)
	return command
}

// wantTypes checks the tickets of an order's first item, as in "1 Adult, 3 Child" or "1 Adult /C/1".
func (s till) wantTypes(result dems.Result, want string) {
	s.t.Helper()
	var tickets []string
	for _, t := range result.Order.Items[0].Tickets {
		tickets = append(tickets, strings.TrimSpace(fmt.Sprint(t.Number, " ", t.TicketType, " ", t.Place)))
	}
	s.wantText(strings.Join(tickets, ", "), want)
}

func TestAnItemShrinksByItsTypes(t *testing.T) {
	for _, c := range []struct {
		had, put string
		used     uint64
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
		s := seasonTill(t)
		s.ok(s.event("pan", 9, dems.Details{TicketTypes: typesOf("Adult,Child,Student")}))
		s.ok(s.typed(s.order("ann/o1", 0, "pan*3"), c.had))
		if c.used != 0 {
			s.ok(s.scan("pan", s.code("ann", c.used)))
		}
		s.wantTypes(s.ok(s.typed(s.order("ann/o1", 0, "pan*2"), c.put)), c.want)
	}
}

// typedHall returns a till with the event pan, which has the places 1 to 9 of row C and three types.
func typedHall(t *testing.T) till {
	s := seasonTill(t)
	s.ok(s.plan("TOR:hall", dems.PlanRow{Row: "C", Places: "1-9"}))
	s.ok(s.event("pan", 9, dems.Details{Plan: "TOR:hall", TicketTypes: typesOf("Adult,Child,Student")}))
	return s
}

func TestTicketsKeepTheirTypesAtPickedPlaces(t *testing.T) {
	for _, c := range []struct {
		places, types string
		used          uint64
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
			return s.ok(s.typed(s.order("ann/o1", 0, fmt.Sprint("pan*", len(names))), types, names...))
		}

		put("1 2 3", "Adult,Adult,Child")
		if c.used != 0 {
			s.ok(s.scan("pan", s.code("ann", c.used)))
		}
		s.wantTypes(put(c.places, c.types), c.want)
	}
}

func TestATakeoverPrefersTheTypesOfTheCart(t *testing.T) {
	s := seasonTill(t)
	s.ok(s.event("pan", 9, dems.Details{TicketTypes: typesOf("Adult,Child")}))
	s.ok(s.order("ann/o1", 600, "pan*1"), s.typed(s.order("ann/cart", 600, "pan*2"), "Adult,Child"))

	takeover := s.order("ann/o1", 0, "pan*2")
	takeover.FromOrder = &dems.OrderKey{Customer: takeover.Customer, ID: "cart"}
	s.wantTypes(s.ok(takeover), "1 Adult, 2 Child")
	s.wantText(s.ok(s.seats(dems.CancelEvent, "ann", "pan")).Party.TicketTypes, "Adult, Child")
}

func TestTicketTypesNeedLevel7(t *testing.T) {
	s := newTill(t)
	s.raiseTo(cluster.Level6, 1)
	s.ok(s.event("pan", 9, dems.Details{}))
	s.step(dems.UpgradeRequired, s.event("pan", 0, dems.Details{TicketTypes: typesOf("Child")}))
	s.step(dems.UpgradeRequired, s.typed(s.order("ann/o1", 0, "pan*2"), ","))
}

func TestEventsForgetTheirLastTicketType(t *testing.T) {
	s := seasonTill(t)
	s.ok(s.event("pan", 9, dems.Details{TicketTypes: typesOf("Child")}), s.typed(s.order("ann/o1", 600, "pan*2"), "Child,"))
	s.wantTypes(s.ok(s.order("ann/o1", 0, "pan*3")), "1 Child, 2, 3")
	s.wantTypes(s.ok(s.typed(s.order("ann/o1", 0, "pan*3"), ",,")), "1, 2, 3")
	if _, e := s.machine.find(s.item("pan").Event); e.types != nil {
		t.Errorf("the event keeps %d types", e.types.Len())
	}
}

func TestAPlanCannotRegroupMoreThanAChangeHolds(t *testing.T) {
	s := seasonTill(t)
	s.ok(s.plan("TOR:whole", dems.PlanRow{Places: "1-2"}), s.plan("TOR:aisle", dems.PlanRow{Places: "1 | 2"}))
	s.ok(s.event("pan", 2, dems.Details{Plan: "TOR:whole"}), s.event("yard", 9, dems.Details{}), s.order("ann/o1", 0, "pan*2 yard*2"))

	for limit, want := range []dems.Code{dems.PlaceInUse, dems.OK} {
		s.machine.limits.regroupedSeats = 3 + limit
		s.wantText(s.do(s.event("pan", 0, dems.Details{Plan: "TOR:aisle"}))[0].Code, want.String())
	}
}
