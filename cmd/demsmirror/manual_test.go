package main

import (
	"bytes"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"dems"
)

// statementsOfManual returns the SQL blocks of the manual's page, by their headings.
func statementsOfManual(t *testing.T) map[string][]string {
	page, err := os.ReadFile("../../docs/coding/sql.md")
	must(t, err)

	statements, heading := map[string][]string{}, ""
	for _, match := range regexp.MustCompile("(?ms)^#+ ([^\n]+)$|^```sql\n(.*?)^```").FindAllStringSubmatch(string(page), -1) {
		if match[1] != "" {
			heading = match[1]
		} else {
			statements[heading] = append(statements[heading], match[2])
		}
	}
	return statements
}

// TestQueriesOfTheManual runs every SQL block of the manual, on a small season.
func TestQueriesOfTheManual(t *testing.T) {
	statements := statementsOfManual(t)
	next := func(heading string) (statement string) {
		t.Helper()
		if len(statements[heading]) == 0 {
			t.Fatalf("the manual has too few SQL blocks under %q", heading)
		}
		statement, statements[heading] = statements[heading][0], statements[heading][1:]
		return statement
	}

	s, target := newSite(t), newDatabase(t)
	s.wait(12 * time.Hour) // 23:00 on 10 May in Toronto, and 11 May in UTC
	sold := s.now
	untilBackup := func(s *site) {
		s.addEvent("TOR:sky", "Night Sky")
		s.do(order("TORC:48213", "1042", "TOR:sky", "Adult", "Child"))
	}
	untilBackup(s)
	s.do(order("TORC:2", "1043", "TOR:sky", "Adult", "Adult", ""))
	s.do(order("TORC:3", "1044", "TOR:sky", "Adult"))
	s.do(dems.Command{Op: dems.ReplaceTicket, Party: dems.Party{Ticket: 6}})
	s.do(cart("TORC:4", "cart", "TOR:sky", "Adult", "Adult"))
	s.do(cart("TORC:5", "guest", "TOR:sky", "Adult"))
	takeover := order("TORC:6", "1045", "TOR:sky", "Adult")
	takeover.FromOrder = &dems.OrderKey{Customer: user("TORC:5"), ID: "guest"}
	s.do(takeover)

	s.wait(2 * time.Hour)
	cancelled := s.now
	s.do(cancelOrder("TORC:48213", "1042"))
	for _, ticket := range []uint64{3, 7, 8} {
		s.do(dems.Command{Op: dems.CheckIn, Event: seminar("TOR:sky"), Party: dems.Party{Ticket: ticket}})
	}
	s.sync(target)

	expectRows(t, target, next("An order by its number"),
		row("TORC:48213", "cancelled", 1, "Night Sky", sold, cancelled, "cancelled"),
		row("TORC:48213", "cancelled", 2, "Night Sky", sold, cancelled, "cancelled"))
	expectSet(t, target, next("Daily sales"), []string{"Night Sky||1|0", "Night Sky|Adult|5|0", "Night Sky|Child|1|0"})
	expectRows(t, target, next("Abandoned carts"), row("TORC:4", "cart", "expired", cancelled, "Night Sky", 2))
	edit(t, target, next("Revenue, with your own prices"))
	expectRows(t, target, next("Revenue, with your own prices"), "2031-05-10|13700|1", "2031-05-11|-3700|0")

	noShows := next("No-shows")
	expectRows(t, target, noShows, "TORC:2|2")

	// The restored cluster sells ticket 3 to the same customer again, and ticket 4 to another one.
	restored := newSite(t)
	restored.now = sold
	untilBackup(restored)
	restored.wait(time.Hour)
	restored.do(order("TORC:2", "2001", "TOR:sky", "Adult"))
	restored.do(order("TORC:9", "2002", "TOR:sky", "Adult"))
	previous := newDatabase(t)
	s.sync(previous)
	attach, current := "", previous
	if isPostgres(previous) {
		edit(t, previous, "alter schema dems rename to before_restore")
	} else {
		attach, current = "attach 'file:"+previous+"?mode=ro' as before_restore; ", newDatabase(t)
	}
	restored.sync(current)
	lost := func(customer string, order, ticket int, replaces string) string {
		return row(customer, order, ticket, "Night Sky", "", sold, replaces)
	}
	expectRows(t, current, attach+next("Sales that a restore has lost"),
		lost("TORC:2", 1043, 3, ""), lost("TORC:2", 1043, 4, ""), lost("TORC:2", 1043, 5, ""),
		lost("TORC:3", 1044, 7, "6"), lost("TORC:6", 1045, 8, ""))
	expectRows(t, current, next("Sales that a restore has lost"), // the connection still has the attached file
		row("TORC:48213", 1, "cancelled", cancelled), row("TORC:48213", 2, "cancelled", cancelled))

	edit(t, target, "update tickets set booked_by = customer_id, ended_by = customer_id where number <= 2")
	edit(t, target, "analyze")
	edit(t, target, next("Remove a customer's ID"))
	if all := strings.Join(dump(t, target), "\n"); strings.Contains(all, "48213") {
		t.Errorf("the ID is still in the copy:\n%s", all)
	}

	if vacuum := next("Remove a customer's ID"); isPostgres(target) {
		const inStatistics = "select count(*) > 0 from pg_stats where concat(most_common_vals, histogram_bounds) like '%TORC:48213%'"
		expectRows(t, target, inStatistics, "true")
		edit(t, target, "analyze dems.orders, dems.tickets")
		expectRows(t, target, inStatistics, "false")
	} else {
		// The connection of rows is still open, as that of a follower would be.
		edit(t, target, "analyze;"+vacuum)
		for _, file := range []string{target, target + "-wal"} {
			if data, err := os.ReadFile(file); err != nil || bytes.Contains(data, []byte("48213")) {
				t.Errorf("the ID is still in %s: %v", file, err)
			}
		}
	}

	s.wait(72 * time.Hour)
	s.do(dems.Command{Op: dems.RemoveEvent, Event: seminar("TOR:sky"), Bookings: dems.Archive})
	s.sync("--verify", target)
	expectRows(t, target, noShows, "TORC:2|2")

	for heading, untested := range statements {
		if len(untested) > 0 {
			t.Errorf("a SQL block under %q is not tested", heading)
		}
	}
}

// TestEveryColumnIsDescribed also keeps the released names, because the page must not lose any.
func TestEveryColumnIsDescribed(t *testing.T) {
	_, target := copiedSite(t)
	page, err := os.ReadFile("../../docs/reference/sql-tables.md")
	must(t, err)

	for _, section := range strings.Split(string(page), "\n## ")[1:] {
		table, _, _ := strings.Cut(section, "\n")
		_, section, _ = strings.Cut(section, "| Column |")
		section, _, _ = strings.Cut(section, "\n\n")

		var described []string
		for _, cell := range regexp.MustCompile(`(?m)^\| [^|]+`).FindAllString(section, -1) {
			described = append(described, regexp.MustCompile(`\w+`).FindAllString(cell, -1)...)
		}

		found, err := connect(t, target).Query("select * from " + table)
		must(t, err)
		columns, err := found.Columns()
		must(t, err)
		found.Close()
		if slices.Sort(columns); !slices.Equal(columns, slices.Sorted(slices.Values(described))) {
			t.Errorf("%s has the columns %v, and the manual describes %v", table, columns, described)
		}
	}
}
