package frozen

import (
	"time"

	"dems"
	"dems/cluster"
)

// This is the script for feature level 9. It has no assertions, and many of its commands are meant to be rejected: its
// output must equal the log.txt.gz that a release wrote in testdata. story_test.go explains that, and the commands' syntax.
//
// This file also compiles against every release that knows level 9.

func init() { stories[9] = story{chapters: level9Chapters, contents: level9Contents} }

// level9 records the story of level 9.
type level9 struct{ *level8 }

// level9Chapters raises a cluster that has events of level 8, and tells the earlier stories on events, seats, orders,
// tickets and failures again. Then come the chapters that only level 9 has.
func level9Chapters(r *recorder) []func() {
	s := &level9{&level8{&level7{&level6{&level5{newLevel4(r)}}}}}
	r.later = s

	return []func(){
		r.founding, s.level3.beforeRaise, s.level3.raising, s.level4.beforeRaise, s.level4.raising, s.level5.raising,
		s.level6.beforeRaise, s.level6.raising, s.level7.beforeRaise, s.level7.raising,
		s.level8.beforeRaise, s.level8.raising, s.beforeRaise, s.raising,
		r.bookings, r.reads, s.permissions, s.syntax, r.removals, r.keys, r.sessions,
		s.details, s.holds, s.waits, s.windows, s.monthlyLimit, s.boxOfficeRemovals, s.everyKey, s.clocks,
		s.types, s.ownEvents, s.parties, s.partiesWaiting, s.putOrders, s.heldOrders, s.door, s.paidEvents,
		s.orderRemovals, s.newOperations, s.settings,
		s.revisions, s.offers, s.replacements, s.checkOuts, s.plans, s.places, s.reseating, s.seatedRemovals,
		s.hallLimits, s.seatSelection, s.reseatedTickets, s.carts, s.companions, s.failures, s.heldBack,
		s.drawings, s.capacities, s.splitParties, s.secondTry, s.buyersHeldBack, s.eventsHeldBack,
		s.ticketTypes, s.typedTickets, s.shrinkingItems, s.lastDay, s.salesWhenOver, s.archiving,
		s.largeGroups, s.looseSearches, s.showDay, s.showEnds, s.clockChanges, s.ticketSearches,
		s.lateScans, s.doorLists, s.eventEnds, s.skippedNumbers,
	}
}

// level9Contents lists the texts that the log must contain: those of level 7, and what level 9 adds. Those of level 8
// don't all apply, because level 9 calculates the end of an event differently.
func level9Contents(expect func(format string, arguments ...any)) {
	level7Contents(expect)
	for _, text := range []string{
		"The level is raised to 9", "has not begun level 9", "result checkOut other_check_in", "result undoCheckIn other_check_in",
		"door list upgrade_required", "door list offline_doors_disabled", "door list event_not_found", "door list ok with 3 tickets",
		`"Jamboree" lists [jamboree]`, `"Jamboree" lists []`, "ticket numbers were skipped: true",
	} {
		expect("%s", text)
	}
}

// beforeRaise leaves an event of several days whose end time is before its start time. Level 8 ends it on the day after
// endDate, and level 9 on endDate. It also tries the features of level 9, which are rejected.
func (s *level9) beforeRaise() {
	s.do("OTWM0001 addEvent conference/OTW:jamboree date=2040-01-09 endDate=2040-01-11 startTime=18:00 endTime=16:00 " +
		"capacity=9 title=Jamboree")
	s.sendLate("OTWM0001 checkIn conference/OTW:jamboree ticket=1", s.now)
	s.allowOfflineDoors(true)
	s.doorList("conference/OTW:jamboree")
}

func (s *level9) raising() {
	s.raiseTo(cluster.Level9, clusterID(1), codeSecret(9))
	s.query(cluster.Query{Kind: cluster.CatalogueQuery})
	s.doorList("conference/OTW:jamboree")
}

// allowOfflineDoors changes the setting that lets scanners download door lists. KeepsLimit leaves the monthly limit
// unchanged.
func (s *level9) allowOfflineDoors(isOn bool) {
	s.change(cluster.Change{Kind: cluster.PutSettings, Settings: dems.Settings{OfflineDoors: &isOn}, KeepsLimit: true})
}

// sendLate executes line as a scan that an offline scanner made at scannedAt, and uploads now.
func (s *level9) sendLate(line string, scannedAt time.Time) {
	command := s.command(line)
	command.ScannedAt = scannedAt
	s.execute(command)
}

// doorList queries the list of an event's tickets that a scanner uses while it is offline.
func (s *level9) doorList(event string) {
	query := cluster.Query{Kind: cluster.DoorListQuery, Command: dems.Command{Event: s.command("TORM0001 getEvent " + event).Event}}
	s.query(query)

	list, err := cluster.DecodeDoorList(s.machine.Query(&query).Result)
	check(s.t, err)
	s.print("  door list %s with %d tickets", list.Code, len(list.Tickets))
}

// lateScans uploads scans with a plausible time, a future one and one that is too old; the last two are clamped. A late
// check-out or undo applies only to the check-in with the given time, and otherwise fails with other_check_in.
func (s *level9) lateScans() {
	s.do(`
		TORM:ann addEvent play/TOR:cellar date=2039-12-05 capacity=9 seatsPerCustomer=3
		TORC:trio putOrder orderID=trio items=play/TOR:cellar*3`)

	earlier := s.now.Add(-time.Hour)
	s.sendLate("TORD:gate checkIn play/TOR:cellar code=trio#0", earlier)
	s.sendLate("TORD:gate checkIn play/TOR:cellar code=trio#1", s.now.Add(time.Hour))
	s.sendLate("TORD:gate checkIn play/TOR:cellar code=trio#2", s.now.Add(-2*dems.MaxScanAge))
	s.snapshot()

	for _, op := range []string{"checkOut", "undoCheckIn"} {
		s.sendLate("TORM:ann "+op+" play/TOR:cellar ticket=trio#0", s.now)
		s.sendLate("TORM:ann "+op+" play/TOR:cellar ticket=trio#0", earlier)
	}
	s.do("TORD:gate checkOut play/TOR:cellar code=trio#1")
}

// doorLists lists an unused ticket, a guest who is outside and one who is inside.
func (s *level9) doorLists() {
	for _, isOn := range []bool{true, false} {
		s.allowOfflineDoors(isOn)
		s.snapshot()
		s.doorList("play/TOR:cellar")
		s.doorList("play/TOR:nowhere")
	}
}

// eventEnds checks that closing sales and archiving use the same end of an event.
func (s *level9) eventEnds() {
	s.putZone("OTW", "Ottawa", toronto.Zone)
	s.closeAtEnd(true)
	// The event from beforeRaise ends at 16:00 in Ottawa, which is 21:00 UTC.
	for _, moment := range []string{"2040-01-11 20:59:59", "2040-01-11 21:00:00"} {
		s.passTo(moment)
		s.searchEvents("Jamboree")
	}

	// This event starts on 12 January, and runs until 09:00 (14:00 UTC) on the 13th. Only the second attempt archives
	// it.
	s.do("TORM:ann addEvent play/TORE120140 capacity=9 startTime=19:00 endTime=09:00")
	for _, moment := range []string{"2040-01-13 12:30:00", "2040-01-14 12:00:00"} {
		s.passTo(moment)
		s.do("TORM:ann removeEvent play/TORE120140 bookings=archive")
	}
}

// skippedNumbers sells a ticket after a restore. The cluster skips at least a million ticket numbers, so that it
// doesn't reuse those that were issued after the backup.
func (s *level9) skippedNumbers() {
	s.apply(cluster.Entry{Kind: cluster.RestoreEntry, Backup: s.machine.BackupID()})
	s.founding()
	s.raiseTo(cluster.Level9, clusterID(3), codeSecret(3))
	s.do("TORM:ann putOrder for=TORC:next orderID=next items=play/TOR:cellar")
	s.print("  ticket numbers were skipped: %t", s.ticket("next#0") > 1_000_000)
}
