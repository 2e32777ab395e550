package frozen

import (
	"fmt"
	"strings"
	"time"

	"dems"
	"dems/cluster"
	"dems/fsm"
)

// This is the script for feature level 5. It has no assertions, and many of its commands are meant to be rejected: its
// output must equal the log.txt.gz that a release wrote in testdata. story_test.go explains that, and the commands' syntax.
//
// This file also compiles against every release that knows level 5.

func init() { stories[5] = story{chapters: level5Chapters, contents: level5Contents} }

// level5 records the story of level 5.
type level5 struct{ *level4 }

// level5Chapters raises a cluster that has places of level 4, and tells the earlier stories on events, seats, orders and
// tickets again. Then come the chapters that only level 5 has.
func level5Chapters(r *recorder) []func() {
	s := &level5{newLevel4(r)}
	r.later = s

	return []func(){
		r.founding, s.level3.beforeRaise, s.level3.raising, s.level4.beforeRaise, s.level4.raising, s.raising,
		r.bookings, r.reads, s.permissions, s.syntax, r.removals, r.keys, r.sessions,
		s.details, s.holds, s.waits, s.windows, s.monthlyLimit, s.boxOfficeRemovals, s.everyKey, s.clocks,
		s.types, s.ownEvents, s.parties, s.partiesWaiting, s.putOrders, s.heldOrders, s.door, s.paidEvents,
		s.orderRemovals, s.newOperations, s.settings,
		s.revisions, s.offers, s.replacements, s.checkOuts, s.plans, s.places, s.reseating, s.seatedRemovals,
		s.hallLimits, s.seatSelection, s.reseatedTickets, s.carts, s.companions, s.failures, s.heldBack,
	}
}

// level5Contents lists the texts that the log must contain: a success of every operation, and the errors that level 5
// adds.
func level5Contents(expect func(format string, arguments ...any)) {
	for op := dems.AddEvent; op <= dems.ReseatTicket; op++ {
		expect("result %s ok\n", op)
		for _, code := range op.Refusals() {
			if op == dems.ReseatTicket || isOfLevel5(op, code) {
				expect("result %s %s\n", op, code)
			}
		}
	}

	for _, text := range []string{
		"The level is raised to 5", " outcome reseated", "is split", "has left the places", "seated apart",
		"incident bug", "result putOrder rate_limited", "result bookEvent internal",
	} {
		expect("%s", text)
	}
}

// printAdded prints which parties (seats that were booked together) are split, that is, not side by side, and which
// have moved.
func (s *level5) printAdded(applied fsm.Applied) {
	s.level4.printAdded(applied)
	for fact, err := range cluster.Facts(applied.Facts) {
		check(s.t, err)
		if fact.Result.Party.Split {
			s.print("  %s is split", fact.Result.Party.Places)
		}
		for _, affected := range fact.Result.Affected {
			if affected.FormerPlaces != "" {
				s.print("  %s has left the places %s", affected.Customer, affected.FormerPlaces)
			}
		}
	}
}

// raising creates an order with separated seats at level 4, and tries two features of level 5. After the raise, the
// order is reported as split.
func (s *level5) raising() {
	s.do(`
		OTWM0001 putPlan planID=OTW:old rows=[{"row":"A","places":"1-4"}]
		OTWM0001 addEvent conference/OTWM030129 plan=OTW:old seatsPerCustomer=4
		OTWC:old putOrder orderID=old items=conference/OTWM030129*2 places=A/1,A/3
		OTWC:old reseatTicket ticket=old#0 place=A/2
		OTWS:web putOrder for=OTWC:new items=conference/OTWM030129 fromOrder={"customerID":"OTWC:old","orderID":"old"}`)
	s.raiseTo(cluster.Level5, clusterID(1), codeSecret(5))
	// Use batch, because do would also send a query, for which release 0.5.0 returns a version that ignores the plan.
	s.batch(s.command("OTWC:old getOrder orderID=old"))
}

// hallLimits changes the seating plans of events, to cover when capacities and categories grow with the plan, and when
// they stay.
func (s *level5) hallLimits() {
	s.do(`
		TORM:ann putPlan planID=TOR:ten rows=[{"row":"A","category":"pit","places":"1-10"}]
		TORM:ann putPlan planID=TOR:twenty rows=[{"row":"A","category":"pit","places":"1-20"}]
		TORM:ann addEvent play/TOR:limit date=2034-01-01 capacity=10 categories={"pit":10,"student":4}
		TORM:ann addEvent play/TOR:limit plan=TOR:ten
		TORM:ann addEvent play/TOR:limit plan=TOR:twenty
		TORM:ann addEvent play/TOR:grows date=2034-01-02 capacity=10 plan=TOR:ten
		TORM:ann addEvent play/TOR:grows categories={"pit":10,"student":4}
		TORM:ann addEvent play/TOR:grows plan=TOR:twenty
		TORM:ann addEvent play/TOR:few date=2034-01-03 plan=TOR:twenty categories={"pit":4} blocked=A/1
		TORM:ann addEvent play/TOR:few plan=TOR:twenty categories={"pit":10}
		MTLM0001 bookEvent play/TOR:few for=TORC:al category=pit places=A/1
		TORM:ann bookEvent play/TOR:few for=TORC:al category=pit places=A/1`)
	s.export("TOR")
}

// seatSelection covers automatic seat selection for parties that sit together or apart, grow and shrink. It then switches to
// a plan with an aisle ("|") between two guests.
func (s *level5) seatSelection() {
	const rest = `{"section":"Up","row":"A","places":"1-6"},{"section":"Up","row":"B","places":"1-6"}]`
	s.do(`
		TORM:ann putPlan planID=TOR:wide rows=[{"row":"A","places":"1-14"},` + rest + `
		TORM:ann putPlan planID=TOR:aisle rows=[{"row":"A","places":"1-7|8-14"},` + rest + `
		TORM:ann addEvent play/TOR:usher date=2034-02-01 plan=TOR:wide seatsPerCustomer=10
		TORC:al putOrder orderID=pair items=play/TOR:usher*2
		TORC:bo bookEvent play/TOR:usher seats=7 apart=true
		TORC:cy putOrder orderID=grows items=play/TOR:usher*2
		TORC:cy putOrder orderID=grows items=play/TOR:usher*7
		TORC:di putOrder orderID=shrinks items=play/TOR:usher*7 apart=true holdSeconds=60
		TORC:di putOrder orderID=shrinks items=play/TOR:usher*2 holdSeconds=60
		TORM:ann addEvent play/TOR:usher plan=TOR:aisle
		TORM:ann listBookings play/TOR:usher`)
	s.batch(s.command("TORC:al getOrder orderID=pair"), s.command("TORC:di getBookingSchedule"))
}

// reseatedTickets moves a ticket to other seats with reseatTicket, and covers each way in which that is rejected.
func (s *level5) reseatedTickets() {
	s.do(`
		TORM:ann addEvent play/TOR:move date=2034-03-01 plan=TOR:ten seatsPerCustomer=4 blocked=A/8-10
		TORC:al putOrder orderID=one items=play/TOR:move/pit places=A/2
		TORC:bo bookEvent play/TOR:move category=pit seats=2 places=A/4,A/5
		TORC:cy holdSeat play/TOR:move category=pit places=A/6
		TORC:di joinWaitlist play/TOR:move category=pit seats=2
		TORC:bo reseatTicket ticket=one#0 place=A/1
		TORD:gate reseatTicket ticket=one#0 place=A/1
		TORC:al reseatTicket ticket=one#0 place=B/1
		TORC:al reseatTicket ticket=one#0 place=A/4
		TORC:al reseatTicket ticket=one#0 place=A/1 key=reseat
		TORC:al reseatTicket ticket=one#0 place=A/1 key=reseat
		TORC:al reseatTicket ticket=one#0 place=A/7 key=reseat
		MTLM0001 reseatTicket ticket=one#0 place=A/4 exchange=true
		TORM:ann reseatTicket ticket=one#0 place=A/6 exchange=true
		TORM:ann reseatTicket ticket=one#0 place=A/4 exchange=true
		TORC:bo getBooking play/TOR:move
		TORC:al putOrder orderID=one items=play/TOR:move/pit places=A/7`)

	command := s.command("TORM:ann reseatTicket place=A/1")
	s.flawed(command)
	command.Ticket = 0
	s.batch(command)
	command.By.City = dems.City{'R', 'I', 'O'} // an unknown city
	s.batch(command)
}

// carts has a customer take over a visitor's held order with fromOrder. It is tried without the shop role, with too
// many seats, successfully, and once the held order is gone.
func (s *level5) carts() {
	const take = ` putOrder for=TORC:al orderID=mine fromOrder={"customerID":"TORC:guest","orderID":"cart"} items=play/TOR:cart/pit`
	s.do(`
		TORM:ann addEvent play/TOR:cart date=2034-04-01 plan=TOR:ten seatsPerCustomer=4 capacity=4
		TORC:guest putOrder orderID=cart items=play/TOR:cart/pit*4 holdSeconds=60
		TORC:di joinWaitlist play/TOR:cart category=pit
		TORC:al` + take + `
		TORS:web` + take + `*5
		TORS:web` + take + `*3
		TORS:web` + take)
}

// companions removes events, so that their guests are reseated at another one. One guest has a blocked seat. The other
// has a wheelchair space with a companion's seat, and later also a held order for the target event.
func (s *level5) companions() {
	const rows = `rows=[{"row":"A","category":"pit","places":"1-3"},{"row":"A","category":"wheel","places":"W"},` +
		`{"row":"B","category":"pit","places":"1-3"},{"row":"B","category":"wheel","places":"W"}]`
	s.do(`
		TORM:ann putPlan planID=TOR:mixed ` + rows + `
		TORM:ann addEvent play/TOR:fri date=2034-05-05 plan=TOR:mixed seatsPerCustomer=6 blocked=A/1
		TORM:ann addEvent play/TOR:sat date=2034-05-06 plan=TOR:mixed seatsPerCustomer=6 blocked=A/1,A/3
		TORM:ann addEvent play/TOR:sun date=2034-05-07 plan=TOR:mixed seatsPerCustomer=6 blocked=A/3,B/3
		TORM:ann bookEvent play/TOR:fri for=TORC:al category=pit places=A/1
		TORC:bo putOrder orderID=both items=play/TOR:fri/wheel,play/TOR:fri/pit places=A/3
		TORM:ann removeEvent play/TOR:fri to=play/TOR:sat
		TORC:bo putOrder orderID=cart items=play/TOR:sun/pit*4 apart=true holdSeconds=60
		TORM:ann previewRemoval play/TOR:sat to=play/TOR:sun
		TORM:ann removeEvent play/TOR:sat to=play/TOR:sun`)
}

// refuse applies a batch of lines as if the one at position, counted from 0, had triggered a bug on a majority of the
// nodes.
func (s *level5) refuse(position int, lines ...string) {
	s.number++
	entry := cluster.Entry{Kind: cluster.BatchEntry, Batch: cluster.Batch{Session: s.session, Number: s.number}}
	for _, line := range lines {
		entry.Batch.Commands = append(entry.Batch.Commands, s.command(line))
	}

	s.applyWith(entry, func(index uint64, data []byte) (fsm.Applied, error) {
		return s.machine.ApplyRefusing(cluster.Refusal{Index: index, Term: 2, Position: position}, data)
	})
}

// failWithBug applies one command as if it had triggered a bug on a majority of the nodes.
func (s *level5) failWithBug(line string) { s.refuse(0, line) }

// failures refuses every operation, a command in the middle of its batch, and one whose key has a result.
func (s *level5) failures() {
	for op := dems.AddEvent; op <= dems.ReseatTicket; op++ {
		s.failWithBug(fmt.Sprint("TORM0001 ", op, " ", everyParameter, ` planID=TOR:any rows=[{"places":"1"}] place=A/1`))
	}

	const book = " bookEvent play/TOR:grows category=pit key=bug"
	s.refuse(1, "TORC:al"+book, "TORC:bo"+book, "TORC:cy"+book)
	s.snapshot()
	s.do("TORC:bo" + book + "\nTORC:cy" + book)
	s.failWithBug("TORC:al" + book)
}

// heldBack has a shop's orders trigger a bug. After three failures, the same request is rejected with rate_limited.
// After five, all orders of that shop are. Both last a minute; see fsm/hold_back.go.
func (s *level5) heldBack() {
	const order = "TORS:web putOrder items=play/TOR:limit/pit for=TORC:"
	for i, buyer := range strings.Fields("al al al bo cy") {
		s.failWithBug(order + buyer)
		s.do(fmt.Sprint(order, "al\n", order, "other", i))
	}
	s.pass(2 * time.Minute)
	s.do(order + "al")
}
