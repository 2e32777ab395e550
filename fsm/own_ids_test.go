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
	schedule, _ := h.query(dems.OK, own(dems.GetBookingSchedule, customer, show))
	return schedule
}

func TestOwnIDsStayApart(t *testing.T) {
	h := catalogueHarness(t)
	customers := []string{"TORC0000", "TORC2345", "TORC:2345", "TORC:alice", "TORC:Alice", "MTLC:alice", "TORC:a|b:c._-"}
	h.want(dems.OK, put(show, 9, dems.Details{}))
	for _, customer := range customers {
		if result := h.want(dems.OK, withKey(own(dems.BookEvent, customer, show), "k")); result.Replayed {
			t.Fatalf("%s has the key of another", customer)
		}
	}

	h.restart()
	list := own(dems.ListBookings, "TORM:ann", show)
	list.Limit = 10
	guests, _ := h.query(dems.OK, list)
	for i, customer := range customers {
		replay := h.want(dems.OK, withKey(own(dems.BookEvent, customer, show), "k"))
		if guests.Seats[i].Customer != user(customer) || !replay.Replayed || replay.Customer != user(customer) {
			t.Errorf("%s: %+v and %+v", customer, guests.Seats[i], replay)
		}
	}
}

func TestCancelWithoutTypeKnowsOwnTypes(t *testing.T) {
	h := catalogueHarness(t)
	h.do(addType("play", ""), put("play/TORM100519", 1, dems.Details{}), put(show, 1, dems.Details{}),
		own(dems.BookEvent, "TORC0001", "play/TORM100519"), own(dems.BookEvent, "TORC0001", show))

	untyped := own(dems.CancelEvent, "TORC0001", show)
	untyped.Event.Type = 0
	h.want(dems.AmbiguousEventType, untyped)
	h.want(dems.OK, own(dems.CancelEvent, "TORC0001", show))
	h.wantText(h.want(dems.OK, untyped).Booking, "play/TORM100519")
}

func TestOwnCustomerIsForgottenAndItsVersionGrows(t *testing.T) {
	const who = "TORC:alice"
	join, booking := own(dems.JoinWaitlist, who, "seminar/TORA100519"), own(dems.BookEvent, who, show)
	for name, c := range map[string]struct {
		begin dems.Command
		end   func(*harness)
	}{
		"cancel":  {booking, func(h *harness) { h.want(dems.OK, own(dems.CancelEvent, who, show)) }},
		"removal": {booking, func(h *harness) { h.want(dems.OK, remove("TORM0001", "seminar", "TORM100519", dems.Rebook)) }},
		"release": {holdSeat(who, show, 5), func(h *harness) { h.want(dems.OK, own(dems.ReleaseHold, who, show)) }},
		"expiry":  {holdSeat(who, show, 5), func(h *harness) { h.tick(time.Minute) }},
		"leave":   {join, func(h *harness) { h.want(dems.OK, own(dems.LeaveWaitlist, who, "seminar/TORA100519")) }},
	} {
		t.Run(name, func(t *testing.T) {
			h := catalogueHarness(t)
			h.do(put(show, 1, dems.Details{}), put("seminar/TORA100519", 1, dems.Details{}),
				book("TORC0001", "seminar", "TORA100519"))
			h.want(dems.OK, c.begin)
			c.end(h)

			h.restart()
			get := own(dems.GetBooking, who, show)
			_, ofSchedule := h.query(dems.OK, own(dems.GetBookingSchedule, who, show))
			_, ofBooking := h.query(dems.NotBooked, get)
			if h.machine.customer(user(who)) != nil || ofSchedule != h.index || ofBooking != h.index {
				t.Errorf("it is kept, or has versions %d and %d at %d", ofSchedule, ofBooking, h.index)
			}
		})
	}
}

func TestCustomerWhoLeavesAndReturnsInOneEntryStays(t *testing.T) {
	h := catalogueHarness(t)
	booking := own(dems.BookEvent, "TORC:1", show)
	h.do(put(show, 1, dems.Details{}), booking, own(dems.CancelEvent, "TORC:1", show), booking)
	h.wantText(h.scheduleOf("TORC:1").Bookings, "[seminar/TORM100519]")
}

func TestForgottenCustomersKeepNoMemory(t *testing.T) {
	const customers = 40_000 / race.Slowdown
	m, w := New(dems.DefaultCities()), newWorkload(false)
	w.open(t, m, 0)
	w.change(t, m, raiseToCatalogue())

	apply := func(commands ...dems.Command) { w.apply(t, m, commands...) }
	everyone := func(op dems.Op) {
		for first := 0; first < customers; first += 100 {
			var commands []dems.Command
			for i := range 100 {
				command := withKey(own(op, fmt.Sprint("TORC:", first+i), show), op.String())
				command.Time = testTime
				commands = append(commands, command)
			}
			apply(commands...)
		}
	}

	apply(put(show, customers, dems.Details{}))
	before := liveHeap()
	everyone(dems.BookEvent)
	if _, bookings := m.Counts(); bookings != customers {
		t.Fatalf("%d bookings", bookings)
	}
	everyone(dems.CancelEvent)

	// Their idempotency keys expire, and the open segment of the history is sealed.
	later := put(show, 1, dems.Details{})
	later.Time = workloadTime(0).Add(2 * dems.KeyLifetime)
	for m.keys.count > 0 {
		apply(later)
	}

	if kept := liveHeap() - before; kept > 64<<10 || m.customers.Len() != 0 {
		t.Errorf("%d bytes and %d customers are kept of %d", kept, m.customers.Len(), customers)
	}
}

// TestNamesAreHashedWithASecret looks at the seeds, since nobody can choose colliding names without them.
func TestNamesAreHashedWithASecret(t *testing.T) {
	seeds := func(session uint64) (all [6]uint64) {
		h := &harness{t: t, machine: New(dems.DefaultCities()), now: testTime}
		h.registerFrontEnd("fe1", session)
		h.change(raiseToCatalogue())
		h.propose(session, 1, put(show, 1, dems.Details{}), withKey(own(dems.BookEvent, "TORC:1", show), "k"))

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

// TestNumbersDecideNothing gives the same events other numbers in a restored machine. Their lists close at
// the same moment.
func TestNumbersDecideNothing(t *testing.T) {
	var digests []cluster.Digest
	for _, restarts := range []bool{false, true} {
		h := catalogueHarness(t)
		details := on("2031-01-15")
		details.Closes = h.now.Add(time.Minute)
		for _, name := range []string{"c", "a", "b"} {
			event := "seminar/TOR:" + name
			h.do(put(event, 1, details), own(dems.BookEvent, "TORC:1", event), own(dems.JoinWaitlist, "TORC:"+name, event))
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

// catalogueMachine returns a machine with every kind of record of level 3.
func catalogueMachine(t testing.TB) *Machine {
	const play = "play/TOR:hamlet"
	h := catalogueHarness(t)
	h.change(limitChange(new(5)))
	h.do(addType("play", "Theatre"), put(play, 2, during("2031-01-30", "2031-02-02")), put("play/MTLM100519", 1, dems.Details{}),
		withKey(own(dems.BookEvent, "MTLC:a", play), "k"), holdSeat("TORC:b", play, 60), own(dems.JoinWaitlist, "TORC:c", play),
		own(dems.JoinWaitlist, "TORC:d", play), own(dems.LeaveWaitlist, "TORC:d", play))
	return h.machine
}

func TestDamageAtLevel3IsFound(t *testing.T) {
	for name, c := range map[string]struct {
		damage     func(*Machine, *event)
		invariants bool // they find it, too
	}{
		"an event's name":          {func(_ *Machine, e *event) { e.key.ID.Name = "lear" }, true},
		"a customer's name":        {func(m *Machine, _ *event) { m.customer(user("MTLC:a")).id.Name = "z" }, true},
		"the owner of a key":       {func(m *Machine, _ *event) { m.keys.first(oldestKey).owner.Name = "z" }, true},
		"another date":             {func(_ *Machine, e *event) { e.details.Date.Day-- }, true},
		"another last day":         {func(_ *Machine, e *event) { e.details.EndDate.Day++ }, true},
		"a label":                  {func(m *Machine, _ *event) { m.catalogue.types[3].label = "Drama" }, false},
		"a type's version":         {func(m *Machine, _ *event) { m.catalogue.types[3].version-- }, true},
		"a zone":                   {func(m *Machine, _ *event) { m.catalogue.zones[0].Zone = "UTC" }, false},
		"the limit":                {func(m *Machine, _ *event) { m.catalogue.settings.MonthlyLimit = nil }, false},
		"an event index's version": {func(m *Machine, _ *event) { m.states[0].eventIndexes[3].membership++ }, true},
		"a group's version":        {func(m *Machine, _ *event) { m.customers.forgottenAt[7] = m.index + 1 }, true},
		"an idle customer":         {func(m *Machine, _ *event) { m.customers.add(user("TORC:z"), 0).version = 1 }, true},
	} {
		t.Run(name, func(t *testing.T) {
			m := catalogueMachine(t)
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
	t.Run("catalogue", func(t *testing.T) { refusesAnyChangedByte(t, catalogueMachine(t)) })
	t.Run("orders", func(t *testing.T) { refusesAnyChangedByte(t, orderMachine(t)) })
}

func refusesAnyChangedByte(t *testing.T, m *Machine) {
	whole := snapshotBytes(t, m.Snapshot())
	for at := range len(whole) - 16 {
		data := bytes.Clone(whole)
		data[at] ^= 1 << (at % 8)
		if !repair(data) || bytes.Equal(data, whole) {
			continue
		}

		if _, err := Restore(bytes.NewReader(data), dems.DefaultCities()); !errors.Is(err, ErrSnapshot) {
			t.Errorf("byte %d of %d: %v", at, len(whole), err)
		}
	}
}
