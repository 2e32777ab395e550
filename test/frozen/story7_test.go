package frozen

import (
	"fmt"
	"strings"
	"time"

	"dems"
	"dems/cluster"
	"dems/fsm"
)

// This is the script for feature level 7. It has no assertions, and many of its commands are meant to be rejected: its
// output must equal the log.txt.gz that a release wrote in testdata. story_test.go explains that, and the commands' syntax.
//
// This file also compiles against every release that knows level 7.

func init() { stories[7] = story{chapters: level7Chapters, contents: level7Contents} }

// level7 records the story of level 7.
type level7 struct{ *level6 }

// level7Chapters raises a cluster that has orders of level 6, and tells the earlier stories on events, seats, orders,
// tickets and failures again. Then come the chapters that only level 7 has.
func level7Chapters(r *recorder) []func() {
	s := &level7{&level6{&level5{newLevel4(r)}}}
	r.later = s

	return []func(){
		r.founding, s.level3.beforeRaise, s.level3.raising, s.level4.beforeRaise, s.level4.raising, s.level5.raising,
		s.level6.beforeRaise, s.level6.raising, s.beforeRaise, s.raising,
		r.bookings, r.reads, s.permissions, s.syntax, r.removals, r.keys, r.sessions,
		s.details, s.holds, s.waits, s.windows, s.monthlyLimit, s.boxOfficeRemovals, s.everyKey, s.clocks,
		s.types, s.ownEvents, s.parties, s.partiesWaiting, s.putOrders, s.heldOrders, s.door, s.paidEvents,
		s.orderRemovals, s.newOperations, s.settings,
		s.revisions, s.offers, s.replacements, s.checkOuts, s.plans, s.places, s.reseating, s.seatedRemovals,
		s.hallLimits, s.seatSelection, s.reseatedTickets, s.carts, s.companions, s.failures, s.heldBack,
		s.drawings, s.capacities, s.splitParties, s.secondTry, s.buyersHeldBack, s.eventsHeldBack,
		s.ticketTypes, s.typedTickets, s.shrinkingItems, s.lastDay, s.salesWhenOver, s.archiving,
	}
}

// level7Contents lists the texts that the log must contain: those of level 6, and what level 7 adds. It adds no
// operation.
func level7Contents(expect func(format string, arguments ...any)) {
	level6Contents(expect)
	for _, text := range []string{
		"The level is raised to 7", "result putOrder upgrade_required", "result removeEvent upgrade_required",
		"result putOrder unknown_ticket_type", "result removeEvent not_over", "result previewRemoval not_over",
		`"ticketTypes":["Adult","Child"`, "has the type Child", "parties are regrouped", "has used 1",
		"archived 4 tickets, 1 used, and shortened 2 orders", "result removeEvent precondition_failed",
	} {
		expect("%s", text)
	}
}

// setParameters reads types=A,B as the ticket types of an order's last item.
func (s *level7) setParameters(request *dems.Request, named map[string]string) {
	s.level6.setParameters(request, named)
	if types := named["types"]; types != "" {
		list := `["` + strings.ReplaceAll(types, ",", `","`) + `"]`
		request.Items = strings.TrimSuffix(request.Items, "}]") + `,"ticketTypes":` + list + "}]"
	}
}

// printAdded prints ticket types, how many parties a new plan has split or joined ("regrouped"), and the used tickets
// of removed events.
func (s *level7) printAdded(applied fsm.Applied) {
	s.level6.printAdded(applied)
	for fact, err := range cluster.Facts(applied.Facts) {
		check(s.t, err)
		if len(fact.Regrouped) > 0 {
			s.print("  %d parties are regrouped", len(fact.Regrouped))
		}
		if archived := fact.Result.Archived; archived != nil {
			s.print("  archived %d tickets, %d used, and shortened %d orders", archived.Tickets, archived.Used, len(archived.Orders))
		}
		for _, affected := range fact.Result.Affected {
			if affected.Used != nil && *affected.Used > 0 {
				s.print("  %s has used %d", affected.Customer, *affected.Used)
			}
		}
	}
	if len(applied.Results) == 0 {
		return
	}

	results, err := cluster.DecodeResults(applied.Results)
	check(s.t, err)
	for _, result := range results {
		_, tickets := ticketsOf(&result)
		for _, ticket := range tickets {
			if ticket.TicketType != "" {
				s.print("  ticket %d has the type %s", ticket.Number, ticket.TicketType)
			}
		}
	}
}

// beforeRaise leaves an order without types for an event that is long past. It also tries the features of level 7, which are rejected.
func (s *level7) beforeRaise() {
	s.do(`
		OTWM0001 addEvent conference/OTWM050129 capacity=9 seatsPerCustomer=4
		OTWC:old putOrder orderID=plain items=conference/OTWM050129*2
		OTWM0001 addEvent conference/OTWM050129 ticketTypes=["Adult","Child"]
		OTWC:old putOrder orderID=plain items=conference/OTWM050129*2 types=Adult,Child
		OTWM0001 removeEvent conference/OTWM050129 bookings=archive`)
	s.closeWhenOver(true)
}

// raising gives that order types, and archives its event.
func (s *level7) raising() {
	s.raiseTo(cluster.Level7, clusterID(1), codeSecret(7))
	s.pass(time.Second) // brings the current time into the state
	s.do(`
		OTWM0001 addEvent conference/OTWM050129 ticketTypes=["Adult","Child"]
		OTWC:old putOrder orderID=plain items=conference/OTWM050129*2 types=Adult,Child`)
	s.export("OTW")
	s.do("OTWM0001 removeEvent conference/OTWM050129 bookings=archive")
}

// closeWhenOver changes the setting that closes the sales of past events. KeepsLimit leaves the monthly limit
// unchanged.
func (s *level7) closeWhenOver(isOn bool) {
	s.change(cluster.Change{Kind: cluster.PutSettings, Settings: dems.Settings{CloseWhenOver: &isOn}, KeepsLimit: true})
}

// ticketTypes sells types, changes them, and keeps one that the event no longer lists.
func (s *level7) ticketTypes() {
	const family = "TORC:fay putOrder orderID=family items=play/TOR:typed"
	s.do(`
		TORM:ann addEvent play/TOR:typed date=2036-01-01 plan=TOR:wide seatsPerCustomer=6 ticketTypes=["Adult","Child","Élève"]
		` + family + `*3 types=Adult,Adult,Senior
		` + family + `*3 types=Adult,Adult,Child holdSeconds=600
		TORM:ann listBookings play/TOR:typed state=held`)
	s.snapshot()
	s.do(family + `*3
		` + family + `*3 types=Adult,Élève,Child
		TORM:ann addEvent play/TOR:typed ticketTypes=["Adult","Child"]
		` + family + `*4 types=Adult,Élève,Child,Adult
		` + family + `*5 types=Adult,Élève,Child,Adult,Élève
		TORM:ann addEvent play/TOR:typed-paid date=2036-01-02 capacity=9 seatsPerCustomer=2 paid=true ticketTypes=["Adult","Child"]
		TORS:web putOrder for=TORC:gus orderID=paid items=play/TOR:typed-paid types=Child
		TORC:gus putOrder orderID=paid items=play/TOR:typed-paid types=Adult
		TORS:web putOrder for=TORC:gus orderID=paid items=play/TOR:typed-paid types=Adult
		TORC:fay getOrder orderID=family
		TORM:ann listBookings play/TOR:typed`)
	s.export("TOR")
}

// typedTickets keeps the type of a ticket through everything that can happen to it.
func (s *level7) typedTickets() {
	s.do(`
		TORC:cart putOrder orderID=typed-cart items=play/TOR:typed*2 types=Child,Adult holdSeconds=600
		TORS:web putOrder for=TORC:hal orderID=taken items=play/TOR:typed*2 fromOrder={"customerID":"TORC:cart","orderID":"typed-cart"}
		TORM:ann reseatTicket ticket=family#2 place=Up/B/6
		TORD:gate checkIn play/TOR:typed code=family#2
		TORS:web replaceTicket ticket=taken#0 for=TORC:ida orderID=gift
		TORM:ann addEvent play/TOR:typed-again date=2036-01-03 capacity=20
		TORM:ann previewRemoval play/TOR:typed to=play/TOR:typed-again
		TORM:ann removeEvent play/TOR:typed to=play/TOR:typed-again
		TORC:fay getOrder orderID=family`)
	s.export("TOR")
}

// shrinkingItems reduces an order's seats step by step. Used tickets are kept first, and then those with the requested
// seats and types.
func (s *level7) shrinkingItems() {
	const shrink = "TORC:jo putOrder orderID=fewer items=play/TOR:fewer"
	s.do(`
		TORM:ann addEvent play/TOR:fewer date=2036-02-01 plan=TOR:wide seatsPerCustomer=6 ticketTypes=["Adult","Child"]
		` + shrink + `*5 places=A/1,A/2,A/3,A/4,A/5 types=Adult,Adult,Adult,Child,Adult
		TORD:gate checkIn play/TOR:fewer code=fewer#4
		` + shrink + `*4 places=A/1,A/2,A/3,A/4
		` + shrink + `*3 types=Adult,Child,Adult
		` + shrink + `*2`)
}

// lastDay leaves an event with tickets, holds of a day and a waiting list, an hour before it is over. An event is over
// at 12:00 UTC on the day after its last day, so it can't be archived yet.
func (s *level7) lastDay() {
	s.now = time.Date(2037, 3, 3, 11, 0, 0, 0, time.UTC)
	s.pass(time.Second) // brings the current time into the state
	s.do(`
		TORM:ann addEvent play/TOR:season date=2037-03-01 endDate=2037-03-02 capacity=6 seatsPerCustomer=4
		TORM:ann addEvent play/TOR:next date=2037-09-01 capacity=9 seatsPerCustomer=4
		TORC:kim putOrder orderID=both items=play/TOR:season*2,play/TOR:next
		TORC:lou putOrder orderID=only items=play/TOR:season*2
		TORS:web putOrder for=TORC:max orderID=unpaid items=play/TOR:next,play/TOR:season holdSeconds=86400
		TORS:web holdSeat for=TORC:ned play/TOR:season seconds=86400
		TORC:oda joinWaitlist play/TOR:season
		TORC:pia joinWaitlist play/TOR:season seats=3
		TORD:gate checkIn play/TOR:season code=only#0
		TORM:ann previewRemoval play/TOR:season bookings=archive
		TORM:ann removeEvent play/TOR:season bookings=archive`)
	s.browseOnSale()
}

func (s *level7) browseOnSale() {
	s.query(cluster.Query{Kind: cluster.BrowseQuery, Browse: dems.Browse{Limit: 9, OnSale: true}})
}

// salesWhenOver lets that hour pass, which closes sales. A seat that becomes free goes to the waiting list only once
// the setting is off.
func (s *level7) salesWhenOver() {
	s.closeWhenOver(true)
	s.query(cluster.Query{Kind: cluster.CatalogueQuery})
	s.pass(time.Hour)
	s.browseOnSale()
	s.do(`
		TORC:lou putOrder orderID=only items=play/TOR:season
		TORC:quin bookEvent play/TOR:season`)
	s.snapshot()
	s.closeWhenOver(false)
	s.pass(time.Second)
}

// archiving archives the event, which needs the current version of its guest list. Its ticket codes are invalid for a
// new event with the same ID.
func (s *level7) archiving() {
	const archive = "TORM:ann removeEvent play/TOR:season bookings=archive version="
	outdated := s.guestListVersion("TORM:ann listBookings play/TOR:season")
	s.do("TORD:gate checkOut play/TOR:season code=only#0")
	s.do(fmt.Sprint(archive, outdated))

	s.do("TORM:ann previewRemoval play/TOR:season bookings=archive")
	current := s.guestListVersion("TORM:ann listBookings play/TOR:season")
	s.do(fmt.Sprint(archive, current))

	s.do(`
		TORM:ann addEvent play/TOR:season date=2038-03-01 capacity=6
		TORD:gate checkIn play/TOR:season code=both#0
		TORC:kim getOrder orderID=both
		TORC:max getOrder orderID=unpaid
		TORC:lou getOrder orderID=only`)
	s.export("TOR")
}

func (s *level7) guestListVersion(line string) uint64 {
	answer := s.machine.Query(&cluster.Query{Kind: cluster.OperationQuery, Command: s.command(line)})
	results, err := cluster.DecodeResults(answer.Result)
	check(s.t, err)
	return results[0].Version
}
