package fsm

import (
	"fmt"
	"testing"

	"dems"
	"dems/cluster"
)

func TestLevel8RefusesLevel9(t *testing.T) {
	s := level3Scenario(t)
	s.change(raiseToLevel(cluster.Level8))
	s.ok(s.event("gala", 9, dems.Details{}), s.bookOrder("ann/o", "gala*1"))

	scan := s.scan("gala", s.ticketCode("ann", 1))
	scan.ScannedAt = testTime
	s.wantCode(dems.UpgradeRequired, scan)
	if refused := s.change(allowingOfflineDoors(true)); refused == "" {
		t.Error("a cluster at level 8 has accepted offlineDoors")
	}
}

// TestRestoredClusterSkipsTicketNumbers restores the same state several times, each with another secret. From level 9
// on, the secret decides how many ticket numbers are skipped, because the lost cluster may have sold them after the
// backup.
func TestRestoredClusterSkipsTicketNumbers(t *testing.T) {
	nextNumber := func(level cluster.Level, secret byte) uint64 {
		s := level3Scenario(t)
		s.change(raiseToLevel(level))
		s.ok(s.event("gala", 9, dems.Details{}), s.bookOrder("ann/o", "gala*1"))
		printed := s.ticketCode("ann", 1)

		s.startFromBackup()
		s.configure("n1 n2 n3")
		raise := raiseWithMembers(cluster.Level9, "n1 n2 n3")
		raise.Secret[0] = secret
		s.mustChange(raise)
		s.mustChange(raise) // the second raise must not skip again
		s.registerFrontEnd("fe1", testSession)

		ticket := s.ok(s.bookOrder("bob/o", "gala*1")).Order.Items[0].Tickets[0]
		s.ok(s.scan("gala", printed), s.scan("gala", ticket.Code))
		if restoredFrom(t, s.machine).Digest() != s.machine.Digest() {
			t.Error("a snapshot of the state has another digest")
		}
		return ticket.Number
	}

	if number := nextNumber(cluster.Level8, 1); number != 2 {
		t.Errorf("after a backup of level 8, the next ticket is %d, want 2", number)
	}
	seen := map[uint64]bool{}
	for secret := range byte(20) {
		number := nextNumber(cluster.Level9, secret)
		// Ticket 2 would be next, but a restore skips between minSkippedNumbers and maxSkippedNumbers.
		if number < 2+1_000_000 || number > 2+100_000_000 || seen[number] {
			t.Errorf("the next ticket is %d, after %v in other clusters", number, seen)
		}
		seen[number] = true
	}
}

func TestDoorListHasALimit(t *testing.T) {
	s := level3Scenario(t)
	s.change(raiseToLevel(cluster.Level9))
	s.change(allowingOfflineDoors(true))
	s.ok(s.event("gala", 200_000, dems.Details{SeatsPerCustomer: 100}))

	sell := func(from, until, seats int) {
		var orders []dems.Command
		for i := from; i < until; i++ {
			orders = append(orders, atTestTime(s.bookOrder(fmt.Sprint("guest", i, "/o"), fmt.Sprint("gala*", seats))))
		}
		s.do(orders...)
	}
	list := func() (_ cluster.DoorList, pauses int) {
		query := cluster.Query{Kind: cluster.DoorListQuery, Command: dems.Command{Event: s.item("gala").Event}}
		answer := s.machine.Freeze([]cluster.Query{query}).QueryPaced(&query, func() { pauses++ })
		got, err := cluster.DecodeDoorList(answer.Result)
		if err != nil {
			t.Fatal(err)
		}
		return got, pauses
	}

	// 1,000 orders of 100 seats are exactly MaxDoorTickets.
	for from := 0; from < 1000; from += 50 { // in batches of 50 orders
		sell(from, from+50, 100)
	}
	if got, pauses := list(); len(got.Tickets) != dems.MaxDoorTickets || pauses == 0 {
		t.Errorf("%s with %d tickets after %d pauses, want the full list with pauses", got.Code, len(got.Tickets), pauses)
	}
	sell(1000, 1001, 1) // one more order, of one seat
	if got, _ := list(); got.Code != dems.DoorListTooLarge {
		t.Errorf("%s with %d tickets, want door_list_too_large", got.Code, len(got.Tickets))
	}
}
