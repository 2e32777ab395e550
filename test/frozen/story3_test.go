package frozen

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"dems"
	"dems/cluster"
	"dems/fsm"
)

// This is the script for feature level 3. It has no assertions, and many of its commands are meant to be rejected: its
// output must equal the log.txt.gz that a release wrote in testdata. story_test.go explains that, and the commands' syntax.
//
// This file also compiles against every release that knows level 3.

func init() { stories[3] = story{chapters: level3Chapters, contents: level3Contents} }

// level3 records the story of level 3.
type level3 struct {
	*level2
	codes  map[uint64]dems.TicketCode // all that results have shown, by ticket
	orders map[string][]dems.Ticket   // the tickets that each order had when a result last showed any, by its ID
}

func newLevel3(r *recorder) *level3 {
	return &level3{level2: &level2{recorder: r}, codes: map[uint64]dems.TicketCode{}, orders: map[string][]dems.Ticket{}}
}

// level3Chapters raises a cluster that has seats of level 2, and tells what the earlier stories have on events and
// seats again: their results and digests differ at level 3. Then come the chapters that only level 3 has.
func level3Chapters(r *recorder) []func() {
	s := newLevel3(r)
	r.later = s
	r.parse = func(request dems.Request) (dems.Command, error) {
		// setParameters adds a default ticket number, but checkIn takes none at level 3. Given is a bit set of
		// parameters.
		if request.Op == dems.CheckIn.String() {
			request.Ticket, request.Given = "", request.Given&^(1<<dems.ParamTicket)
		}
		catalogue := dems.Catalogue{Cities: r.machine.Cities(), AnyType: true}
		return catalogue.Parse(request)
	}

	return []func(){
		r.founding, s.beforeRaise, s.raising,
		r.bookings, r.reads, s.permissions, s.syntax, r.removals, r.keys, r.sessions,
		s.details, s.holds, s.waits, s.windows, s.monthlyLimit, s.boxOfficeRemovals, s.everyKey, s.clocks,
		s.types, s.ownEvents, s.parties, s.partiesWaiting, s.putOrders, s.heldOrders, s.door, s.paidEvents,
		s.orderRemovals, s.settings, s.restoring, s.limits,
	}
}

// level3Contents lists the texts that the log must contain to cover level 3. Each loop ends at the last value of that
// level.
func level3Contents(expect func(format string, arguments ...any)) {
	for _, kind := range []cluster.ChangeKind{cluster.Raise, cluster.PutZone, cluster.PutSettings} {
		expect("change of kind %d\n", kind)
	}
	expect("query of kind %d\n", cluster.CatalogueQuery)

	// As at level 2, the table of operations is that of today.
	for _, op := range dems.Ops() {
		if op.Describe().Level > 3 {
			continue
		}

		expect("result %s ok\n", op)
		for _, code := range op.Refusals() {
			if code != impossibleRefusals[op] && !isOfLevel4(op, code) && !isAboveLevel4(op, code) {
				expect("result %s %s\n", op, code)
			}
		}
	}

	for outcome := dems.Created; outcome <= dems.Undone; outcome++ {
		if outcome != dems.Rebooked {
			expect(" outcome %s\n", outcome)
		}
	}
	for _, text := range []string{
		"affected rebooked", "affected cancelled", "fact expireHold", "fact closeSales",
		"effect booked waitlist", "effect held waitlist", "effect released expired", "effect left monthly_limit",
		"effect left sales_closed", "effect released event_removed", "effect left event_removed",
		"effect released order", "effect left order", "effect left too_many_seats", "effect left unknown_category",
		`"kind":"type"`, `"kind":"event"`, `"kind":"booking"`, `"kind":"hold"`, `"kind":"wait"`, `"checkedIn":"`,
		"ticket 1 has the code", "The level is raised to 3", "has not begun level 3", "there is no city",
		"The monthly limit is", "There is no monthly limit",
	} {
		expect("%s", text)
	}
}

// impossibleRefusals are those of an operation's description that the state machine of level 3 cannot give.
// No entry can hold malformed seats or categories, and it calls all flaws of items malformed.
var impossibleRefusals = map[dems.Op]dems.Code{
	dems.BookEvent: dems.MalformedRequest, dems.SwapEvent: dems.MalformedRequest,
	dems.JoinWaitlist: dems.MalformedRequest, dems.PutOrder: dems.InvalidEventID,
}

// stamp gives every batch with a command above level 1 a time, as a leader does.
func (s *level3) stamp(entry *cluster.Entry) {
	s.level2.stamp(entry)
	if slices.ContainsFunc(entry.Batch.Commands, func(c dems.Command) bool { return c.Level() > 1 }) {
		entry.Time = cluster.Time{AtLeast: s.now, AtMost: s.now.Add(uncertainty)}
	}
}

// required has a value for each parameter of level 3 that an operation needs, so everyParameter still serves all.
var required = map[string]string{"orderID": "any", "items": "tradeshow/TORM010131", "ticket": "1", "code": "1"}

// setParameters also reads these:
//
//	items=TYPE/ID[/CATEGORY][*SEATS],...
//	ticket=NUMBER or ticket=ORDER#INDEX, and the same for the code of that ticket
//	ticket=#INDEX, among those of the last result that has listed tickets outside an order
func (s *level3) setParameters(request *dems.Request, named map[string]string) {
	s.level2.setParameters(request, named)

	op, _ := dems.ParseOp(request.Op)
	for p := range op.Parameters().All() {
		text, given := named[p.String()]
		if !given && required[p.String()] != "" {
			text, given = required[p.String()], true
		}
		if !given || p <= dems.ParamSeconds { // those up to ParamSeconds belong to earlier levels
			continue
		}

		switch p {
		case dems.ParamItems:
			text = itemsOf(text)
		case dems.ParamTicket:
			text = fmt.Sprint(s.ticket(text))
		case dems.ParamCode:
			text = "FORGED" // for a ticket that doesn't exist, as in code=0
			if code, known := s.codes[s.ticket(named["code"])]; known {
				text = code.String()
			}
		}
		request.Give(p, text)
	}
}

func itemsOf(list string) string {
	var items []string
	for item := range strings.SplitSeq(list, ",") {
		item, seats, hasSeats := strings.Cut(item, "*")
		if !hasSeats {
			seats = "1"
		}

		parts := append(strings.Split(item, "/"), "") // the category is optional
		items = append(items,
			fmt.Sprintf(`{"eventType":%q,"eventID":%q,"category":%q,"seats":%s}`, parts[0], parts[1], parts[2], seats))
	}
	return "[" + strings.Join(items, ",") + "]"
}

// ticket returns the number of a ticket that is written as NUMBER, ORDER#INDEX or #INDEX. Indexes count from 0.
func (s *level3) ticket(name string) uint64 {
	order, index, isOfOrder := strings.Cut(name, "#")
	if !isOfOrder {
		number, _ := strconv.ParseUint(name, 10, 64)
		return number
	}

	at, err := strconv.Atoi(index)
	if err != nil || at >= len(s.orders[order]) {
		s.t.Fatalf("there is no ticket %s", name)
	}
	return s.orders[order][at].Number
}

// printAdded writes the code of each ticket when a result first shows it.
func (s *level3) printAdded(applied fsm.Applied) {
	s.level2.printAdded(applied)
	if len(applied.Results) == 0 {
		return
	}

	results, err := cluster.DecodeResults(applied.Results)
	check(s.t, err)
	for _, result := range results {
		order, tickets := ticketsOf(&result)
		if len(tickets) > 0 {
			s.orders[order] = tickets
		}

		for _, ticket := range tickets {
			if ticket.Code != (dems.TicketCode{}) && ticket.Code != s.codes[ticket.Number] {
				s.codes[ticket.Number] = ticket.Code
				s.print("  ticket %d has the code %s", ticket.Number, ticket.Code)
			}
		}
	}
}

// ticketsOf returns the tickets of a result, and the ID of its order if it has one.
func ticketsOf(result *dems.Result) (order string, tickets []dems.Ticket) {
	if result.Order == nil {
		return "", result.Tickets
	}

	for _, item := range result.Order.Items {
		tickets = append(tickets, item.Tickets...)
	}
	return result.Order.ID, tickets
}

// codeSecret returns a secret for generating ticket codes that differs for each number.
func codeSecret(number byte) [16]byte { return [16]byte{0: number, 15: number} }

// raiseTo raises the level. The cluster takes id and secret only if it needs new ones, as it does after a restore.
func (s *level3) raiseTo(level cluster.Level, id cluster.ID, secret [16]byte) {
	change := raise(id, "n1", "n2", "n3")
	change.Level, change.Secret = level, secret
	s.change(change)
}

func (s *level3) putZone(city, name, zone string) {
	named := dems.NamedCity{City: dems.City([]byte(city)), Name: name}
	s.change(cluster.Change{Kind: cluster.PutZone, City: named, Zone: zone})
}

// putLimit sets the monthly limit; nil lifts it.
func (s *level3) putLimit(limit *int) {
	s.change(cluster.Change{Kind: cluster.PutSettings, Settings: dems.Settings{MonthlyLimit: limit}})
}

// eachOp calls do with a command line for each operation up to level 3. The caller has to put a user in front of it.
func eachOp(do func(op dems.Op, line string)) {
	for op := dems.AddEvent; op <= dems.UndoCheckIn; op++ {
		do(op, fmt.Sprint(" ", op, " ", everyParameter))
	}
}

// beforeRaise leaves a booking from level 1, and a booking, a hold, a waiting-list entry and an idempotency key from
// level 2. It also tries the features of level 3, which are rejected.
func (s *level3) beforeRaise() {
	s.do(`
		OTWM0001 addEvent conference/OTWM010129 capacity=9
		MTLC0077 bookEvent conference/OTWM010129`)
	s.change(raise(clusterID(1), "n1", "n2", "n3"))
	s.do(`
		OTWM0001 addEvent conference/OTWM020129 capacity=2 title=Early
		MTLC0077 bookEvent conference/OTWM020129 key=early
		MTLC0078 holdSeat conference/OTWM020129
		MTLC0079 joinWaitlist conference/OTWM020129`)

	var commands []dems.Command
	eachOp(func(_ dems.Op, line string) { commands = append(commands, s.command("TORM:ann"+line)) })
	s.batch(commands...)
	s.putZone("TOR", "", "America/Vancouver")
	s.putLimit(nil)
}

// raising raises the level, which turns the existing bookings into tickets.
func (s *level3) raising() {
	s.raiseTo(cluster.Level3, clusterID(1), codeSecret(1))
	s.raiseTo(cluster.Level3, clusterID(2), codeSecret(2)) // the ID and the secret stay
	s.do(`
		MTLC0077 bookEvent conference/OTWM020129 key=early
		MTLC0077 getBookingSchedule
		OTWD:gate checkIn conference/OTWM010129 code=1
		MTLC0078 releaseHold conference/OTWM020129
		MTLC0079 getBooking conference/OTWM020129`)
	s.export("OTW")
}

func (s *level3) permissions() {
	s.permissionsUpTo(dems.UndoCheckIn)
	eachOp(func(_ dems.Op, line string) {
		s.execute(s.command("MTLS:web"+line), s.command("TORD:gate"+line), s.command("MTLD:gate"+line))
	})
}

// syntax adds the flaws in the parameters of level 3.
func (s *level3) syntax() {
	s.syntaxUpTo(dems.UndoCheckIn)

	eachOp(func(op dems.Op, line string) {
		command := s.command("TORM0001" + line)
		command.Seconds, command.Limit, command.OrderID, command.Ticket = 0, 0, "", 0
		command.Code, command.Label = dems.TicketCode{}, "two\nlines"
		if op.Parameters().Has(dems.ParamTo) {
			command.To = command.Event // although the bookings are to be cancelled
		}
		s.batch(command)
	})

	command := s.command("TORS:web putOrder for=TORC0007 items=seminar/TORM010131")
	(*command.Items)[0].Event.ID.City = dems.City{'V', 'A', 'N'}
	s.batch(command)
}

// everyKey sends each kind of write twice with one idempotency key, and then a different write with that key.
func (s *level3) everyKey() {
	eachOp(func(op dems.Op, line string) {
		if op.Mutates() {
			line = fmt.Sprint("TORM0001", line, " key=", op)
			s.batch(s.command(line), s.command(line), s.command(line+" seminar/TORM020131 orderID=other ticket=2"))
		}
	})
}

// types uses a custom event type before it exists, adds it, and changes labels. A plural means the same type.
func (s *level3) types() {
	s.do(`
		TORM:ann addEvent play/TOR:hamlet capacity=9 date=2032-01-15
		TORS:web putOrder for=TORC:bob items=play/TOR:hamlet
		TORM:ann addType play/
		TORM:ann addType plays/ label=Théâtre
		MTLM0001 addType play/
		TORM:ann addType seminar/ label=Talk`)
	s.query(cluster.Query{Kind: cluster.CatalogueQuery})
}

// ownEvents covers events with custom IDs, changed dates, and events that last several days.
func (s *level3) ownEvents() {
	s.do(`
		TORM:ann addEvent play/TOR:hamlet capacity=9
		TORM:ann addEvent play/TOR:hamlet capacity=9 date=2032-01-15 title=Hamlet startTime=19:30
		TORM:ann addEvent play/TOR:hamlet endDate=2032-01-14
		TORM:ann addEvent play/TORM150132 capacity=9 endDate=2032-01-17
		TORM:ann addEvent seminar/TOR:hamlet capacity=9 date=2032-01-15
		MTLC:auth0|Ab bookEvent play/TOR:hamlet
		MTLC:auth0|Ab bookEvent seminar/TOR:hamlet
		MTLC:auth0|Ab getBooking /TOR:hamlet
		TORM:ann addEvent play/TOR:hamlet date=2032-02-01 venue=Globe
		MTLC:auth0|Ab getBookingSchedule
		TORM:ann listEventAvailability play/`)

	hamlet := s.command("TORM:ann getEvent play/TOR:hamlet").Event
	day, _ := dems.ParseDate("2032-01-16")
	for _, browse := range []dems.Browse{
		{Limit: 9, ID: hamlet.ID},
		{Limit: 1, Type: hamlet.Type, TypeName: hamlet.TypeName},
		{Limit: 9, From: day},
		{Limit: 9, From: day, ShortOnly: true},
	} {
		s.query(cluster.Query{Kind: cluster.BrowseQuery, Browse: browse})
	}
}

// parties books, holds and swaps several seats at once (a party), in categories and without an order.
func (s *level3) parties() {
	s.do(`
		TORM:ann addEvent play/TOR:lear capacity=6 date=2032-03-01 seatsPerCustomer=3 categories={"box":2,"pit":6}
		TORM:ann addEvent play/TOR:othello capacity=9 date=2032-03-02 seatsPerCustomer=2 categories={"pit":9}`)
	for _, op := range []dems.Op{dems.BookEvent, dems.HoldSeat, dems.JoinWaitlist} {
		s.do(fmt.Sprintf(`
			TORC:bob %[1]s play/TOR:lear
			TORC:bob %[1]s play/TOR:lear category=roof
			TORC:bob %[1]s play/TOR:lear category=pit seats=4
			TORC:bob %[1]s play/TOR:lear category=box seats=3`, op))
	}

	s.do(`
		TORC:bob holdSeat play/TOR:lear category=box seats=2
		TORC:bob bookEvent play/TOR:lear category=pit
		TORC:bob bookEvent play/TOR:lear category=box seats=2
		TORC:bob getBooking play/TOR:lear
		TORC:cy bookEvent play/TOR:lear category=pit seats=3
		TORC:cy swapEvent play/TOR:othello old=play/TOR:lear category=pit
		TORC:bob swapEvent play/TOR:othello old=play/TOR:lear category=box
		TORC:bob holdSeat play/TOR:othello category=pit
		TORC:bob swapEvent play/TOR:othello old=play/TOR:lear category=pit
		TORC:bob releaseHold play/TOR:othello
		TORC:bob swapEvent play/TOR:othello old=play/TOR:lear category=pit
		TORM:ann addEvent play/TOR:lear categories={"box":2,"pit":2}
		TORM:ann listBookings play/TOR:lear
		TORS:web getEvent play/TOR:lear`)
}

// partiesWaiting serves parties, and ends the waits that can no longer fit or that an order replaces.
func (s *level3) partiesWaiting() {
	s.do(`
		TORM:ann addEvent play/TOR:faust capacity=3 date=2032-03-03 seatsPerCustomer=3 categories={"box":1,"pit":3}
		TORC:bob bookEvent play/TOR:faust category=pit seats=3
		TORC:cy joinWaitlist play/TOR:faust category=pit seats=3
		TORC:di joinWaitlist play/TOR:faust category=box
		TORC:ed joinWaitlist play/TOR:faust category=pit seats=2
		TORC:flo joinWaitlist play/TOR:faust category=pit seats=2
		TORM:ann listWaitlist play/TOR:faust`)
	s.export("TOR")
	s.snapshot()

	s.do(`
		TORM:ann addEvent play/TOR:faust seatsPerCustomer=2 categories={"pit":3}
		TORC:bob cancelEvent play/TOR:faust
		TORS:web putOrder for=TORC:flo orderID=less items=play/TOR:faust/pit
		TORC:ed getBookingSchedule`)
}

// putOrders sends orders that are rejected, and then creates, retries, updates and cancels one.
func (s *level3) putOrders() {
	s.do(`
		TORM:ann addEvent play/TOR:gala capacity=8 date=2032-04-01 seatsPerCustomer=4 categories={"box":2,"pit":8}
		MTLM0001 addEvent play/MTL:gala capacity=8 date=2032-04-02 seatsPerCustomer=4
		MTLM0001 addEvent play/MTL:later capacity=8 date=2032-04-03 opens=1000h
		TORC:bob putOrder orderID=A items=play/MTL:gala,play/TOR:none
		TORC:bob putOrder orderID=A items=play/MTL:gala,play/TOR:gala/roof
		TORC:bob putOrder orderID=A items=play/MTL:gala,play/MTL:later
		TORC:bob putOrder orderID=A items=play/MTL:gala*5
		TORC:bob putOrder orderID=A items=play/MTL:gala,play/TOR:gala/box*3
		TORC:bob getOrder orderID=A
		TORC:bob cancelOrder orderID=A
		TORC:bob putOrder orderID=A items=play/TOR:gala/box*2,play/TOR:gala/pit,play/MTL:gala*2 key=paid
		TORC:bob putOrder orderID=A items=play/TOR:gala/box*2,play/TOR:gala/pit,play/MTL:gala*2
		TORC:bob putOrder orderID=A items=play/TOR:gala/box*2 holdSeconds=60
		TORC:bob cancelOrder orderID=A state=held
		TORC:bob swapEvent play/TOR:hamlet old=play/MTL:gala
		TORC:bob putOrder orderID=B items=play/TOR:gala/pit`)
	s.snapshot()

	s.do(`
		TORC:bob putOrder orderID=A items=play/TOR:gala/box,play/TOR:gala/pit*2,play/MTL:gala*2
		TORC:bob putOrder orderID=A items=play/TOR:gala/box*2,play/TOR:gala/pit,play/MTL:gala*2 key=paid
		TORS:web getOrder for=TORC:bob orderID=A
		TORC:cy cancelTicket ticket=A#1
		TORC:bob cancelTicket ticket=A#1
		TORC:bob cancelTicket ticket=A#1
		TORS:web cancelTicket ticket=B#0
		TORC:bob getOrder orderID=B
		TORC:bob cancelEvent play/MTL:gala
		TORC:bob getBookingSchedule
		TORC:bob cancelOrder orderID=A`)
}

// heldOrders holds orders, extends and confirms one, and exceeds the number of holds that a customer may have.
func (s *level3) heldOrders() {
	s.do(`
		TORC:cy holdSeat play/MTL:gala seats=2
		TORC:cy putOrder orderID=C items=play/MTL:gala*3,play/TOR:gala/box holdSeconds=3000
		TORC:di putOrder orderID=D items=play/TOR:gala/box holdSeconds=60
		TORC:ed putOrder orderID=E items=play/TOR:gala/pit*2 holdSeconds=60
		TORC:ed cancelOrder orderID=E state=held
		TORC:ed joinWaitlist play/TOR:gala category=box
		TORC:cy releaseHold play/MTL:gala
		TORC:cy bookEvent play/MTL:gala
		TORC:cy swapEvent play/MTL:gala old=play/TOR:lear
		TORC:cy getBookingSchedule
		TORM:ann listBookings play/TOR:gala state=held`)
	s.export("MTL")
	s.snapshot()

	// A customer extends a hold only up to an hour from its beginning.
	s.pass(40 * time.Minute)
	s.do(`
		TORC:di getOrder orderID=D
		TORC:cy putOrder orderID=C items=play/MTL:gala*3,play/TOR:gala/box holdSeconds=3000
		TORS:web putOrder for=TORC:cy orderID=C items=play/MTL:gala*2,play/TOR:gala/box holdSeconds=3000
		TORC:cy putOrder orderID=C items=play/MTL:gala*2,play/TOR:gala/box
		TORM:ann addEvent play/TOR:many capacity=99 date=2032-04-04 seatsPerCustomer=99`)

	var commands []dems.Command
	for i := range dems.MaxHolds + 1 {
		commands = append(commands, s.command(fmt.Sprint("TORC:flo putOrder items=play/TOR:many holdSeconds=9 orderID=", i)))
	}
	s.batch(commands...)
	s.pass(time.Minute)
}

// door checks tickets in, undoes that, and tries to cancel used tickets.
func (s *level3) door() {
	s.do(`
		TORC:gil putOrder orderID=G items=play/TOR:many*3
		TORD:gate checkIn play/TOR:none code=G#2
		TORD:gate checkIn play/TOR:many code=0
		TORD:gate checkIn play/TOR:gala code=G#2
		TORD:gate undoCheckIn play/TOR:none ticket=G#2
		TORD:gate undoCheckIn play/TOR:many ticket=G#2
		TORD:gate checkIn play/TOR:many code=G#2 key=scan
		TORM:ann checkIn play/TOR:many code=G#1`)
	s.export("TOR")
	s.snapshot()

	// Only a manager takes a used ticket back, and an item that shrinks keeps its used tickets.
	s.do(`
		TORD:gate checkIn play/TOR:many code=G#2 key=scan
		TORD:side checkIn play/TOR:many code=G#2
		TORD:side undoCheckIn play/TOR:many ticket=G#1
		TORM:ann listBookings play/TOR:many
		TORC:gil cancelTicket ticket=G#2
		TORC:gil cancelOrder orderID=G
		TORC:gil cancelEvent play/TOR:many
		TORC:gil putOrder orderID=G items=play/MTL:gala
		TORC:gil putOrder orderID=G items=play/TOR:many
		TORM:ann cancelTicket ticket=G#0
		TORD:gate checkIn play/TOR:many code=G#0
		TORC:gil bookEvent play/TOR:many
		TORC:gil getBooking play/TOR:many
		TORD:gate checkIn play/TOR:many code=#0
		TORC:gil swapEvent play/TOR:hamlet old=play/TOR:many`)
}

// paidEvents lets customers hold and wait, and only shops and managers make or take back tickets.
func (s *level3) paidEvents() {
	s.do(`
		TORM:ann addEvent play/TOR:paid capacity=1 date=2032-05-01 paid=true
		TORC:hal bookEvent play/TOR:paid
		TORC:hal putOrder orderID=H items=play/TOR:paid
		TORC:hal putOrder orderID=H items=play/TOR:paid holdSeconds=60
		TORS:web putOrder for=TORC:hal orderID=H items=play/TOR:paid
		TORC:ivy joinWaitlist play/TOR:paid
		TORC:hal cancelOrder orderID=H
		TORC:hal cancelTicket ticket=H#0
		TORC:hal cancelEvent play/TOR:paid
		TORS:web cancelOrder for=TORC:hal orderID=H
		TORC:ivy getBookingSchedule
		TORS:web bookEvent play/TOR:paid for=TORC:ivy
		TORC:ivy swapEvent play/TOR:many old=play/TOR:paid`)
}

// orderRemovals moves seats to a named event and to the next one, within their orders.
func (s *level3) orderRemovals() {
	s.do(`
		TORM:ann addEvent play/TOR:fri capacity=9 date=2032-06-04 title=Run seatsPerCustomer=4
		TORM:ann addEvent play/TOR:sat capacity=3 date=2032-06-05 title=Run seatsPerCustomer=4
		TORM:ann addEvent play/TOR:sun capacity=9 date=2032-06-06 title=Run seatsPerCustomer=4
		TORC:jo putOrder orderID=J items=play/TOR:fri*2,play/TOR:many
		TORC:kim putOrder orderID=K items=play/TOR:fri*2
		TORC:lu putOrder orderID=L items=play/TOR:fri,play/MTL:gala holdSeconds=600
		TORD:gate checkIn play/TOR:fri code=J#0
		TORM:ann previewRemoval play/TOR:fri to=play/TOR:fri
		TORM:ann removeEvent play/TOR:fri to=play/TOR:fri
		TORM:ann removeEvent play/TOR:fri to=play/TOR:none
		TORM:ann previewRemoval play/TOR:fri
		TORM:ann previewRemoval play/TOR:fri to=play/TOR:sat
		TORM:ann removeEvent play/TOR:fri to=play/TOR:sat
		TORD:gate checkIn play/TOR:sat code=J#0
		TORC:jo getOrder orderID=J
		TORM:ann removeEvent play/TOR:sat
		TORC:jo getOrder orderID=J
		TORC:kim getOrder orderID=K
		TORM:ann removeEvent play/TOR:sun bookings=cancel
		TORC:jo getOrder orderID=J`)
}

// settings changes time zones, and then the monthly limit, against an order for two events in other cities.
func (s *level3) settings() {
	s.putZone("VAN", "", "America/Vancouver")
	s.putZone("VAN", "Vancouver", "America/Vancouver")
	s.putZone("MTL", "", "America/Montreal")
	s.putZone("MTL", "", "America/Montreal")

	const twoEvents = "OTWC:mo putOrder orderID=M items=play/TOR:many*2,play/MTL:gala"
	s.putLimit(new(1))
	s.putLimit(new(1))
	s.do(twoEvents)
	s.query(cluster.Query{Kind: cluster.CatalogueQuery})
	s.snapshot()

	s.putLimit(nil)
	s.do(twoEvents)
	s.putLimit(new(0))
	s.do(twoEvents) // it has those seats already
}

// restoring gives later tickets the codes of another secret. The earlier ones stay valid.
func (s *level3) restoring() {
	s.apply(cluster.Entry{Kind: cluster.RestoreEntry, Backup: s.machine.BackupID()})
	s.founding()
	s.raiseTo(cluster.Level3, clusterID(3), codeSecret(3))
	s.do("TORC:nan putOrder orderID=N items=play/TOR:many")
	s.snapshot()

	s.do(`
		TORD:gate checkIn play/TOR:many code=M#0
		TORD:gate checkIn play/TOR:many code=N#0`)
}

// limits overfills the types, and a waiting list.
func (s *level3) limits() {
	s.brief = true
	for i := range dems.MaxTypes {
		s.do(fmt.Sprintf("TORM:ann addType type-%d/", i))
	}
	s.brief = false
	s.do("TORM:ann addType one-more/")

	join := func(i int) dems.Command {
		return s.command(fmt.Sprint("TORS:web joinWaitlist play/TOR:paid for=TORC:w", i))
	}
	var commands []dems.Command
	for i := range dems.MaxWaiting {
		commands = append(commands, join(i))
	}

	s.brief = true
	for batch := range slices.Chunk(commands, cluster.MaxStreamCommands) {
		s.batch(batch...)
	}
	s.brief = false
	s.batch(join(dems.MaxWaiting))
}
