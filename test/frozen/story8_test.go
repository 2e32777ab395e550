package frozen

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"dems"
	"dems/cluster"
)

// This is the script for feature level 8. It has no assertions, and many of its commands are meant to be rejected: its
// output must equal the log.txt.gz that a release wrote in testdata. story_test.go explains that, and the commands' syntax.
//
// This file also compiles against every release that knows level 8.

func init() { stories[8] = story{chapters: level8Chapters, contents: level8Contents} }

// level8 records the story of level 8.
type level8 struct{ *level7 }

// level8Chapters raises a cluster that has events of level 7, and tells the earlier stories on events, seats, orders,
// tickets and failures again. Then come the chapters that only level 8 has.
func level8Chapters(r *recorder) []func() {
	s := &level8{&level7{&level6{&level5{newLevel4(r)}}}}
	r.later = s

	return []func(){
		r.founding, s.level3.beforeRaise, s.level3.raising, s.level4.beforeRaise, s.level4.raising, s.level5.raising,
		s.level6.beforeRaise, s.level6.raising, s.level7.beforeRaise, s.level7.raising, s.beforeRaise, s.raising,
		r.bookings, r.reads, s.permissions, s.syntax, r.removals, r.keys, r.sessions,
		s.details, s.holds, s.waits, s.windows, s.monthlyLimit, s.boxOfficeRemovals, s.everyKey, s.clocks,
		s.types, s.ownEvents, s.parties, s.partiesWaiting, s.putOrders, s.heldOrders, s.door, s.paidEvents,
		s.orderRemovals, s.newOperations, s.settings,
		s.revisions, s.offers, s.replacements, s.checkOuts, s.plans, s.places, s.reseating, s.seatedRemovals,
		s.hallLimits, s.seatSelection, s.reseatedTickets, s.carts, s.companions, s.failures, s.heldBack,
		s.drawings, s.capacities, s.splitParties, s.secondTry, s.buyersHeldBack, s.eventsHeldBack,
		s.ticketTypes, s.typedTickets, s.shrinkingItems, s.lastDay, s.salesWhenOver, s.archiving,
		s.largeGroups, s.looseSearches, s.showDay, s.showEnds, s.clockChanges, s.ticketSearches,
	}
}

// level8Contents lists the texts that the log must contain: those of level 7, and what level 8 adds. searchEvents and
// searchTickets print most of them.
func level8Contents(expect func(format string, arguments ...any)) {
	level7Contents(expect)
	expect("change of kind %d\n", cluster.PutOffsets)
	expect("query of kind %d\n", cluster.TicketQuery)
	for _, text := range []string{
		"The level is raised to 8", "has not begun level 8", "Sales close when an event ends", "Sales do not close when an event ends",
		"search upgrade_required", "search forbidden_role", "search invalid_user_id", "found 0 tickets", "of TORC:Zoe-Li",
		`"miserables" lists []`, `"miserables" lists [mis]`, `"ravel lodz" lists [quartet]`, `"nights" lists [dream]`,
		`"Hamlet" lists [evening late matinee own-end]`, `"Hamlet" lists [evening late own-end]`, `"Hamlet" lists [own-end]`,
		`"Forward" lists []`, `"Back" lists [back]`, `"Back" lists []`, "affected rebooked TORC:early",
	} {
		expect("%s", text)
	}
	expect("found %d tickets", dems.MaxFoundTickets+1) // the extra one shows that there are more
}

// beforeRaise leaves an event whose title has an accent. It also tries the features of level 8, which are rejected.
func (s *level8) beforeRaise() {
	s.do(`
		OTWM0001 addEvent conference/OTW:mis date=2035-01-01 capacity=99 title=Les_Misérables
		OTWM0001 putOrder for=OTWC:class orderID=trip items=conference/OTW:mis*28 overLimit=true`)
	s.closeAtEnd(true)
	s.putOffsets(toronto)
	s.searchEvents("miserables")
	s.searchTickets("OTWM0001", cluster.TicketSearch{Ticket: 1})
}

// raising finds that event without its accent, and a ticket that was sold before the raise.
func (s *level8) raising() {
	s.raiseTo(cluster.Level8, clusterID(1), codeSecret(8))
	s.query(cluster.Query{Kind: cluster.CatalogueQuery})
	s.searchEvents("miserables")
	s.searchTickets("OTWM0001", cluster.TicketSearch{Ticket: 1})
}

// closeAtEnd changes the setting that closes sales when an event ends. KeepsLimit leaves the monthly limit unchanged.
func (s *level8) closeAtEnd(isOn bool) {
	s.change(cluster.Change{Kind: cluster.PutSettings, Settings: dems.Settings{CloseAtEnd: &isOn}, KeepsLimit: true})
}

// toronto has that zone's UTC offsets in 2039. Offsets are in minutes, and From is in minutes since 1970. They are
// written out, so that the log doesn't depend on a time zone database.
var toronto = cluster.ZoneOffsets{Zone: "America/Toronto", Periods: []cluster.ZonePeriod{
	{Offset: -300},
	{From: time.Date(2039, 3, 13, 7, 0, 0, 0, time.UTC).Unix() / 60, Offset: -240},
	{From: time.Date(2039, 11, 6, 6, 0, 0, 0, time.UTC).Unix() / 60, Offset: -300},
}}

func (s *level8) putOffsets(zones ...cluster.ZoneOffsets) {
	s.change(cluster.Change{Kind: cluster.PutOffsets, Offsets: zones})
}

// passTo lets the time pass until a moment in UTC.
func (s *level8) passTo(moment string) {
	at, err := time.Parse(time.DateTime, moment)
	check(s.t, err)
	s.pass(at.Sub(s.now))
}

// searchEvents searches the events that are on sale, and names those that it finds.
func (s *level8) searchEvents(text string) {
	browse := dems.Browse{Limit: 9, Query: text, OnSale: true}
	s.query(cluster.Query{Kind: cluster.BrowseQuery, Browse: browse})

	results, err := cluster.DecodeResults(s.machine.Picture().Browse(&browse).Result)
	check(s.t, err)
	var names []string
	for _, event := range results[0].Events {
		names = append(names, event.Key.ID.Name)
	}
	slices.Sort(names)
	s.print("  %q lists %v", text, names)
}

// searchTickets searches as a user whose clocks show UTC, and names the first ticket that it finds.
func (s *level8) searchTickets(by string, search cluster.TicketSearch) {
	search.By, _ = dems.ParseUserID(by) // an invalid ID is one of the cases
	search.LocalTime = s.now.Truncate(time.Minute)
	search.Words = strings.ToLower(search.Name)
	query := cluster.Query{Kind: cluster.TicketQuery, Search: &search}
	s.query(query)

	results, err := cluster.DecodeResults(s.machine.Query(&query).Result)
	check(s.t, err)
	found := results[0].Tickets
	s.print("  search %s has found %d tickets", results[0].Code, len(found))
	if len(found) > 0 {
		s.print("  the first is ticket %d of %s for %s", found[0].Number, found[0].Customer, found[0].Event)
	}
}

// largeGroups covers overLimit, with which a manager of the event's city exceeds seatsPerCustomer for one request.
// Other limits still apply: the box has 30 seats, and the orders of 27 and 73 seats reach dems.MaxSeats.
func (s *level8) largeGroups() {
	const trip = " putOrder for=TORC:class orderID=trip items=play/TOR:school/"
	s.do(`
		TORM:ann addEvent play/TOR:school date=2039-12-01 capacity=200 categories={"box":30,"stalls":150}
		TORM:ann` + trip + `stalls*28 holdSeconds=600
		TORS:web` + trip + `stalls*28 holdSeconds=600 overLimit=true
		TORC:class` + trip + `stalls*28 holdSeconds=600 overLimit=true
		OTWM0001 putOrder for=OTWC:class orderID=trip items=play/TOR:school/stalls*28 overLimit=true
		TORM:ann` + trip + `box*31 overLimit=true
		TORM:ann` + trip + `stalls*28 holdSeconds=600 overLimit=true key=trip`)
	s.snapshot()
	s.do(`
		TORM:ann` + trip + `stalls*28 holdSeconds=600 overLimit=true key=trip
		TORM:ann` + trip + `stalls*28 holdSeconds=600 key=trip
		TORS:web` + trip + `stalls*28
		TORS:web` + trip + `stalls*26
		TORS:web` + trip + `stalls*27
		TORM:ann` + trip + `box*27 overLimit=true
		TORM:ann putOrder for=TORC:class orderID=second items=play/TOR:school/stalls*73 overLimit=true
		TORM:ann putOrder for=TORC:class orderID=third items=play/TOR:school/stalls overLimit=true`)
}

// looseSearches ignores accents and apostrophes, and the order of words, but not the breve of a Cyrillic letter.
func (s *level8) looseSearches() {
	s.do(`
		TORM:ann addEvent play/TOR:quartet date=2039-12-02 capacity=9 title=Haydn_and_Ravel venue=Łódź_Hall
		TORM:ann addEvent play/TOR:dream date=2039-12-03 capacity=9 title=A_Midsummer_Night's_Dream
		TORM:ann addEvent play/TOR:yoga date=2039-12-04 capacity=9 title=Йога`)
	for _, text := range []string{"ravel lodz", "Night’s Dream", "nights", "'", "n and r", "haydn dream", "йога", "иога"} {
		s.searchEvents(text)
	}
}

// showDay creates five shows on one day in Toronto (UTC-5), and stops a second before the matinee ends at 21:00 UTC.
// The show own-end has an explicit closing time, which overrides its end.
func (s *level8) showDay() {
	s.passTo("2039-01-10 12:00:00")
	s.putOffsets(toronto)
	s.putZone("TOR", "Toronto", toronto.Zone)
	s.closeAtEnd(true)
	s.query(cluster.Query{Kind: cluster.CatalogueQuery})

	const show = " date=2039-01-10 capacity=3 seatsPerCustomer=3 title=Hamlet "
	s.do(`
		TORM:ann addEvent play/TOR:noon` + show + `startTime=11:00 endTime=12:00
		TORM:ann addEvent play/TOR:matinee` + show + `startTime=14:00 endTime=16:00
		TORM:ann addEvent play/TOR:evening` + show + `startTime=20:00
		TORM:ann addEvent play/TOR:late` + show + `startTime=22:00 endTime=02:00
		TORM:ann addEvent play/TOR:own-end` + show + `startTime=09:00 endTime=10:00 closes=720h
		TORC:early bookEvent play/TOR:noon
		TORS:web holdSeat for=TORC:slow play/TOR:matinee seconds=86400
		TORC:Li putOrder orderID=li items=play/TOR:matinee
		TORC:waiting joinWaitlist play/TOR:matinee seats=2`)
	s.passTo("2039-01-10 20:59:59")
	s.searchEvents("Hamlet")
}

// showEnds passes the end of each show. After it, a manager can still sell and a hold can be booked, but the waiting
// list isn't served.
func (s *level8) showEnds() {
	s.passTo("2039-01-10 21:00:00")
	s.searchEvents("Hamlet")
	s.do(`
		TORC:late bookEvent play/TOR:matinee
		TORC:late putOrder orderID=late items=play/TOR:matinee
		TORM:ann bookEvent play/TOR:matinee for=TORC:late
		TORM:ann cancelEvent play/TOR:matinee for=TORC:late
		TORC:slow bookEvent play/TOR:matinee
		TORM:ann cancelEvent play/TOR:matinee for=TORC:slow
		TORM:ann removeEvent play/TOR:matinee bookings=archive
		TORM:ann removeEvent play/TOR:noon`)

	// Without offsets, the nodes assume the time zone in which the day ends last, so the matinee is on sale again.
	s.putOffsets()
	s.searchEvents("Hamlet")
	s.putOffsets(toronto)

	// The evening show has no end time, so it ends at midnight (05:00 UTC). The late one ends at 02:00 (07:00 UTC).
	for _, moment := range []string{"2039-01-11 04:59:59", "2039-01-11 05:00:00", "2039-01-11 06:59:59", "2039-01-11 07:00:00"} {
		s.passTo(moment)
		s.searchEvents("Hamlet")
	}
	s.do("TORM:ann addEvent play/TOR:evening date=2039-01-12")
	s.searchEvents("Hamlet")
}

// clockChanges covers daylight saving time: one show ends at a time that the clocks skip, and one at a time that occurs
// twice. Both close at the later of the possible moments, which is that in UTC-5.
func (s *level8) clockChanges() {
	s.do(`
		TORM:ann addEvent play/TOR:forward date=2039-03-12 capacity=9 title=Forward startTime=22:00 endTime=02:30
		TORM:ann addEvent play/TOR:back date=2039-11-03 endDate=2039-11-05 capacity=9 title=Back startTime=22:00 endTime=01:30`)
	for _, moment := range []string{"2039-03-13 07:29:59", "2039-03-13 07:30:00"} {
		s.passTo(moment)
		s.searchEvents("Forward")
	}
	for _, moment := range []string{"2039-11-06 06:29:59", "2039-11-06 06:30:00"} {
		s.passTo(moment)
		s.searchEvents("Back")
	}
	s.closeAtEnd(false)
	s.searchEvents("Back")
}

// ticketSearches finds tickets by each kind of text. Whole names come before parts, and upcoming events before past ones.
func (s *level8) ticketSearches() {
	s.do(`
		TORC:Zoe-Li putOrder orderID=zoe items=play/TOR:quartet
		TORC:Olivia bookEvent play/TOR:dream
		TORD:gate checkIn play/TOR:quartet code=zoe#0`)
	number := s.ticket("zoe#0")

	for _, by := range []string{"TORM:ann", "TORS:web", "OTWM0001"} {
		for _, search := range []cluster.TicketSearch{
			{Code: s.codes[number]}, {Ticket: number, OrderID: fmt.Sprint(number)}, {OrderID: "li"},
			{Name: "Li"}, {Name: "Li-Zoe"}, {Name: "L"}, {Name: "nobody"},
		} {
			s.searchTickets(by, search)
		}
	}
	for _, by := range []string{"TORD:gate", "TORC:Zoe-Li", "XXXM0001"} {
		s.searchTickets(by, cluster.TicketSearch{Ticket: number})
	}
	s.export("TOR")
}
