package traffic

import (
	"maps"
	"slices"
	"sync"

	"dems"
	"dems/drill/history"
	"dems/drill/report"
	"dems/internal/oracle/ledger"
)

// audit checks a sale of orders. It keeps three accounts, from the responses to the shop, from the changes and from an
// export, and counts the seats of each itself. It never sees a ticket code. It is safe for concurrent use.
type audit struct {
	stock stock

	mu                        sync.Mutex
	asked                     map[string][]dems.Item // by order ID
	answers, changes, exports *account
	isExported                bool
	counted                   map[dems.EventKey]int // booked seats, as the exported events say
	oversold, partial, door   report.Invariant      // so far
}

// account is the orders of a sale according to one source.
type account struct {
	source   string
	orders   map[string]*dems.Order // held and booked ones, by ID
	taken    map[block]int
	checkIns map[uint64]int // by ticket
}

func newAudit(stock stock) *audit {
	newAccount := func(source string) *account {
		return &account{source, make(map[string]*dems.Order), make(map[block]int), make(map[uint64]int)}
	}

	return &audit{
		stock: stock, asked: make(map[string][]dems.Item), counted: make(map[dems.EventKey]int),
		answers: newAccount("the responses"), changes: newAccount("the change feed"), exports: newAccount("the export"),
		partial: report.Invariant{Name: "orders partly there", Meaning: "Every order is complete. In the responses, the " +
			"change feed and the export, an order must have all the seats that the shop asked for, and a booked " +
			"order must have a ticket for each."},
		door: report.Invariant{Name: "tickets not admitted once", Meaning: "Every ticket was admitted exactly once. Of " +
			"two simultaneous scans, one must succeed and the other must report it. The change feed and the " +
			"export must show that one check-in."},
	}
}

// expect notes what the shop is about to order.
func (a *audit) expect(id string, items []dems.Item) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.asked[id] = items
}

// see checks an order in any response.
func (a *audit) see(order *dems.Order) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.checkWholeLocked(a.answers, order)
}

// confirm records an order that a response has shown as booked. Held orders are not recorded from responses, because no
// response says when they expire.
func (a *audit) confirm(order *dems.Order) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.enterLocked(a.answers, order)
}

// follow takes the next change of the sale.
func (a *audit) follow(c *dems.Change) {
	a.mu.Lock()
	defer a.mu.Unlock()

	for i := range c.Orders {
		a.checkWholeLocked(a.changes, &c.Orders[i])
		a.enterLocked(a.changes, &c.Orders[i])
	}
	if c.Op == dems.CheckIn {
		a.changes.checkIns[c.Ticket]++
	}
}

// export takes the lines of the sale's events.
func (a *audit) export(lines []dems.ExportLine) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.isExported = true

	orders := make(map[string]*dems.Order)
	for _, line := range lines {
		item := dems.OrderItem{Item: dems.Item{Event: line.Event.Key, Seats: line.Count(), Category: line.Category}}
		isOffer := line.Kind == dems.ExportHold && line.OrderID == ""

		switch {
		case line.Kind == dems.ExportEvent:
			a.counted[line.Event.Key] = int(line.Event.Booked)
		case isOffer:
			a.takeLocked(a.exports, item.Item)
		case line.Kind == dems.ExportHold || line.Kind == dems.ExportBooking:
			if orders[line.OrderID] == nil {
				orders[line.OrderID] = &dems.Order{ID: line.OrderID, Customer: line.Customer, State: dems.Held}
			}

			order := orders[line.OrderID]
			if line.Kind == dems.ExportBooking {
				order.State = dems.Booked
			}
			if line.Tickets != nil {
				item.Tickets = *line.Tickets
			}
			order.Items = append(order.Items, item)
		}

		for _, ticket := range item.Tickets {
			if !ticket.CheckedIn.IsZero() {
				a.exports.checkIns[ticket.Number]++
			}
		}
	}

	for _, id := range slices.Sorted(maps.Keys(orders)) {
		a.checkWholeLocked(a.exports, orders[id])
		a.enterLocked(a.exports, orders[id])
	}
}

// scan takes the responses that the doors have got for a ticket.
func (a *audit) scan(ticket uint64, answers []dems.Result) {
	a.mu.Lock()
	defer a.mu.Unlock()

	var passes, refusals []dems.Ticket
	for _, answer := range answers {
		switch answer.Code {
		case dems.OK:
			passes = append(passes, answer.Tickets...)
		case dems.AlreadyCheckedIn:
			refusals = append(refusals, answer.Tickets...)
		}
	}
	a.answers.checkIns[ticket] += len(passes)

	switch {
	case len(answers) < doors: // the drill reports operations without a response
	case len(passes) != 1 || len(refusals) != doors-1:
		a.door.Break("ticket %d was admitted %d times; the door scanners received %s", ticket, len(passes),
			history.JSON(answers))
	case refusals[0].By != passes[0].By || !refusals[0].CheckedIn.Equal(passes[0].CheckedIn):
		a.door.Break("the door scanners disagree on who admitted ticket %d, or when: %s", ticket, history.JSON(answers))
	}
}

func isOpen(order *dems.Order) bool { return order.State == dems.Held || order.State == dems.Booked }

// checkWholeLocked compares an order with what the shop has asked for.
func (a *audit) checkWholeLocked(in *account, order *dems.Order) {
	var asked []dems.Item
	if isOpen(order) {
		asked = a.asked[order.ID]
	}

	isWhole := len(order.Items) == len(asked)
	for _, wanted := range asked {
		tickets := 0
		if order.State == dems.Booked {
			tickets = int(wanted.Seats)
		}

		matches := func(item dems.OrderItem) bool {
			return ledger.Fulfils(item.Item, wanted) && len(item.Tickets) == tickets
		}
		isWhole = isWhole && slices.ContainsFunc(order.Items, matches)
	}

	if !isWhole {
		a.partial.Break("the shop asked for %s, but according to %s it has %s", history.JSON(asked), in.source,
			history.JSON(order))
	}
}

// enterLocked records order in the account, replacing any earlier version, and updates the seat counts.
func (a *audit) enterLocked(in *account, order *dems.Order) {
	if before := in.orders[order.ID]; before != nil {
		for _, item := range before.Items {
			in.taken[block{event: item.Event}] -= int(item.Seats)
			in.taken[block{item.Event, item.Category}] -= int(item.Seats)
		}
		delete(in.orders, order.ID)
	}

	if isOpen(order) {
		in.orders[order.ID] = order
		for _, item := range order.Items {
			a.takeLocked(in, item.Item)
		}
	}
}

// takeLocked counts seats against their event and their category.
func (a *audit) takeLocked(in *account, item dems.Item) {
	for _, b := range []block{{event: item.Event}, {item.Event, item.Category}} {
		in.taken[b] += int(item.Seats)
		if in.taken[b] > a.stock[b] {
			a.oversold.Break("according to %s, %d seats of %s are taken, but it has only %d", in.source, in.taken[b], b, a.stock[b])
		}
	}
}

// seat is what a ticket is for.
type seat struct {
	block
	order    string
	customer dems.UserID
	place    string
}

// sold returns the seats of the booked orders by their tickets. Two seats with one ticket or place break the invariant.
func (in *account) sold(once *report.Invariant) map[uint64]seat {
	seats, sitting := make(map[uint64]seat), make(map[seat]uint64)
	for _, order := range in.orders {
		for _, item := range order.Items {
			for _, ticket := range item.Tickets {
				if other, isSold := seats[ticket.Number]; isSold {
					once.Break("according to %s, ticket %d is in both %s and %s", in.source, ticket.Number, other.order, order.ID)
				}
				seats[ticket.Number] = seat{block{item.Event, item.Category}, order.ID, order.Customer, ticket.Place}

				place := seat{block: block{event: item.Event}, place: ticket.Place}
				if other, isTaken := sitting[place]; isTaken && ticket.Place != "" {
					once.Break("according to %s, tickets %d and %d both have seat %q", in.source, other, ticket.Number, ticket.Place)
				}
				sitting[place] = ticket.Number
			}
		}
	}
	return seats
}

// findings compares the accounts, and adds all that the audit has found to the traffic's findings. In a sale that
// is over, every seat has to be sold.
func (a *audit) findings(found []report.Invariant, isOver bool) []report.Invariant {
	a.mu.Lock()
	defer a.mu.Unlock()

	once := report.Invariant{Name: soldOnce, Meaning: "Every seat was sold exactly once. The responses, the change feed " +
		"and the export must have the same tickets in the same orders, and the events must show that number."}
	door := a.door
	others := []*account{a.changes}
	if a.isExported {
		others = append(others, a.exports)
	}

	told := a.answers.sold(&once)
	for _, other := range others {
		has := other.sold(&once)
		for _, number := range slices.Sorted(maps.Keys(told)) {
			if has[number] != told[number] {
				found[lost].Break("the shop has ticket %d in %s, unlike %s", number, told[number].order, other.source)
			}
			if passes := a.answers.checkIns[number]; other.checkIns[number] != passes {
				door.Break("ticket %d was admitted %d times, but according to %s %d times", number, passes, other.source,
					other.checkIns[number])
			}
		}
		for _, number := range slices.Sorted(maps.Keys(has)) {
			if _, isTold := told[number]; !isTold {
				once.Break("according to %s, %s has ticket %d, which the shop never received", other.source, has[number].order, number)
			}
		}
	}

	for event, booked := range a.counted {
		all := block{event: event}
		sold := a.answers.taken[all]
		isShort := isOver && sold < a.stock[all]
		if booked != sold || isShort {
			once.Break("of %d seats %s has %d booked, and %d were acknowledged", a.stock[all], event, booked, sold)
		}
	}

	found[oversold].Broken += a.oversold.Broken
	found[oversold].Examples = slices.Concat(found[oversold].Examples, a.oversold.Examples)
	return append(found, once, a.partial, door)
}
