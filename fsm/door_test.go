package fsm

import (
	"fmt"
	"testing"
	"time"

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

// TestLateScansKeepTheirOrder sends the scans of one ticket. Its times are counted from testTime.
func TestLateScansKeepTheirOrder(t *testing.T) {
	const minute, day = time.Minute, 24 * time.Hour
	type step struct {
		op                dems.Op
		all               bool
		scanned, passed   time.Duration // 0 omits the parameter
		arrives           time.Duration
		wantCode          dems.Code
		wantCodeAtLevel10 dems.Code
	}
	enter := step{op: dems.CheckIn}
	endDay := step{op: dems.CheckOut, all: true, arrives: 60 * minute}
	const tooNew = dems.UpgradeRequired

	for name, test := range map[string]struct {
		steps                           []step
		wantInside, wantInsideAtLevel10 bool
	}{
		"a check-in from before the end of the day": {
			steps:               []step{endDay, {op: dems.CheckIn, scanned: 10 * minute, arrives: 90 * minute}},
			wantInsideAtLevel10: true,
		},
		"a return from before the end of the day": {
			steps: []step{
				enter, {op: dems.CheckOut, arrives: 5 * minute}, endDay,
				{op: dems.CheckIn, scanned: 10 * minute, arrives: 90 * minute},
			},
			wantInsideAtLevel10: true,
		},
		"a return from before the guest left again": {
			steps: []step{
				enter, {op: dems.CheckOut, arrives: 20 * minute}, {op: dems.CheckIn, scanned: 10 * minute, arrives: 90 * minute},
			},
			wantInsideAtLevel10: true,
		},
		"a late check-out without its time, and the return": {
			steps: []step{
				{op: dems.CheckIn, scanned: minute, arrives: minute},
				{op: dems.CheckOut, scanned: minute, arrives: 90 * minute}, // for a check-out, scanned is checkedIn
				{op: dems.CheckIn, scanned: 30 * minute, arrives: 90 * minute},
			},
			wantInside: true, wantInsideAtLevel10: true,
		},
		"a check-in from after the end of the day": {
			steps:      []step{endDay, {op: dems.CheckIn, scanned: 70 * minute, arrives: 90 * minute}},
			wantInside: true, wantInsideAtLevel10: true,
		},
		"a clock that is slightly behind": {
			steps:      []step{endDay, {op: dems.CheckIn, scanned: 60*minute - dems.ScanTolerance, arrives: 61 * minute}},
			wantInside: true, wantInsideAtLevel10: true,
		},
		"a clock that is far behind": {
			steps:      []step{endDay, {op: dems.CheckIn, scanned: -8 * day, arrives: 90 * minute}},
			wantInside: true, wantInsideAtLevel10: true,
		},
		"a front end whose clock was ahead": {
			steps:      []step{endDay, {op: dems.CheckIn, scanned: 10 * minute, arrives: 10*minute + time.Second}},
			wantInside: true, wantInsideAtLevel10: true,
		},
		"a check-out from before the return": {
			steps: []step{
				enter,
				{op: dems.CheckIn, scanned: 20 * minute, arrives: 30 * minute, wantCode: dems.AlreadyCheckedIn, wantCodeAtLevel10: dems.AlreadyCheckedIn},
				{op: dems.CheckIn, passed: 20 * minute, arrives: 30 * minute, wantCodeAtLevel10: tooNew},
				{op: dems.CheckOut, passed: 10 * minute, arrives: 40 * minute, wantCode: dems.OtherCheckIn, wantCodeAtLevel10: tooNew},
			},
			wantInside: true, wantInsideAtLevel10: true,
		},
		"a check-out from after the return": {
			steps: []step{
				enter,
				{op: dems.CheckIn, passed: 20 * minute, arrives: 30 * minute, wantCodeAtLevel10: tooNew},
				{op: dems.CheckOut, passed: 25 * minute, arrives: 40 * minute, wantCodeAtLevel10: tooNew},
			},
			wantInsideAtLevel10: true,
		},
		"a check-out from before the next morning": {
			steps: []step{
				enter, endDay, {op: dems.CheckIn, arrives: day},
				{op: dems.CheckOut, passed: 10 * minute, arrives: day + minute, wantCode: dems.OtherCheckIn, wantCodeAtLevel10: tooNew},
			},
			wantInside: true, wantInsideAtLevel10: true,
		},
	} {
		for _, level := range []cluster.Level{cluster.Level10, cluster.Level11} {
			t.Run(fmt.Sprint(name, " at level ", level), func(t *testing.T) {
				s := level3Scenario(t)
				s.ok(s.event("gala", 9, dems.Details{}), s.bookOrder("ann/o", "gala*1"))
				code := s.ticketCode("ann", 1)
				s.change(raiseToLevel(level))

				for i, step := range test.steps {
					command := s.scan("gala", code)
					command.Op, command.Time = step.op, testTime.Add(step.arrives)
					if step.all {
						command.By, command.Code, command.All = user(testManager), dems.TicketCode{}, true
					}
					if step.scanned != 0 {
						command.ScannedAt = testTime.Add(step.scanned)
					}
					if step.passed != 0 {
						command.PassedAt = testTime.Add(step.passed)
					}
					want := step.wantCode
					if level == cluster.Level10 {
						want = step.wantCodeAtLevel10
					}
					if got := s.try(command).Code; got != want {
						t.Fatalf("step %d: %s, want %s", i, got, want)
					}
					if restoredFrom(t, s.machine).Digest() != s.machine.Digest() {
						t.Fatalf("step %d: a snapshot of the state has another digest", i)
					}
				}

				wantInside := test.wantInside
				if level == cluster.Level10 {
					wantInside = test.wantInsideAtLevel10
				}
				if wantInside {
					s.wantCode(dems.AlreadyCheckedIn, s.scan("gala", code))
				} else if !s.ok(s.scan("gala", code)).Again {
					t.Error("the ticket was unused, want it outside")
				}
			})
		}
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
