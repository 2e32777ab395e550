package fsm

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"dems"
	"dems/cluster"
)

// auditOf checks the indexes of m as a node does.
func auditOf(m *Machine) error {
	if err := m.SnapshotWithIndexes().CheckInvariants(noPause); err != nil {
		return err
	}
	next, err := m.CheckKeyRanks(0)
	for next != 0 {
		next, err = m.CheckKeyRanks(next)
	}
	return err
}

// fullScenario returns a scenario at the highest level whose state has every kind of record and index. Each step only
// serves to fill some field, and the tests in damage_test.go report the fields that stay empty.
func fullScenario(t *testing.T) scenario {
	h := newHarness(t)
	h.registerNode(node("n1", 1))
	h.configure("n1 n2 n3")
	h.do(withKey(add("TORM0001", "seminar", "TORM100519", 3), "k1"))
	raise := raiseWithMembers(cluster.MaxLevel, "n1 n2 n3")
	raise.Secret = [16]byte{1}
	h.mustChange(raise)
	h.stamped = true
	h.machine.limits.segmentBytes = 1000 // so small that the commands below seal a segment of the history

	s := scenario{h}
	s.mustChange(closeAtEndChange(true))
	s.setTimeZone("Europe/London")
	s.findWrong("n1", "n2")
	s.revoke("MTLC0001", upToNow)

	// Seven seats in a row, and a drawing with a position for each of them, a shape and a label.
	hall := s.plan("TOR:hall", dems.PlanRow{Row: "A", Category: "pit", Places: "1-6"}, dems.PlanRow{Row: "A", Category: "box", Places: "7"})
	hall.Plan.Drawing = &dems.Drawing{Positions: []dems.Point{{0, 0}, {25, 0}, {50, 0}, {75, 0}, {100, 0}, {125, 0}, {150, 0}}}
	hall.Plan.Drawing.Shapes = []dems.Shape{{Kind: "polygon", Points: []dems.Point{{0, 0}, {9, 0}, {0, 9}}}}
	hall.Plan.Drawing.Categories = map[string]dems.CategoryStyle{"pit": {Label: "Pit"}}
	seated := dems.Details{
		Title: "Pan", Description: "A play", Plan: "TOR:hall", Blocked: dems.NewPlaceList("/A/6"),
		TicketTypes: typesOf("Adult,Child"), Closes: s.now.Add(time.Hour),
	}
	ofOwnType := s.event("own", 1, dems.Details{})
	ofOwnType.Event = dems.KeyOf("play", ofOwnType.Event.ID)
	for _, command := range []dems.Command{
		addType("play", "Play"), ofOwnType, hall, s.event("pan", 7, seated), s.event("gala", 99, dems.Details{SeatsPerCustomer: 99}),
		withKey(s.withTicketTypes(s.bookOrder("ann/paid", "pan*2/pit"), "Adult,Child"), "paid"),
		s.holdOrder("bob/cart", 10*time.Minute, "pan*1/box"),
		putAccount("ann", "Zoe@example.org"), putName("bob", "Bob"),
		s.seats(dems.JoinWaitlist, "cat", "pan*1/box"),
		// 70 tickets don't fit into one leaf of a packed.Map, and are enough to be counted in seatCounts.foreign.
		s.bookOrder("MTLC:school/trip", "gala*70"),
		forceOutbox(cluster.OutboxRunning), s.mailToGuests("pan"),
		// Ann gets an offer, whose email is unsent.
		s.event("talk", 1, dems.Details{OfferSeconds: 3600}), s.bookOrder("dan/talk", "talk*1"),
		s.seats(dems.JoinWaitlist, "ann", "talk*1"), s.event("talk", 2, dems.Details{}),
	} {
		s.want(dems.OK, command)
	}
	s.want(dems.OK, s.scan("pan", s.ticketCode("ann", 1)))
	s.failWithBug(withKey(s.bookOrder("dan/bug", "gala*1"), "bug"))
	return s
}

func TestLaterEntriesLeaveTheIndexesOfASnapshotAlone(t *testing.T) {
	s := fullScenario(t)
	var taken []*Snapshot
	for i, command := range []dems.Command{
		s.bookOrder("eve/new", "gala*2"),
		s.bookOrder("eve/refused", "pan*9/pit"),
		s.seats(dems.HoldSeat, "fay", "gala*1"),
		s.event("next", 9, dems.Details{Opens: s.now}),
		s.bookOrder("MTLC:school/trip", "gala*1"),
		s.removal("pan", dems.CancelBookings),
	} {
		taken = append(taken, s.machine.SnapshotWithIndexes())
		s.machine.Savepoint() // an ordinary snapshot in between must not end the sharing
		s.do(withKey(command, fmt.Sprint(i)))
	}

	for i, snapshot := range taken {
		if err := snapshot.CheckInvariants(noPause); err != nil {
			t.Errorf("the snapshot before command %d: %v", i, err)
		}
	}
}

func TestDamagedIndexLeavesTheRecordsSound(t *testing.T) {
	m := fullScenario(t).machine
	o := m.orders.at(0)
	m.orders.byID.Remove(m.orders.hashOf(o.customer, o.id), o.number)

	taken := m.SnapshotWithIndexes()
	if taken.CheckInvariants(noPause) == nil {
		t.Error("an order is missing in the index, and the audit passes")
	}
	if err := taken.WithoutIndexes().CheckInvariants(noPause); err != nil {
		t.Errorf("the records count as broken: %v", err)
	}
}

// Each user's queue of idempotency keys knows its rank, or position, in a heap. CheckKeyRanks checks ranksPerStep ranks
// in one call, so the test creates more users than that, and damages the first rank of the second call.
func TestKeyRanksAreCheckedToTheirEnd(t *testing.T) {
	s := fullScenario(t)
	const batchSize = 256
	for from := 0; from <= ranksPerStep; from += batchSize {
		var commands []dems.Command
		for i := range batchSize {
			commands = append(commands, withKey(s.seats(dems.BookEvent, fmt.Sprint("guest", from+i), "gala*1"), "key"))
		}
		s.do(commands...)
	}

	s.machine.keys.heaps[oldestKey].queues[ranksPerStep].ranks[oldestKey]++
	if err := auditOf(s.machine); err == nil || !strings.Contains(err.Error(), "out of order") {
		t.Errorf("a wrong rank in the second step: %v", err)
	}
}

// BenchmarkAudit measures a whole audit of a million numbered seats, in orders of four with idempotency keys. It also reports
// for how long the audit keeps Apply waiting.
func BenchmarkAudit(b *testing.B) {
	m := soldArenas(b, "TOR:arena")
	var locked time.Duration
	b.ReportAllocs()
	for b.Loop() {
		began := time.Now()
		taken := m.SnapshotWithIndexes()
		locked = max(locked, time.Since(began))

		if err := auditOf(m); err != nil || taken.Recompute() != taken.Digest() {
			b.Fatal("the audit has failed: ", err)
		}
	}
	b.ReportMetric(locked.Seconds()*1000, "locked-ms")
}

func TestUnreadableResultFailsEveryAudit(t *testing.T) {
	m := fullScenario(t).machine
	if err := auditOf(m); err != nil {
		t.Fatal(err)
	}

	// Store an idempotency key whose result, the single byte 0xff, can't be decoded.
	owner := m.keys.inOrder()[0].owner
	m.keys.push(owner, appendKeyRecord(nil, keyName{}, 1, m.clock, []byte{0xff}), notRejected)
	// An audit skips the results that are older than the last successful audit. A failed one must not have that effect.
	m.clock++
	for _, which := range []string{"first", "second"} {
		if err := m.SnapshotWithIndexes().live.auditKeys(); err == nil {
			t.Errorf("the %s audit has passed, although a result can't be decoded", which)
		}
	}
}
