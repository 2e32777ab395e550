package planted

// The bugs of the state machine.
var (
	// LostRecord makes nodes forget batches and idempotency keys at once, so repeated requests are
	// executed again.
	LostRecord = Simulated.add("lost-record",
		before("fsm/keys.go", "var buffer [128]byte // most records fit", "return"),
		before("fsm/session.go", "*b = batch{number: number,", "return"))
	// MonthlyLimit makes nodes count foreign bookings separately and never count down, so customers
	// reach the limit too early.
	MonthlyLimit = Simulated.add("monthly-limit",
		Edit{"fsm/customer.go", "type customer struct {", countMonth + "type customer struct { months map[int]int"},
		after("fsm/booking.go", "counts.gained(c, e, len(numbers))", "c.countMonth(e)"),
		judgeByMonths)
	// FormerMonth makes the monthly limit count an event in the month that it had before its date changed.
	FormerMonth = Simulated.add("former-month",
		before("fsm/seat_key.go", "if seats := c.seatsOf(e); seats > 0", "c.countMonth(former)"),
		judgeByMonths)
	// FixedLimit makes nodes apply the default monthly limit, whatever the settings say.
	FixedLimit = Simulated.add("fixed-limit",
		after("fsm/seat_key.go", ":= s.catalogue.monthlyLimit()", "limit, limited = dems.DefaultMonthlyLimit, true"))
	// AnyTitle makes nodes move the bookings of a removed event with an own ID to events of any title.
	AnyTitle = Simulated.add("any-title", after("fsm/attributes.go", "title() string {", `return ""`))
	// EarlyExpiry makes nodes end holds two seconds before they expire.
	EarlyExpiry = Simulated.add("early-expiry",
		before("fsm/hold.go", "return timer{time: h.expires,", "h.expires -= min(h.expires, 2000)"))
	// OversoldCategory makes nodes leave out the held seats when they count those of a category.
	OversoldCategory = Simulated.add("oversold-category",
		before("fsm/category.go", "return q.seats - q.taken()", "return q.seats - q.booked"),
		skip("fsm/failure.go", `m.fail("%s has %d seats taken in its category %s of %d", e.key, q.taken(), q.name, q.seats)`))
	// PartialOrder makes nodes end only one item of a held order that expires, or whose event is removed.
	PartialOrder = Simulated.add("partial-order", before("fsm/hold.go", "return s.groupsOf(o)", "return []seatGroup{h.group(e)}"))
	// Overtaken makes nodes give a freed seat to the last customer on the waiting list.
	Overtaken = Simulated.add("last-served-first", serveBy("if e.fits(w.wantedSeats) { first = number }"))
	// BlockedLine makes nodes stop serving a waiting list at the first party that does not fit.
	BlockedLine = Simulated.add("blocked-line", serveBy("if e.fits(w.wantedSeats) { first = number }; break"))
	// SmallestFirst makes nodes serve the smallest waiting party that fits, not the first one.
	SmallestFirst = Simulated.add("smallest-first",
		serveBy("if best, found := e.waits.Get(first); e.fits(w.wantedSeats) && (!found || w.seats < best.seats) { first = number }"))
	// SecondScan makes nodes accept a ticket again if another user has checked it in.
	SecondScan = Simulated.add("second-scan",
		before("fsm/door.go", "switch {\n\tcase !isUsed:", "isUsed = isUsed && scan.by == command.By"))
	// SilentTakeover makes nodes leave out of a change that an order has taken a hold over.
	SilentTakeover = Simulated.add("silent-takeover",
		skip("fsm/order_apply.go", "m.pending.effects = append(m.pending.effects, m.release(&takenOver, dems.ReasonOrder))"))
	// ForgetfulExport makes nodes leave out of exports when tickets were checked in.
	ForgetfulExport = Simulated.add("forgetful-export",
		after("fsm/export.go", "new(g.appendTicketViews(nil, line.Places))", "(*line.Tickets)[0].CheckedIn = dems.Ticket{}.CheckedIn"))
	// DoublePlace makes nodes let a request pick a place that is taken.
	DoublePlace = Simulated.add("double-place",
		always("fsm/request_places.go", "slices.Contains(own, place)"),
		skip("fsm/seating.go", `m.fail("a place of %s is taken twice: %q", e.key, e.plan().names(places))`))
	// MissedGap makes nodes leave the waiting list alone when an order moves to other places and opens a gap.
	MissedGap = Simulated.add("missed-gap",
		after("fsm/request.go", "mayLeaveGap := g.event.seating != nil", "mayLeaveGap = false"))
	// VoidCode makes doors take the code of a replaced or cancelled ticket for that of the event's next one.
	VoidCode = Simulated.add("void-code",
		after("fsm/door.go", "g, found := m.findTicket(number)",
			"if !found && number != 0 { for next := range e.bookings.From(number) { g, found = e.ticket(next); break } }"))
	// KeptCode makes nodes give a replacement the number and the code of the ticket that it replaces.
	KeptCode = Simulated.add("kept-code",
		Edit{"fsm/ticket_replacement.go", "number := m.book(g.event, next, 1, places)", `number := old.Number
			if BUG { m.addTickets(g.event, next, g.tickets, places) } else { number = m.book(g.event, next, 1, places) }`})
	// SecondReturn makes nodes forget that a guest who stepped out has returned.
	SecondReturn = Simulated.add("second-return",
		after("fsm/door.go", "result.Outcome = dems.CheckedIn",
			"if result.Again { stored := scan; stored.outside = true; m.setCheckIn(&g, &stored) }"))
	// Unsalted makes nodes ignore the salts of leaders, so a history that goes back issues its codes again.
	Unsalted = Simulated.add("unsalted-codes", skip("fsm/machine.go", "m.useSalt(entry.Salt)"))
)

// countMonth keeps a second count of foreign events, which MonthlyLimit adds to each customer.
const countMonth = `func (c *customer) countMonth(e *event) {
	if c.months == nil { c.months = map[int]int{} }
	if e.key.IsForeign(c.id) { c.months[e.start.month()]++ }
}
`

// judgeByMonths applies the monthly limit to that count, too.
var judgeByMonths = before("fsm/seat_key.go", "return s.customers.counts.hasAtMost(",
	"if len(c.months) > 0 && c.months[e.start.month()] >= limit { return false }")

// serveBy makes a bug choose the wait to serve by a loop over all waits, oldest first.
func serveBy(body string) Edit {
	return after("fsm/wait_queues.go", "next(e *event) (first uint64) {",
		"if !e.full() { for number, w := range e.waits.All() {"+body+"} }; return first")
}
