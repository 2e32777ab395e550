package frozen

import (
	"fmt"
	"time"

	"dems"
	"dems/cluster"
	"dems/fsm"
)

// This is the script for feature level 6. It has no assertions, and many of its commands are meant to be rejected: its
// output must equal the log.txt.gz that a release wrote in testdata. story_test.go explains that, and the commands' syntax.
// setParameters in story3_test.go adds the syntax for tickets: pair#0 is the first ticket of the order "pair".
//
// This file also compiles against every release that knows level 6.

func init() { stories[6] = story{chapters: level6Chapters, contents: level6Contents} }

// level6 records the story of level 6.
type level6 struct{ *level5 }

// level6Chapters raises a cluster that has parties and a failure of level 5, and tells the earlier stories on events,
// seats, orders, tickets and failures again. Then come the chapters that only level 6 has.
func level6Chapters(r *recorder) []func() {
	s := &level6{&level5{newLevel4(r)}}
	r.later = s

	return []func(){
		r.founding, s.level3.beforeRaise, s.level3.raising, s.level4.beforeRaise, s.level4.raising, s.level5.raising,
		s.beforeRaise, s.raising,
		r.bookings, r.reads, s.permissions, s.syntax, r.removals, r.keys, r.sessions,
		s.details, s.holds, s.waits, s.windows, s.monthlyLimit, s.boxOfficeRemovals, s.everyKey, s.clocks,
		s.types, s.ownEvents, s.parties, s.partiesWaiting, s.putOrders, s.heldOrders, s.door, s.paidEvents,
		s.orderRemovals, s.newOperations, s.settings,
		s.revisions, s.offers, s.replacements, s.checkOuts, s.plans, s.places, s.reseating, s.seatedRemovals,
		s.hallLimits, s.seatSelection, s.reseatedTickets, s.carts, s.companions, s.failures, s.heldBack,
		s.drawings, s.capacities, s.splitParties, s.secondTry, s.buyersHeldBack, s.eventsHeldBack,
	}
}

// level6Contents lists the texts that the log must contain: those of level 5, and what level 6 adds. It adds no
// operation or error code.
func level6Contents(expect func(format string, arguments ...any)) {
	level5Contents(expect)
	for _, text := range []string{
		"The level is raised to 6", "result putPlan upgrade_required", "result addEvent upgrade_required",
		`"drawing":{"positions"`, `"kind":"polygon"`, `"capacityFollows":true`, `"split":true`,
		"is of a split party", "follows to 14", "affected rebooked TORC:first", "affected cancelled TORC:crowd",
		"result cancelOrder rate_limited", "result checkIn rate_limited",
		"result putOrder rate_limited\n  result putOrder unavailable", "result putOrder rate_limited\n  result putOrder ok",
	} {
		expect("%s", text)
	}
}

// printAdded prints automatic capacities, which "follow" the plan and categories, and the tickets of parties that don't
// sit together.
func (s *level6) printAdded(applied fsm.Applied) {
	s.level5.printAdded(applied)
	if len(applied.Results) == 0 {
		return
	}

	results, err := cluster.DecodeResults(applied.Results)
	check(s.t, err)
	for _, result := range results {
		if result.Event.CapacityFollows {
			s.print("  the capacity of %s follows to %d", result.Event.Key, result.Event.Capacity)
		}
		for _, ticket := range result.Tickets {
			if ticket.Split {
				s.print("  ticket %d is of a split party", ticket.Number)
			}
		}
	}
}

// beforeRaise leaves an event whose capacity came from its plan, a booking with separated seats, and a failed command.
// It also tries the features of level 6, which are rejected.
func (s *level6) beforeRaise() {
	s.do(`
		OTWM0001 addEvent conference/OTWM040129 plan=OTW:old seatsPerCustomer=4
		OTWC:old bookEvent conference/OTWM040129 seats=2 places=A/1,A/3
		OTWC:old getBooking conference/OTWM040129
		OTWM0001 listBookings conference/OTWM040129
		OTWM0001 addEvent conference/OTWM040129 capacity=null
		OTWM0001 putPlan planID=OTW:drawn rows=[{"places":"1"}] drawing={"positions":[[0,0]]}`)
	s.failWithBug("OTWC:new bookEvent conference/OTWM040129")
	s.export("OTW")
}

// raising raises the level, after which that capacity is fixed, and that booking is reported as split.
func (s *level6) raising() {
	s.raiseTo(cluster.Level6, clusterID(1), codeSecret(6))
	s.do(`
		OTWC:old getBooking conference/OTWM040129
		OTWC:old getOrder orderID=old
		OTWM0001 listBookings conference/OTWM040129
		OTWM0001 addEvent conference/OTWM040129 categories={"student":3}
		OTWC:new bookEvent conference/OTWM040129`)
	s.export("OTW")
}

// drawings covers a plan's drawing, which positions its seats on the seat map. An upload without a drawing keeps the
// old one if the seats are the same. The drawing can be replaced while the plan is in use. rich has every kind of
// shape.
func (s *level6) drawings() {
	const (
		put   = "MTLM0001 putPlan planID=MTL:drawn rows="
		plain = ` drawing={"positions":[[0,0],[-25,0]]}`
		rich  = ` drawing={"positions":[[0,0],[-1000000,1000000]],"categories":{"b":{},"a":{"label":"Café","color":"#00ff7f"}},` +
			`"shapes":[{"kind":"rectangle","at":[0,-50],"width":90,"height":20,"rotation":-15,"color":"#101010","border":"#ffffff"},` +
			`{"kind":"ellipse","at":[5,5],"width":1,"height":2},{"kind":"polygon","at":[1,2],"points":[[0,0],[-3,4],[5,6]]},` +
			`{"kind":"text","at":[0,-50],"height":12,"text":"Bühne"}]}`
	)

	for _, line := range []string{
		put + `[{"places":"1-2"}]` + plain,
		put + `[{"places":"1|2"}]`,
		put + `[{"places":"2,1"}]`,
		"MTLM0001 addEvent play/MTL:drawn date=2035-01-01 plan=MTL:drawn",
		put + `[{"places":"2,1"}]` + plain,
		put + `[{"places":"2,1"}] drawing=null`,
		put + `[{"places":"2,1"}]` + rich,
		put + `[{"places":"2,1"}]`,
		put + `[{"places":"1-2"}]` + plain,
	} {
		s.do(line)
		s.query(cluster.Query{Kind: cluster.BrowseQuery, Browse: dems.Browse{Limit: 9, Subject: dems.BrowsePlans, Plan: "MTL:drawn"}})
	}

	unfit := s.command(put + `[{"places":"2,1"}]` + plain) // gets one position for two seats, which no front end would send
	unfit.Plan.Drawing.Positions = unfit.Plan.Drawing.Positions[:1]
	s.batch(unfit)
	s.export("MTL")
}

// capacities switches a capacity from automatic to fixed and back (capacity=null), while plans and categories change.
func (s *level6) capacities() {
	s.do(`
		TORM:ann addEvent play/TOR:follows date=2035-02-01 plan=TOR:ten seatsPerCustomer=6
		TORM:ann addEvent play/TOR:follows categories={"pit":10,"student":4}
		TORM:ann addEvent play/TOR:follows capacity=12
		TORM:ann addEvent play/TOR:follows categories={"pit":10,"student":6}
		TORM:ann addEvent play/TOR:follows plan=TOR:twenty
		TORM:ann addEvent play/TOR:follows capacity=null
		TORC:al bookEvent play/TOR:follows category=student seats=6
		TORM:ann addEvent play/TOR:follows categories={"pit":1,"student":6}
		TORM:ann addEvent play/TOR:lifted date=2035-02-02 plan=TOR:ten capacity=10
		TORM:ann addEvent play/TOR:lifted plan=TOR:twenty
		TORM:ann addEvent play/TOR:loose date=2035-02-03 capacity=null categories={"a":2,"b":3}
		TORM:ann addEvent play/TOR:loose categories={"a":2}
		TORM:ann addEvent play/TOR:loose categories=
		TORM:ann addEvent play/TOR:bare date=2035-02-04 capacity=null
		TORM:ann getEvent play/TOR:follows`)
	s.export("TOR")
}

// splitParties separates guests with a new aisle and with reseatTicket. Before and after, it sends every read that
// shows their seats.
func (s *level6) splitParties() {
	const reads = `
		TORC:split getBooking play/TOR:splits
		TORC:split getBookingSchedule
		TORC:held getBookingSchedule
		TORC:pair getOrder orderID=pair
		TORM:ann listBookings play/TOR:splits`
	s.do(`
		TORM:ann addEvent play/TOR:splits date=2035-03-01 plan=TOR:wide seatsPerCustomer=4
		TORC:split bookEvent play/TOR:splits seats=2 places=A/7,A/8
		TORC:held holdSeat play/TOR:splits seats=2 places=A/1,A/3
		TORC:pair putOrder orderID=pair items=play/TOR:splits*2 places=A/10,A/11` + reads + `
		TORM:ann addEvent play/TOR:splits plan=TOR:aisle
		TORC:pair reseatTicket ticket=pair#0 place=A/13` + reads)
	s.export("TOR")
	s.do("TORC:split cancelEvent play/TOR:splits")
}

// secondTry removes an event whose target is filled by a hold of the customer "last". Moving that customer releases the
// hold, so the others get a second try: the two seats of "first" then fit, and the five of "crowd" don't.
func (s *level6) secondTry() {
	s.do(`
		TORM:ann addEvent play/TOR:off date=2035-04-01 capacity=9 seatsPerCustomer=5
		TORM:ann addEvent play/TOR:instead date=2035-04-02 capacity=4 seatsPerCustomer=5
		TORC:crowd bookEvent play/TOR:off seats=5
		TORC:first bookEvent play/TOR:off seats=2
		TORC:last bookEvent play/TOR:off
		TORC:last holdSeat play/TOR:instead seats=4
		TORM:ann previewRemoval play/TOR:off to=play/TOR:instead
		TORM:ann removeEvent play/TOR:off to=play/TOR:instead`)
}

// buyersHeldBack has one customer trigger a bug through several shops, and one ticket at the door. After three
// failures, that customer or ticket is rejected with rate_limited for a minute; see fsm/hold_back.go.
func (s *level6) buyersHeldBack() {
	s.pass(2 * time.Hour) // earlier failures count for an hour
	s.do(`
		TORM:ann addEvent play/TOR:buggy date=2035-05-01 capacity=99
		TORM:ann addEvent play/TOR:sound date=2035-05-02 capacity=99`)

	const order = " putOrder items=play/TOR:buggy for=TORC:"
	for shop := range 4 {
		s.failWithBug(fmt.Sprint("TORS:shop", shop, order, "again"))
	}
	// The shop's next command in the batch is executed only if the batch is marked as independent requests.
	for _, isIndependent := range []bool{false, true} {
		s.number++
		s.apply(cluster.Entry{Kind: cluster.BatchEntry, Batch: cluster.Batch{
			Session: s.session, Number: s.number, Independent: isIndependent,
			Commands: []dems.Command{s.command("TORS:web" + order + "again"), s.command("TORS:web" + order + "next")},
		}})
	}
	for range 2 { // the fourth failure has doubled the minute, so only the second attempt succeeds
		s.pass(70 * time.Second)
		s.do("TORC:again" + order + "again")
	}

	const scan = "TORD:gate checkIn play/TOR:splits code=pair#"
	for range 3 {
		s.failWithBug(scan + "0")
	}
	s.do(scan + "0\n" + scan + "1")
}

// eventsHeldBack has five customers trigger a bug at an event, which holds that operation back for everybody there.
// Customers 0 to 4 fail with an order for two events, which holds back only that combination, until customer 22 fails
// with one of them alone. Customers 10 to 14 fail to cancel. The others show who is held back.
func (s *level6) eventsHeldBack() {
	const both, buggy, sound = "play/TOR:sound,play/TOR:buggy", "play/TOR:buggy", "play/TOR:sound"
	order := func(buyer int, items string) string {
		return fmt.Sprint("TORS:web putOrder orderID=cart for=TORC:buyer", buyer, " items=", items, "\n")
	}
	cancel := func(buyer int) string {
		return fmt.Sprint("TORS:web cancelOrder orderID=cart for=TORC:buyer", buyer, "\n")
	}

	s.pass(2 * time.Hour) // earlier failures count for an hour
	for buyer := range 5 {
		s.do(order(10+buyer, buggy))
		s.failWithBug(order(buyer, both))
	}
	s.snapshot()
	s.do(order(20, both) + order(21, buggy))

	s.failWithBug(order(22, buggy))
	s.do(order(23, buggy) + order(24, sound) + "TORC:walker bookEvent " + buggy)
	s.pass(2 * time.Minute)
	s.do(order(23, buggy))

	for buyer := range 5 {
		s.failWithBug(cancel(10 + buyer))
	}
	s.do(cancel(23) + cancel(24))
}
