package fsm

import (
	"bytes"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"testing"
	"time"

	"dems"
	"dems/cluster"
)

// expectOutline checks that ReadOutline, which verifies a snapshot without building its state, accepts any data that
// Restore accepts. snapshotBytes calls it, so it also covers the states of the random tests.
func expectOutline(t testing.TB, data []byte, cities dems.Cities) {
	t.Helper()
	if _, err := ReadOutline(bytes.NewReader(data), cities); err != nil {
		if _, refusal := Restore(bytes.NewReader(data), cities); refusal == nil || !errors.Is(err, ErrSnapshot) {
			t.Fatalf("the outline: %v; the state: %v", err, refusal)
		}
	}
}

// machinesOfEachKind returns machines whose snapshots together have every kind of record.
func machinesOfEachKind(t *testing.T) []*Machine {
	return []*Machine{
		smallMachine(t), level2Machine(t), level3Machine(t), orderMachine(t), hallMachine(t), typedMachine(t),
		contactMachine(t), outboxMachine(t), unsentOfferMachine(t), guestMachine(t),
	}
}

// A new kind of record would otherwise escape the tests that damage the snapshots of these machines.
func TestMachinesOfEachKindHaveEveryKindOfRecord(t *testing.T) {
	var counts [blockKindCount]int
	for _, m := range machinesOfEachKind(t) {
		for kind, records := range recordsByKind(t, snapshotBytes(t, m.Snapshot()), m.Cities()) {
			counts[kind] += len(records)
		}
	}

	for kind, take := range newSnapshotReader(nil, dems.DefaultCities()).take {
		if counts[kind] == 0 && take != nil {
			t.Errorf("no machine has a record of kind %d", kind)
		}
	}
}

// typedMachine returns a machine of level 7 with ticket types, a drawing, a failed command and a sealed segment.
func typedMachine(t *testing.T) *Machine {
	s := level7Scenario(t)
	plan := s.plan("TOR:main", dems.PlanRow{Places: "1-2"})
	plan.Plan.Drawing = &dems.Drawing{Positions: []dems.Point{{1, 2}, {3, 2}}}
	s.ok(plan, s.event("pan", 2, dems.Details{Plan: "TOR:main", TicketTypes: typesOf("Adult,Child")}))

	s.now = s.now.Add(cluster.SegmentSpan) // the next fact seals the segment
	s.beginTerm(anySalt)
	s.ok(s.withTicketTypes(s.bookOrder("ann/o", "pan*1"), "Adult"), s.withTicketTypes(s.holdOrder("bob/o", time.Minute, "pan*1"), "Child"))
	s.failWithBug(s.seats(dems.JoinWaitlist, "cat", "pan*1"))
	return s.machine
}

// hallMachine returns a machine of level 7 with places, and with two each of plans, check-ins and owners of keys.
func hallMachine(t *testing.T) *Machine {
	s := level7Scenario(t)
	s.ok(s.plan("TOR:main", dems.PlanRow{Places: "1-4"}), s.plan("TOR:studio", dems.PlanRow{Places: "1-2"}),
		s.event("lear", 4, dems.Details{Plan: "TOR:main"}),
		withKey(s.bookOrder("ann/o", "lear*2"), "k"), s.holdOrder("bob/o", time.Minute, "lear*1"),
		withKey(s.seats(dems.JoinWaitlist, "cat", "lear*2"), "k"))
	s.ok(s.scan("lear", s.ticketCode("ann", 1)), s.scan("lear", s.ticketCode("ann", 2)))
	for _, customer := range []string{"dan", "eve"} { // keys of rejected requests are a kind of record too
		s.wantCode(dems.EventFull, withKey(s.seats(dems.BookEvent, customer, "lear*2"), "k"))
	}
	return s.machine
}

func TestOutlineDescribesTheState(t *testing.T) {
	for _, m := range machinesOfEachKind(t) {
		o, err := ReadOutline(bytes.NewReader(snapshotBytes(t, m.Snapshot())), m.Cities())
		if err != nil {
			t.Fatal(err)
		}

		restored := restoredFrom(t, m)
		got := []any{o.BackupID(), o.Cities(), o.Level(), o.Logs(), o.History(), o.events, o.bookings}
		events, bookings := m.Counts()
		want := []any{m.BackupID(), m.Cities(), m.Level(), m.Logs(), restored.History(), events, bookings}
		if !reflect.DeepEqual(got, want) {
			t.Errorf("got %v\nwant %v", got, want)
		}
	}
}

// isRefusedByBoth gives data the right checksums, and expects ReadOutline to judge it as Salvage does.
func isRefusedByBoth(t *testing.T, m *Machine, data []byte, change string) bool {
	t.Helper()
	if !fixChecksums(data) {
		return false
	}

	_, _, refusal := Salvage(bytes.NewReader(data), m.Cities())
	if _, err := ReadOutline(bytes.NewReader(data), m.Cities()); (err == nil) != (refusal == nil) {
		t.Errorf("level %d, %s: the outline: %v; the state: %v", m.Level(), change, err, refusal)
	}
	return refusal != nil
}

// A node with damaged memory writes wrong records, but computes valid checksums for them. ReadOutline must reject such
// a snapshot whenever Salvage does.
func TestOutlineFindsWrongRecordsUnderRightChecksums(t *testing.T) {
	for _, m := range machinesOfEachKind(t) {
		whole, refused := snapshotBytes(t, m.Snapshot()), 0
		for at := SnapshotHeadBytes; at < len(whole)-trailerBytes; at++ {
			for _, bit := range []int{0, 1, 2 + at%6} { // the two lowest bits, and one of the other six in turn
				data := slices.Clone(whole)
				data[at] ^= 1 << bit
				if isRefusedByBoth(t, m, data, fmt.Sprintf("bit %d of byte %d", bit, at)) {
					refused++
				}
			}
		}
		if refused < 3*len(whole)/2 { // at least half of the three changes per byte; some only hit lengths or checksums
			t.Errorf("level %d: only %d changes of %d bytes were refused", m.Level(), refused, len(whole))
		}
	}
}

// The digest is a sum, so it does not cover the order of the records.
func TestOutlineFindsSwappedRecords(t *testing.T) {
	var refused [blockKindCount]bool
	for _, m := range machinesOfEachKind(t) {
		whole := snapshotBytes(t, m.Snapshot())
		for kind, records := range recordsByKind(t, whole, m.Cities()) {
			for i := 1; i < len(records); i++ {
				a, b := records[i-1], records[i]
				data := bytes.Replace(whole, slices.Concat(a, b), slices.Concat(b, a), 1)
				if isRefusedByBoth(t, m, data, fmt.Sprintf("record %d of kind %d", i, kind)) {
					refused[kind] = true
				}
			}
		}
	}

	// hallMachine has at least two records of each of these kinds.
	for _, kind := range []blockKind{ownedKeyBlock, refusedKeyBlock, checkInBlock, orderBlock, planBlock} {
		if !refused[kind] {
			t.Errorf("no swap of kind %d was refused", kind)
		}
	}
}

// recordsByKind returns the encoded records of a snapshot. It wraps the reader's decoders to see which bytes each
// consumes.
func recordsByKind(t *testing.T, snapshot []byte, cities dems.Cities) (records [blockKindCount][][]byte) {
	in := newSnapshotReader(bytes.NewReader(snapshot), cities)
	for kind, take := range in.take {
		in.take[kind] = func(c *cluster.Codec) error {
			rest := c.Data()
			err := take(c)
			records[kind] = append(records[kind], bytes.Clone(rest[:len(rest)-len(c.Data())]))
			return err
		}
	}

	if _, err := in.readAll(); err != nil {
		t.Fatal(err)
	}
	return records
}
