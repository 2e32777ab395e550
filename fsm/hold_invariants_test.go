package fsm

import (
	"bytes"
	"errors"
	"testing"
	"time"

	"dems"
)

// boxOfficeMachine returns a machine with every kind of record of level 2. TORC0001 has an offer of the
// show, and TORC0002 waits for it.
func boxOfficeMachine(t testing.TB) *Machine {
	h := soldOut(t, dems.Details{Title: "Jazz", OfferSeconds: 60, Closes: testTime.Add(30 * day)}, 2)
	h.now = h.now.Add(day)
	h.want(dems.OK, withKey(own(dems.CancelEvent, "TORC0000", show), "k"))
	for range 20 { // a full piece of the tail
		h.want(dems.EventFull, own(dems.BookEvent, "TORC0000", show))
	}
	return h.machine
}

func TestDamageAtLevel2IsFound(t *testing.T) {
	holder, waiter := user("TORC0001"), user("TORC0002")
	alter := func(e *event, change func(*hold)) {
		number, h := e.holds.At(0)
		change(&h)
		e.holds.Set(number, h)
	}

	for name, c := range map[string]struct {
		damage              func(*Machine, *event)
		invariants, digests bool // which of the two checks find it
	}{
		"a free seat":        {func(_ *Machine, e *event) { e.capacity++ }, true, true},
		"a seat given twice": {func(_ *Machine, e *event) { e.holds.Set(9, hold{seat: seatOf(2), seats: 1}) }, true, true},
		"no revision":        {func(_ *Machine, e *event) { e.revision = 0 }, true, true},
		"a future revision":  {func(_ *Machine, e *event) { e.revision++ }, true, true},
		"another title":      {func(_ *Machine, e *event) { e.details.Title = "Rock" }, false, true},
		"a bad title":        {func(_ *Machine, e *event) { e.details.Title = "\x00" }, true, true},
		"another window":     {func(_ *Machine, e *event) { e.details.Closes = testTime.Add(time.Hour) }, true, true},
		"another expiry":     {func(_ *Machine, e *event) { alter(e, func(h *hold) { h.expires++ }) }, true, true},
		"no offer":           {func(_ *Machine, e *event) { alter(e, func(h *hold) { h.offer = false }) }, true, true},
		"an unindexed hold":  {func(m *Machine, _ *event) { m.customer(holder).holdsAndWaits = nil }, true, true},
		"an unindexed wait":  {func(m *Machine, _ *event) { m.customer(waiter).holdsAndWaits = nil }, true, true},
		"a lost wait":        {func(_ *Machine, e *event) { e.waits.Delete(e.waits.Last()) }, true, true},
		"a lost timer":       {func(m *Machine, _ *event) { m.timers.ends.PopMin() }, true, false},
		"a future number":    {func(m *Machine, _ *event) { m.lastHoldOrWait = 1 }, true, true},
		"another time":       {func(m *Machine, _ *event) { m.now.atLeast-- }, false, true},
		"an early fact":      {func(m *Machine, _ *event) { m.history.Tail[12] ^= 1 }, false, true},
		"a late fact":        {func(m *Machine, _ *event) { m.history.Tail[len(m.history.Tail)-1] ^= 1 }, true, true},
		"a miscounted tail":  {func(m *Machine, _ *event) { m.history.Open.Records++ }, true, true},
		"a segment's digest": {func(m *Machine, _ *event) { m.history.Sealed[0].Digest[0] ^= 1 }, false, true},
		"a segment's number": {func(m *Machine, _ *event) { m.history.Sealed[0].Number++ }, true, true},
		"another floor":      {func(m *Machine, _ *event) { m.history.Floor.Index = m.index }, true, true},
		"a misplaced queue":  {func(m *Machine, _ *event) { m.keys.first(mostKeys).ranks[mostKeys]++ }, true, false},
	} {
		t.Run(name, func(t *testing.T) {
			m := boxOfficeMachine(t)
			before := m.Digest()
			_, e := m.find(key("seminar", "TORM100519"))
			c.damage(m, e)

			if err := m.CheckInvariants(); c.invariants && !errors.Is(err, errInvariant) {
				t.Errorf("the invariants hold: %v", err)
			}
			if c.digests && m.Recompute() == before {
				t.Error("the recomputed digest is the same")
			}
		})
	}
}

// TestRestoreRefusesAnyChangedByteAtLevel2InBulk changes each byte and makes the checksums right again.
func TestRestoreRefusesAnyChangedByteAtLevel2InBulk(t *testing.T) {
	whole := snapshotBytes(t, boxOfficeMachine(t).Snapshot())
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
