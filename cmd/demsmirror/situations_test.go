package main

import (
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"dems"
	"dems/cluster"
)

// copiedSite returns a site that has sold three tickets, and a copy of it.
func copiedSite(t *testing.T) (s *site, target string) {
	s, target = newSite(t), newDatabase(t)
	s.addEvent("TOR:sky", "Night Sky")
	s.sell(1, 3)
	s.sync(target)
	return s, target
}

// awaitTickets waits until a follower has copied count tickets.
func awaitTickets(follower *invocation, target string, count int) {
	follower.t.Helper()
	follower.await("it has copied all tickets", func() bool {
		return rows(follower.t, target, "select count(*) from tickets")[0] == strconv.Itoa(count)
	})
}

func TestFirstRun(t *testing.T) {
	t.Run("replays and verifies", func(t *testing.T) {
		s, target := copiedSite(t)
		expectRows(t, target, "select count(verified_at), count(synced_at), min(complete_since) from sync", row(1, 1, s.now))
		expectRows(t, target, "select booked_at, booked_by from tickets where number = 3", row(s.now, "TORM0001"))
		if s.attended.Load() > 0 || s.writes.Load() > 0 {
			t.Errorf("%d requests were not unattended, and %d were writes", s.attended.Load(), s.writes.Load())
		}
	})

	t.Run("fails until it has verified", func(t *testing.T) {
		s, target := newSite(t), newDatabase(t)
		s.addEvent("TOR:sky", "Night Sky")
		s.rewrite.Store(new(func(page string) string { return strings.ReplaceAll(page, "Night", "Day") }))
		s.start(target).expect(1, "seminar/TOR:sky")
		s.start(target).expect(1, "seminar/TOR:sky")
	})

	t.Run("empty cluster", func(t *testing.T) {
		s, target := newSite(t), newDatabase(t)
		s.sync(target)
		s.addEvent("TOR:sky", "Night Sky")
		s.trim()
		s.start(target).expect(1, "--resync")
	})

	fromExport := func(t *testing.T, s *site, tickets int) {
		target := newDatabase(t)
		s.sync(target).expect(0, "export")
		expectExport(t, target, s.export())
		expectRows(t, target, "select count(*), count(booked_at), count(sold_on) from tickets", row(tickets, 0, 0))
		expectRows(t, target, "select count(complete_since), (select count(*) from gaps) from sync", "1|0")

		if !isPostgres(target) { // SQLite would keep believing that the tables are tiny, and scan them
			expectRows(t, target, "select name from sqlite_schema where name like 'sqlite_stat%'")
		}

		s.addEvent("TOR:sky", "Night Sky")
		s.sell(8, 9)
		s.sync("--verify", target)
		expectRows(t, target, "select day, sold, cancelled from daily_sales", "2031-05-10|2|0")
	}
	t.Run("trimmed history", func(t *testing.T) {
		s := newSite(t)
		s.addEvent("TOR:sky", "Night Sky")
		s.sell(1, 2)
		s.trim()
		s.sell(3, 3)
		fromExport(t, s, 3)
	})
	for _, level := range []cluster.Level{cluster.Level1, cluster.Level2} {
		t.Run(row("history of level", level), func(t *testing.T) {
			s, event := newSiteAt(t, level), seminar("TORM100531")
			s.do(dems.Command{Op: dems.AddEvent, Event: event, Capacity: 5})
			s.do(dems.Command{Op: dems.BookEvent, Event: event, Customer: user("TORC0001")})
			s.do(dems.Command{Op: dems.BookEvent, Event: event, Customer: user("TORC0002")})
			s.do(dems.Command{Op: dems.CancelEvent, Event: event, Customer: user("TORC0001")})
			s.raise(cluster.MaxLevel)
			fromExport(t, s, 1)
		})
	}
}

func TestTrimmedPastTheBookmark(t *testing.T) {
	s, target := copiedSite(t)
	s.start("--resync", target).expect(1, "without --resync")

	before, sold := dump(t, target), s.now
	s.wait(time.Hour)
	s.do(cancelOrder("TORC:1", "order"))
	s.do(cancelOrder("TORC:2", "order"))
	s.do(cart("TORC:2", "order", "TOR:sky", "Adult"))
	s.sell(4, 4)
	s.trim()
	s.sell(5, 5)
	for _, arguments := range [][]string{{target}, {"--follow", target}, {"--verify", target}} {
		s.start(arguments...).expect(1, "history_gone", "--resync")
		expectDump(t, target, before)
	}

	s.sync("--resync", target)
	expectExport(t, target, s.export())
	expectRows(t, target, "select number, booked_at, end_reason from tickets order by number",
		row(1, sold, "unknown"), row(2, sold, "unknown"), row(3, sold, ""), "4||", "5||")
	expectRows(t, target, "select state from orders where customer_id = 'TORC:2' order by id", "unknown", "held")
	expectRows(t, target, "select started_at from gaps join sync on ended_at = complete_since", row(sold))
	expectRows(t, target, "select sold, cancelled from daily_sales", "3|0")
}

// TestRolledBack uses a second site in place of the first, because all sites have the same cluster ID.
func TestRolledBack(t *testing.T) {
	sellAgain := func(s *site) {
		s.addEvent("TOR:other", "Other")
		for range 20 {
			s.do(order("TORC:9", "order", "TOR:other", "Adult"))
		}
		s.trim()
	}

	for name, afterRollback := range map[string]func(*site){
		"the bookmark is after the kept changes": func(*site) {},
		"a ticket has another customer":          func(s *site) { s.sell(7, 7); sellAgain(s) },
		"a ticket is valid again":                func(s *site) { s.sell(2, 3); sellAgain(s) },
	} {
		t.Run(name, func(t *testing.T) {
			s, target := copiedSite(t)
			if strings.Contains(name, "valid again") {
				s.do(cancelOrder("TORC:1", "order"))
			}
			s.sell(9, 9)
			s.sync(target)
			before := dump(t, target)

			rolledBack := newSite(t)
			rolledBack.addEvent("TOR:sky", "Night Sky")
			rolledBack.sell(1, 1)
			afterRollback(rolledBack)
			rolledBack.start(target).expect(1, "history_gone")
			rolledBack.start("--resync", target).expect(1, "history_gone", "new database")
			expectDump(t, target, before)
		})
	}
}

func TestChangesThatCannotBeApplied(t *testing.T) {
	checkIn := dems.Command{Op: dems.CheckIn, Event: seminar("TOR:sky"), Party: dems.Party{Ticket: 2}}
	removal := dems.Command{Op: dems.RemoveEvent, Event: seminar("TOR:sky"), Bookings: dems.CancelBookings}
	archive := dems.Command{Op: dems.RemoveEvent, Event: seminar("TOR:sky"), Bookings: dems.Archive}
	const surplus = "insert into tickets (number, event_ref, customer_id) values (0, 1, 'TORC:0')"

	for name, test := range map[string]struct {
		edit     string
		from, to string // what the change says instead
		command  dems.Command
	}{
		"unknown operation":     {from: `"checkIn"`, to: `"upgradeSeat"`, command: checkIn},
		"unknown order state":   {from: `"state":"cancelled"`, to: `"state":"frozen"`, command: cancelOrder("TORC:2", "order")},
		"unknown fate":          {from: `"outcome":"cancelled"`, to: `"outcome":"lent"`, command: removal},
		"missing ticket":        {edit: "delete from tickets where number = 2", command: checkIn},
		"another customer":      {edit: "update tickets set customer_id = 'TORC:0' where number = 2", command: checkIn},
		"missing order":         {edit: "delete from orders where id = 2", command: cancelOrder("TORC:2", "order")},
		"order without ticket":  {edit: "delete from tickets where number = 2", command: cancelOrder("TORC:2", "order")},
		"kept ticket missing":   {edit: "delete from tickets where number = 2", command: order("TORC:2", "order", "TOR:sky", "Child")},
		"number in use":         {edit: "update tickets set number = 9 where number = 3", command: order("TORC:4", "a", "TOR:sky", "Adult")},
		"removal lacks ticket":  {edit: "delete from tickets where number = 2", command: removal},
		"removal leaves ticket": {edit: surplus, command: removal},
		"archive leaves ticket": {edit: surplus, command: archive},
	} {
		t.Run(name, func(t *testing.T) {
			s, target := copiedSite(t)
			if test.edit != "" {
				edit(t, target, test.edit)
			}
			if test.from != "" {
				s.rewrite.Store(new(func(page string) string { return strings.ReplaceAll(page, test.from, test.to) }))
			}
			before := dump(t, target)

			s.wait(72 * time.Hour)
			s.do(test.command)
			history := s.changes()
			s.addEvent("TOR:next", "A change that must not be copied")

			s.start("--follow", target).expect(1, "change "+history[len(history)-1].ID.String()+" ")
			expectDump(t, target, before)
		})
	}
}

func TestVerifyFindsEveryDifference(t *testing.T) {
	s, target := copiedSite(t)
	s.do(cart("TORC:4", "cart", "TOR:sky", "Adult"))
	s.sync("--verify", target)

	const moment = "'2031-01-01T00:00:00.000Z'"
	edits := map[string][]string{
		"events": {
			"title = null", "venue = 'x'", "capacity = 1", "city = 'MTL'", "date = '2031-01-01'", "end_date = '2031-01-01'",
			"start_time = '10:00'", "end_time = '10:00'", "event_type = 'x'", "event_id = 'x'", "ended_at = " + moment,
		},
		"orders":     {"state = 'held'", "customer_id = null", "order_id = 'x'", "expires_at = null", "ended_at = " + moment},
		"cart_items": {"seats = 2", "category = 'x'", "event_ref = 9"},
		"tickets": {
			"number = number + 9", "event_ref = 9", "order_ref = null", "order_ref = 1", "customer_id = 'x'", "category = 'x'", "place = 'x'",
			"ticket_type = null", "checked_in_at = " + moment, "ended_at = " + moment,
		},
	}
	surplus := map[string]string{
		"events":     "insert into events (id, event_type, event_id, city, capacity) values (9, 'seminar', 'TOR:ghost', 'TOR', 1)",
		"orders":     "insert into orders (id, customer_id, order_id, state) values (9, 'TORC:1', 'order', 'booked')",
		"cart_items": "insert into cart_items select order_ref, 2, event_ref, category, seats from cart_items",
		"tickets":    "insert into tickets (number, event_ref, customer_id) values (9, 1, 'TORC:9')",
	}

	for table, assignments := range edits {
		edit(t, target, "create table saved as select * from "+table)
		statements := []string{surplus[table], "delete from " + table}
		for _, assignment := range assignments {
			statements = append(statements, "update "+table+" set "+assignment)
		}

		for _, statement := range statements {
			edit(t, target, statement)
			if failed := s.start("--verify", target); failed.wait() != 1 {
				t.Errorf("after %s, the exit status is %d:\n%s", statement, failed.status, &failed.stderr)
			}
			edit(t, target, "delete from "+table+"; insert into "+table+" select * from saved")
		}
		edit(t, target, "drop table saved")
		s.sync("--verify", target)
	}
}

// TestVerifyDuringSales sells between the export and the page that follows it, while a follower is running.
func TestVerifyDuringSales(t *testing.T) {
	s, target := copiedSite(t)
	s.sell(4, 4)

	var pages atomic.Int64
	isLocked, resume := make(chan struct{}), make(chan struct{})
	s.beforePage.Store(new(func() {
		if pages.Add(1) == 2 { // the first page has caught up, and this one follows the export
			close(isLocked)
			<-resume
		}
	}))
	s.beforeExport.Store(new(func() { s.sell(5, 5) }))
	verifier := s.start("--verify", target)
	<-isLocked

	s.sell(6, 6)
	follower := s.start("--follow", target)
	follower.awaitNote("write lock")
	expectRows(t, target, "select count(*) from tickets", "4")

	close(resume)
	if printed := verifier.expect(0).stdout.String(); !strings.Contains(printed, "5 tickets") {
		t.Errorf("it has not compared the tickets of the export: %s", printed)
	}
	awaitTickets(follower, target, 6)
}

// TestTwoMirrors gives two mirrors the same page before either can commit it.
func TestTwoMirrors(t *testing.T) {
	s, target := newSite(t), newDatabase(t)
	s.addEvent("TOR:sky", "Night Sky")

	for round := range 2 { // in the first, they also create the copy at once
		s.sell(10*round+1, 10*round+10)
		var both sync.WaitGroup
		both.Add(2)
		s.rewrite.Store(new(func(page string) string {
			if page != "" {
				both.Done()
				both.Wait()
			}
			return page
		}))

		first, second := s.start(target), s.start(target)
		first.expect(0)
		second.expect(0)
		expectRows(t, target, "select sold from daily_sales", strconv.Itoa(10*round+10))
	}
}

// TestSlowMirrorAfterATrim holds up one mirror's request, while another copies the changes that are then trimmed.
func TestSlowMirrorAfterATrim(t *testing.T) {
	s, target := copiedSite(t)
	isWaiting, resume := make(chan struct{}), make(chan struct{})
	s.beforePage.Store(new(func() {
		s.beforePage.Store(nil)
		close(isWaiting)
		<-resume
	}))
	slow := s.start(target)
	<-isWaiting

	s.sell(4, 4)
	s.sync(target)
	s.trim()
	s.sell(5, 5)
	close(resume)
	slow.expect(0)
	expectExport(t, target, s.export())
}

func TestFollower(t *testing.T) {
	s, target := copiedSite(t)
	edit(t, target, `create table notes (note text); insert into notes values ('mine');
		create view my_tickets as select number from tickets; create index my_index on tickets (customer_id);
		alter table tickets add column my_note text; update tickets set my_note = 'kept'`)

	tokenFile := filepath.Join(t.TempDir(), "token")
	setToken := func(token string) {
		must(t, os.WriteFile(tokenFile+".new", []byte(token), 0o600))
		must(t, os.Rename(tokenFile+".new", tokenFile))
	}
	setToken("shop")
	s.env["DEMS_TOKEN"], s.env["DEMS_TOKEN_FILE"] = "", tokenFile
	follower := s.start("--follow", target)

	// A long query keeps its snapshot, and does not hold up the mirror.
	reading, err := connect(t, target).QueryContext(t.Context(), "select number from tickets")
	must(t, err)
	defer reading.Close()
	reading.Next()
	s.do(order("TORC:1", "order", "TOR:sky", "Child", "Child"))
	awaitTickets(follower, target, 4)
	expectRows(t, target, "select note, (select count(*) from my_tickets), (select count(my_note) from tickets) from notes", "mine|4|3")

	// While idle, it notes that the copy is up to date.
	synced := rows(t, target, "select synced_at from sync")
	follower.await("synced_at has advanced", func() bool { return !slices.Equal(synced, rows(t, target, "select synced_at from sync")) })

	// A new time zone applies to the next sale.
	s.setZone(toronto, "Pacific/Auckland")
	s.sell(5, 5)
	awaitTickets(follower, target, 5)
	expectRows(t, target, "select sold_on from tickets where number >= 4 order by number", "2031-05-10", "2031-05-11")

	// A token that is half written does no harm, but a manager's would hide the other cities.
	setToken("sh")
	follower.awaitNote("previous token")
	setToken("shop2")
	s.sell(6, 6)
	awaitTickets(follower, target, 6)
	setToken("manager")
	follower.expect(1, "manager")
}

func TestInterruptedFollowerSucceeds(t *testing.T) {
	s, target := copiedSite(t)
	follower := s.start("--follow", target)
	follower.awaitNote("up to date")
	follower.interrupt()
	follower.expect(0)
}
