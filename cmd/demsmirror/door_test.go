package main

import (
	"testing"
	"time"

	"dems"
)

// TestLateScans sends check-ins an hour after the guests were admitted, as a scanner does that was offline.
func TestLateScans(t *testing.T) {
	s, target := copiedSite(t)
	scan := func(op dems.Op, ticket uint64, at time.Time) {
		s.do(dems.Command{Op: op, Event: seminar("TOR:sky"), Party: dems.Party{Ticket: ticket}, ScannedAt: at})
	}
	admitted := s.now.Add(1234 * time.Millisecond)
	s.wait(time.Hour)

	// The first guest leaves and returns. The second one's scanner has a clock that is ahead. The third check-in is undone.
	scan(dems.CheckIn, 1, admitted)
	scan(dems.CheckOut, 1, admitted)
	scan(dems.CheckIn, 1, admitted.Add(time.Minute))
	scan(dems.CheckIn, 2, s.now.Add(time.Hour))
	scan(dems.CheckIn, 3, admitted)
	scan(dems.UndoCheckIn, 3, admitted)

	s.sync("--verify", target)
	expectRows(t, target, "select checked_in_at from tickets order by number", row(admitted), row(s.now), "")
	expectRows(t, target, "select last_change_at from sync", row(s.now))
}

// TestLargeTicketNumbers restores a cluster until it has skipped all numbers that fit into 32 bits.
func TestLargeTicketNumbers(t *testing.T) {
	s := newSite(t)
	s.addEvent("TOR:sky", "Night Sky")
	s.addEvent("TOR:next", "Night Sky")
	var first uint64
	for first <= 1<<32 {
		must(t, s.cluster.Restore())
		first = s.do(order("TORC:1", "order", "TOR:sky", "Adult")).Order.Items[0].Tickets[0].Number
		if first <= 1<<32 {
			s.do(cancelOrder("TORC:1", "order"))
		}
	}
	s.sell(2, 3)
	target := newDatabase(t)
	s.sync(target)

	// These changes look up the tickets that have been copied, by number, by order and by customer.
	s.do(dems.Command{Op: dems.ReplaceTicket, Party: dems.Party{Ticket: first}})
	s.do(cancelOrder("TORC:2", "order"))
	s.do(dems.Command{Op: dems.RemoveEvent, Event: seminar("TOR:sky"), To: seminar("TOR:next")})
	s.do(dems.Command{Op: dems.CheckIn, Event: seminar("TOR:next"), Party: dems.Party{Ticket: first + 2}})
	s.sync("--verify", target)
	expectRows(t, target, "select number, replaces, end_reason, checked_in_at from tickets where number > 4294967296 order by number",
		row(first, "", "replaced", ""), row(first+1, "", "cancelled", ""), row(first+2, "", "", s.now), row(first+3, first, "", ""))

	s.do(order("TORC:4", "order", "TOR:next", "Adult"))
	s.trim()
	s.sync("--resync", target)
	expectExport(t, target, s.export())
}
