package fsm

import (
	"bytes"
	"errors"
	"testing"
	"time"

	"dems"
)

// level2Machine returns a machine with every kind of record of level 2. TORC0001 has an offer of the
// show, and TORC0002 waits for it.
func level2Machine(t testing.TB) *Machine {
	h := soldOut(t, dems.Details{Title: "Jazz", OfferSeconds: 60, Closes: testTime.Add(30 * day)}, 2)
	h.now = h.now.Add(day)
	h.want(dems.OK, withKey(commandBy(dems.CancelEvent, "TORC0000", show), "k"))
	for range 20 { // so that the open segment exceeds tailPieceBytes, and is hashed in more than one piece
		h.want(dems.EventFull, commandBy(dems.BookEvent, "TORC0000", show))
	}
	return h.machine
}

// foundBy says which checks must notice some damage: CheckInvariants, recomputing the digest, or both.
type foundBy struct{ invariants, digest bool }

var (
	byInvariants = foundBy{invariants: true}
	byDigest     = foundBy{digest: true}
	byBoth       = foundBy{invariants: true, digest: true}
)

// Each case changes the machine's memory without a command. The wrong values and the flipped bytes are arbitrary.
func TestDamageAtLevel2IsFound(t *testing.T) {
	holder, waiter := user("TORC0001"), user("TORC0002")
	alter := func(e *event, change func(*hold)) {
		number, h := e.holds.At(0)
		change(&h)
		e.holds.Set(number, h)
	}

	for name, c := range map[string]struct {
		damage func(*Machine, *event)
		foundBy
	}{
		"a free seat":        {func(_ *Machine, e *event) { e.capacity++ }, byBoth},
		"a seat given twice": {func(_ *Machine, e *event) { e.holds.Set(9, hold{seat: seatOf(2), seats: 1}) }, byBoth},
		"no revision":        {func(_ *Machine, e *event) { e.revision = 0 }, byBoth},
		"a future revision":  {func(_ *Machine, e *event) { e.revision++ }, byBoth},
		"another title":      {func(_ *Machine, e *event) { e.details.Title = "Rock" }, byDigest},
		"a bad title":        {func(_ *Machine, e *event) { e.details.Title = "\x00" }, byBoth},
		"another window":     {func(_ *Machine, e *event) { e.details.Closes = testTime.Add(time.Hour) }, byBoth},
		"another expiry":     {func(_ *Machine, e *event) { alter(e, func(h *hold) { h.expires++ }) }, byBoth},
		"no offer":           {func(_ *Machine, e *event) { alter(e, func(h *hold) { h.offer = false }) }, byBoth},
		"an unindexed hold":  {func(m *Machine, _ *event) { m.customer(holder).holdsAndWaits = nil }, byBoth},
		"an unindexed wait":  {func(m *Machine, _ *event) { m.customer(waiter).holdsAndWaits = nil }, byBoth},
		"a lost wait":        {func(_ *Machine, e *event) { e.waits.Delete(e.waits.Last()) }, byBoth},
		"a lost timer":       {func(m *Machine, _ *event) { treeOf(m.timers.ends).PopMin() }, byInvariants},
		"a future number":    {func(m *Machine, _ *event) { m.lastHoldOrWait = 1 }, byBoth},
		"another time":       {func(m *Machine, _ *event) { m.now.atLeast-- }, byDigest},
		"an early fact":      {func(m *Machine, _ *event) { m.history.Tail[12] ^= 1 }, byDigest},
		"a late fact":        {func(m *Machine, _ *event) { m.history.Tail[len(m.history.Tail)-1] ^= 1 }, byBoth},
		"a miscounted tail":  {func(m *Machine, _ *event) { m.history.Open.Records++ }, byBoth},
		"a segment's digest": {func(m *Machine, _ *event) { m.history.Sealed[0].Digest[0] ^= 1 }, byDigest},
		"a segment's number": {func(m *Machine, _ *event) { m.history.Sealed[0].Number++ }, byBoth},
		"another floor":      {func(m *Machine, _ *event) { m.history.Floor.Index = m.index }, byBoth},
		"a misplaced queue":  {func(m *Machine, _ *event) { m.keys.first(mostKeys).ranks[mostKeys]++ }, byInvariants},
	} {
		t.Run(name, func(t *testing.T) {
			m := level2Machine(t)
			before := m.Digest()
			_, e := m.find(key("seminar", "TORM100519"))
			c.damage(m, e)

			if err := m.CheckInvariants(); c.invariants && !errors.Is(err, errInvariant) {
				t.Errorf("the invariants hold: %v", err)
			}
			if c.digest && m.Recompute() == before {
				t.Error("the recomputed digest is the same")
			}
		})
	}
}

// TestRestoreRefusesAnyChangedByteAtLevel2InBulk changes each byte and recomputes the checksums. Restore must still
// reject the snapshot, by its digest or its invariants.
func TestRestoreRefusesAnyChangedByteAtLevel2InBulk(t *testing.T) {
	whole := snapshotBytes(t, level2Machine(t).Snapshot())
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
