package fsm

import (
	"bytes"
	"errors"
	"fmt"
	"testing"
	"time"

	"dems"
	"dems/cluster"
	"dems/test/race"
)

func (h *harness) scheduleOf(customer string) dems.Result {
	h.t.Helper()
	schedule, _ := h.query(dems.OK, commandBy(dems.GetBookingSchedule, customer, show))
	return schedule
}

func TestOwnIDsStayApart(t *testing.T) {
	h := level3Harness(t)
	customers := []string{"TORC0000", "TORC2345", "TORC:2345", "TORC:alice", "TORC:Alice", "MTLC:alice", "TORC:a|b:c._-"}
	h.want(dems.OK, putEvent(show, 9, dems.Details{}))
	for _, customer := range customers {
		if result := h.want(dems.OK, withKey(commandBy(dems.BookEvent, customer, show), "k")); result.Replayed {
			t.Fatalf("%s has the key of another", customer)
		}
	}

	h.restart()
	list := commandBy(dems.ListBookings, "TORM:ann", show)
	list.Limit = 10
	guests, _ := h.query(dems.OK, list)
	for i, customer := range customers {
		replay := h.want(dems.OK, withKey(commandBy(dems.BookEvent, customer, show), "k"))
		if guests.Seats[i].Customer != user(customer) || !replay.Replayed || replay.Customer != user(customer) {
			t.Errorf("%s: %+v and %+v", customer, guests.Seats[i], replay)
		}
	}
}

func TestCancelWithoutTypeKnowsOwnTypes(t *testing.T) {
	h := level3Harness(t)
	h.do(addType("play", ""), putEvent("play/TORM100519", 1, dems.Details{}), putEvent(show, 1, dems.Details{}),
		commandBy(dems.BookEvent, "TORC0001", "play/TORM100519"), commandBy(dems.BookEvent, "TORC0001", show))

	untyped := commandBy(dems.CancelEvent, "TORC0001", show)
	untyped.Event.Type = 0
	h.want(dems.AmbiguousEventType, untyped)
	h.want(dems.OK, commandBy(dems.CancelEvent, "TORC0001", show))
	h.wantText(h.want(dems.OK, untyped).Booking, "play/TORM100519")
}

// A customer with a custom ID is dropped from memory with their last booking, hold or waiting-list entry. Reads about
// them must still have the version of that change.
func TestOwnCustomerIsForgottenAndItsVersionGrows(t *testing.T) {
	const who = "TORC:alice"
	join, booking := commandBy(dems.JoinWaitlist, who, "seminar/TORA100519"), commandBy(dems.BookEvent, who, show)
	for name, c := range map[string]struct {
		begin dems.Command
		end   func(*harness)
	}{
		"cancel":  {booking, func(h *harness) { h.want(dems.OK, commandBy(dems.CancelEvent, who, show)) }},
		"removal": {booking, func(h *harness) { h.want(dems.OK, remove("TORM0001", "seminar", "TORM100519", dems.Rebook)) }},
		"release": {holdSeat(who, show, 5*time.Second), func(h *harness) { h.want(dems.OK, commandBy(dems.ReleaseHold, who, show)) }},
		"expiry":  {holdSeat(who, show, 5*time.Second), func(h *harness) { h.tick(time.Minute) }},
		"leave":   {join, func(h *harness) { h.want(dems.OK, commandBy(dems.LeaveWaitlist, who, "seminar/TORA100519")) }},
	} {
		t.Run(name, func(t *testing.T) {
			h := level3Harness(t)
			h.do(putEvent(show, 1, dems.Details{}), putEvent("seminar/TORA100519", 1, dems.Details{}),
				book("TORC0001", "seminar", "TORA100519"))
			h.want(dems.OK, c.begin)
			c.end(h)

			h.restart()
			get := commandBy(dems.GetBooking, who, show)
			_, ofSchedule := h.query(dems.OK, commandBy(dems.GetBookingSchedule, who, show))
			_, ofBooking := h.query(dems.NotBooked, get)
			if h.machine.customer(user(who)) != nil || ofSchedule != h.index || ofBooking != h.index {
				t.Errorf("it is kept, or has versions %d and %d at %d", ofSchedule, ofBooking, h.index)
			}
		})
	}
}

func TestCustomerWhoLeavesAndReturnsInOneEntryStays(t *testing.T) {
	h := level3Harness(t)
	booking := commandBy(dems.BookEvent, "TORC:1", show)
	h.do(putEvent(show, 1, dems.Details{}), booking, commandBy(dems.CancelEvent, "TORC:1", show), booking)
	h.wantText(h.scheduleOf("TORC:1").Bookings, "[seminar/TORM100519]")
}

func TestForgottenCustomersKeepNoMemory(t *testing.T) {
	const customers = 40_000 / race.Slowdown
	m, w := New(dems.DefaultCities()), newWorkload(withoutKeys)
	w.open(t, m, 0)
	w.change(t, m, raiseToLevel(cluster.Level3))

	apply := func(commands ...dems.Command) { w.apply(t, m, commands...) }
	everyone := func(op dems.Op) {
		for first := 0; first < customers; first += 100 {
			var commands []dems.Command
			for i := range 100 {
				command := withKey(commandBy(op, fmt.Sprint("TORC:", first+i), show), op.String())
				command.Time = testTime
				commands = append(commands, command)
			}
			apply(commands...)
		}
	}

	apply(putEvent(show, customers, dems.Details{}))
	before := liveHeap()
	everyone(dems.BookEvent)
	if _, bookings := m.Counts(); bookings != customers {
		t.Fatalf("%d bookings", bookings)
	}
	everyone(dems.CancelEvent)

	// Their idempotency keys expire, and the open segment of the history is sealed.
	later := putEvent(show, 1, dems.Details{})
	later.Time = workloadTime(0).Add(2 * dems.KeyLifetime)
	for m.keys.count > 0 {
		apply(later)
	}

	if kept := liveHeap() - before; kept > 64<<10 || m.customers.Len() != 0 { // allows for buffers, but not for memory per customer
		t.Errorf("%d bytes and %d customers are kept of %d", kept, m.customers.Len(), customers)
	}
}

// TestNamesAreHashedWithASecret checks that the seeds of the hash tables depend on the front end's random session ID.
// Without the seeds, nobody can choose names that collide.
func TestNamesAreHashedWithASecret(t *testing.T) {
	seeds := func(session uint64) (all [6]uint64) {
		h := &harness{t: t, machine: New(dems.DefaultCities()), now: testTime}
		h.registerFrontEnd("fe1", session)
		h.change(raiseToLevel(cluster.Level3))
		h.propose(session, 1, putEvent(show, 1, dems.Details{}), withKey(commandBy(dems.BookEvent, "TORC:1", show), "k"))

		m, restored := h.machine, restoredFrom(t, h.machine)
		return [...]uint64{
			m.events.seed, m.customers.seed, m.keys.seed, restored.events.seed, restored.customers.seed, restored.keys.seed,
		}
	}

	one, other := seeds(1234), seeds(5678)
	for i := range one {
		if one[i] == other[i] {
			t.Errorf("seed %d does not depend on the session", i)
		}
	}
}

// TestNumbersDecideNothing checks that the internal numbers of events, which a restart reassigns, don't affect results.
// Three waiting lists close at the same moment, and must do so in the order of their events' IDs.
func TestNumbersDecideNothing(t *testing.T) {
	var digests []cluster.Digest
	for _, restarts := range []bool{false, true} {
		h := level3Harness(t)
		details := onDate("2031-01-15")
		details.Closes = h.now.Add(time.Minute)
		for _, name := range []string{"c", "a", "b"} {
			event := "seminar/TOR:" + name
			h.do(putEvent(event, 1, details), commandBy(dems.BookEvent, "TORC:1", event), commandBy(dems.JoinWaitlist, "TORC:"+name, event))
		}
		if restarts {
			h.restart()
		}

		h.wantEffects(h.tick(time.Hour), "TORC:a left sales_closed, TORC:b left sales_closed, TORC:c left sales_closed")
		digests = append(digests, h.machine.Digest())
	}

	if digests[0] != digests[1] {
		t.Error("the digests differ")
	}
}

// level3Machine returns a machine with every kind of record of level 3.
func level3Machine(t testing.TB) *Machine {
	const play = "play/TOR:hamlet"
	h := level3Harness(t)
	h.change(monthlyLimitChange(new(5)))
	h.do(addType("play", "Theatre"), putEvent(play, 2, during("2031-01-30", "2031-02-02")), putEvent("play/MTLM100519", 1, dems.Details{}),
		withKey(commandBy(dems.BookEvent, "MTLC:a", play), "k"), holdSeat("TORC:b", play, time.Minute), commandBy(dems.JoinWaitlist, "TORC:c", play),
		commandBy(dems.JoinWaitlist, "TORC:d", play), commandBy(dems.LeaveWaitlist, "TORC:d", play))
	return h.machine
}

func TestDamageAtLevel3IsFound(t *testing.T) {
	const playType = 3 // its index, after the three built-in types
	const anyGroup = 7 // forgotten customers share their versions in groups
	for name, c := range map[string]struct {
		damage func(*Machine, *event)
		foundBy
	}{
		"an event's name":          {func(_ *Machine, e *event) { e.key.ID.Name = "lear" }, byBoth},
		"a customer's name":        {func(m *Machine, _ *event) { m.customer(user("MTLC:a")).id.Name = "z" }, byBoth},
		"the owner of a key":       {func(m *Machine, _ *event) { m.keys.first(oldestKey).owner.Name = "z" }, byBoth},
		"another date":             {func(_ *Machine, e *event) { e.details.Date.Day-- }, byBoth},
		"another last day":         {func(_ *Machine, e *event) { e.details.EndDate.Day++ }, byBoth},
		"a label":                  {func(m *Machine, _ *event) { m.catalogue.types[playType].label = "Drama" }, byDigest},
		"a type's version":         {func(m *Machine, _ *event) { m.catalogue.types[playType].version-- }, byBoth},
		"a zone":                   {func(m *Machine, _ *event) { m.catalogue.zones[0].Zone = "UTC" }, byDigest},
		"the limit":                {func(m *Machine, _ *event) { m.catalogue.settings.MonthlyLimit = nil }, byDigest},
		"an event index's version": {func(m *Machine, _ *event) { m.states[0].eventIndexes[playType].membership++ }, byBoth},
		"a group's version":        {func(m *Machine, _ *event) { m.customers.forgottenAt[anyGroup] = m.index + 1 }, byBoth},
		"an idle customer":         {func(m *Machine, _ *event) { m.customers.add(user("TORC:z"), 0).version = 1 }, byBoth},
	} {
		t.Run(name, func(t *testing.T) {
			m := level3Machine(t)
			_, e := m.find(key("play", "TOR:hamlet"))
			c.damage(m, e)

			if err := m.CheckInvariants(); c.invariants && !errors.Is(err, errInvariant) {
				t.Errorf("the invariants hold: %v", err)
			}
			if m.Recompute() == m.Digest() {
				t.Error("the recomputed digest is the same")
			}
		})
	}
}

// TestRestoreRefusesAnyChangedByteAtLevel3InBulk changes each byte and makes the checksums right again.
func TestRestoreRefusesAnyChangedByteAtLevel3InBulk(t *testing.T) {
	t.Run("catalogue", func(t *testing.T) { refusesAnyChangedByte(t, level3Machine(t)) })
	t.Run("orders", func(t *testing.T) { refusesAnyChangedByte(t, orderMachine(t)) })
}

func refusesAnyChangedByte(t *testing.T, m *Machine) {
	whole := snapshotBytes(t, m.Snapshot())
	for at := range len(whole) - trailerChecksumBytes {
		data := bytes.Clone(whole)
		data[at] ^= 1 << (at % 8)
		if !fixChecksums(data) || bytes.Equal(data, whole) {
			continue
		}

		if _, err := Restore(bytes.NewReader(data), dems.DefaultCities()); !errors.Is(err, ErrSnapshot) {
			t.Errorf("byte %d of %d: %v", at, len(whole), err)
		}
	}
}
