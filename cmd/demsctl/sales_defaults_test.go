package main

import (
	"encoding/json/v2"
	"slices"
	"strings"
	"testing"

	"dems/cluster"
	"dems/cmd/internal/cli"
	"dems/node"
	"dems/test/testcluster"
)

// newBoxOfficeAtTheFloor returns a cluster of one real node that has not been raised yet.
func newBoxOfficeAtTheFloor(t *testing.T) *boxOffice {
	config := testcluster.Config{Nodes: 1, Change: func(c *node.Config) { c.Level = cluster.Floor }}
	return boxOfficeAt(t, testcluster.Start(t, config).FrontEnd().URL)
}

func TestRemovalOfPaidTicketsNeedsAPolicyAfterTheRaise(t *testing.T) {
	t.Parallel()
	b := newBoxOfficeAtTheFloor(t)
	for _, event := range []string{"seminar/TOR:old", "seminar/TOR:new"} {
		b.run(cli.ExitDone, "event add "+event+" --capacity 3 --date 2098-03-04 --paid", "")
		b.run(cli.ExitDone, "book --customer TORC:ann "+event, "")
	}
	b.says(cli.ExitDone, "event remove seminar/TOR:old --dry-run", "", "TORC:ann")
	b.says(cli.ExitDone, "event remove seminar/TOR:old", "", "TORC:ann")

	b.run(cli.ExitDone, "cluster upgrade --yes", "")
	for _, flags := range []string{"", " --yes", " --dry-run"} {
		b.says(cli.ExitRefused, "event remove seminar/TOR:new"+flags, "", "has_bookings", "--bookings cancel")
	}
	b.says(cli.ExitDone, "event bookings seminar/TOR:new", "", "TORC:ann")
	b.says(cli.ExitDone, "event remove seminar/TOR:new --bookings rebook", "", "TORC:ann")
}

func TestSmallerCapacityStaysAfterTheRaise(t *testing.T) {
	t.Parallel()
	b := newBoxOfficeAtTheFloor(t)
	b.run(cli.ExitDone, "plan put TOR:hall -", `{"rows":[{"row":"A","places":"1-30"}]}`)
	for _, event := range []string{"seminar/TOR:old", "seminar/TOR:new", "seminar/TOR:imported"} {
		b.run(cli.ExitDone, "event add "+event+" --capacity 10 --date 2098-03-04 --seats-per-customer 20", "")
	}
	b.says(cli.ExitDone, "event add seminar/TOR:old --plan TOR:hall", "", "30 seats are on sale")

	b.run(cli.ExitDone, "cluster upgrade --yes", "")
	b.says(cli.ExitDone, "event add seminar/TOR:new --plan TOR:hall -o json", "", `"capacity":10`, `"seatsOffSale":20`)
	b.says(cli.ExitDone, "import - --dry-run", "event,plan\nseminar/TOR:imported,TOR:hall\n", "leaves 20 of 30 seats unsold")
}

func TestClosingTimeMovesAfterTheRaise(t *testing.T) {
	t.Parallel()
	b := newBoxOfficeAtTheFloor(t)
	const add = "event add seminar/TOR:talk -o json "
	b.run(cli.ExitDone, add+"--capacity 3 --date 2098-01-04 --opens 2098-01-01T00:00:00Z --closes 2098-01-04T18:00:00Z", "")
	b.says(cli.ExitDone, add+"--date 2098-01-05", "", `"closes":"2098-01-04T18:00:00Z"`)

	b.run(cli.ExitDone, "cluster upgrade --yes", "")
	_, notes := b.run(cli.ExitDone, "event add seminar/TOR:talk --date 2098-01-15", "")
	if !strings.Contains(notes, "2098-01-14T18:00:00Z") || strings.Contains(notes, "--closes") {
		t.Errorf("got the notes %q, want the closing time ten days later, and no advice to change it", notes)
	}
	b.says(cli.ExitRefused, "event add seminar/TOR:talk --date 2097-12-01", "", "closes_cannot_move", "--clear closes")
	b.compareDryRun("event,date\nseminar/TOR:talk,2097-12-01\n")

	b.run(cli.ExitDone, "event add seminar/TOR:fair --capacity 3 --date 2098-03-01 --end-date 2098-03-20 --closes 2098-03-05T18:00:00Z", "")
	b.says(cli.ExitRefused, "import - --dry-run -o json", "event,date\nseminar/TOR:fair,2098-03-19\n", "closes_cannot_move")
	b.says(cli.ExitRefused, "event add seminar/TOR:fair --date 2098-03-19", "", "closes_cannot_move")
}

func TestClosingTimeThatDependsOnAMissingZoneIsNotGuessed(t *testing.T) {
	t.Parallel()
	b := newBoxOfficeAtTheFloor(t)
	b.run(cli.ExitDone, "cluster upgrade --yes", "")
	b.run(cli.ExitDone, "city add BRS Bristol", "")
	const add = "event add seminar/BRS:talk --user BRSM0001 -o json "
	b.run(cli.ExitDone, add+"--capacity 3 --date 2098-01-04 --start-time 19:00 --end-time 22:00 --closes 2098-01-04T21:45:00Z", "")

	b.says(cli.ExitRefused, add+"--start-time 21:00", "", "closes_cannot_move")
	b.says(cli.ExitRefused, "import - --user BRSM0001 --dry-run -o json", "event,startTime\nseminar/BRS:talk,21:00\n", "closes_cannot_move")
	b.says(cli.ExitDone, add+"--date 2098-01-05", "", `"closes":"2098-01-05T21:45:00Z"`)
}

func TestListsShowTheTypeOfASingleSeat(t *testing.T) {
	t.Parallel()
	b := newRealBoxOffice(t)
	b.run(cli.ExitDone, "event add seminar/TOR:a --capacity 1 --date 2098-03-04 --ticket-types Adult,Student", "")
	b.run(cli.ExitDone, "book --customer TORC:ann seminar/TOR:a", "")
	b.says(cli.ExitDone, "waitlist join seminar/TOR:a --customer TORC:bob --ticket-types Student", "", "Student")
	b.says(cli.ExitDone, "waitlist list seminar/TOR:a", "", "type Student")

	b.run(cli.ExitDone, "cancel --customer TORC:ann seminar/TOR:a", "")
	b.says(cli.ExitDone, "event bookings seminar/TOR:a", "", "TORC:bob", "Student")
}

func TestGuestListWithATypedSeatBesideAnOrderImportsUnchanged(t *testing.T) {
	t.Parallel()
	b := newRealBoxOffice(t)
	b.run(cli.ExitDone, "event add seminar/TOR:a --capacity 5 --date 2098-03-04 --seats-per-customer 2 --ticket-types Adult,Student", "")
	b.run(cli.ExitDone, "book --customer TORC:bob seminar/TOR:a", "")
	b.run(cli.ExitDone, "ticket set-type 1 Student", "")
	b.run(cli.ExitDone, "order put more --customer TORC:bob seminar/TOR:a=1 --ticket-types Adult", "")

	list, _ := b.run(cli.ExitDone, "export guests seminar/TOR:a", "")
	b.says(cli.ExitDone, "import - -o json", list, `"unchanged":2`)
}

func TestStatusListsTheEventsThatTheRaiseCloses(t *testing.T) {
	t.Parallel()
	b := newBoxOfficeAtTheFloor(t)
	for _, event := range []string{
		"seminar/TORM100519", "seminar/TOR:future --date 2098-03-04", "seminar/TOR:closed --date 2024-03-03 --closes 2024-03-03T00:00:00Z",
		"seminar/TOR:past --date 2024-03-04",
	} {
		b.run(cli.ExitDone, "event add --capacity 9 "+event, "")
	}
	b.run(cli.ExitDone, "book --customer TORC:ann seminar/TOR:past", "")
	b.waitBrowsed("TOR:past")

	var status cluster.Status
	_, stdout, _ := b.attempt("cluster status -o json", "")
	if err := json.Unmarshal([]byte(stdout), &status); err != nil || status.Raise == nil || status.Raise.Closings == nil {
		t.Fatalf("got %v and the status %s, want a list of closings", err, stdout)
	}
	var listed []string
	for _, closing := range status.Raise.Closings.Events {
		listed = append(listed, closing.Event.String())
	}
	if want := []string{"seminar/TOR:past"}; !slices.Equal(listed, want) {
		t.Errorf("the raise closes %q, want %q", listed, want)
	}
	b.says(cli.ExitUsage, "cluster upgrade", "", "seminar/TOR:past")
	b.says(cli.ExitRefused, "settings --close-custom-when-over=false", "", "upgrade_required")

	b.run(cli.ExitDone, "cluster upgrade --yes", "")
	bob := b.as("TORC:bob")
	bob.says(cli.ExitRefused, "book seminar/TOR:past", "", "sales_closed")
	bob.run(cli.ExitDone, "book seminar/TORM100519", "")
	b.run(cli.ExitDone, "settings --close-custom-when-over=false", "")
	bob.run(cli.ExitDone, "book seminar/TOR:past", "")
}
