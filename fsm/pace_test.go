package fsm

import (
	"testing"

	"dems"
)

// RecomputePaced pauses once for every pacedRecords records that it hashes.
func TestRecomputePaced(t *testing.T) {
	const bookings = 5 * pacedRecords
	m, w := New(dems.DefaultCities()), newWorkload(withKeys)
	w.fill(t, m, bookings)

	pauses := 0
	if digest := m.Snapshot().RecomputePaced(func() { pauses++ }); digest != m.Digest() {
		t.Errorf("digest %s, want %s", digest, m.Digest())
	}

	// Each booking adds four records: one at its event, one at its customer, the customer itself, and an idempotency key.
	// The events are records too, so the count is not exact.
	if want := 4 * bookings / pacedRecords; pauses < want-1 || pauses > want+1 {
		t.Errorf("%d pauses, want about %d", pauses, want)
	}
}

func TestRecomputePausesWithinAnEvent(t *testing.T) {
	const bookings = 4 * pacedRecords
	m, w := New(dems.DefaultCities()), newWorkload(withoutKeys)
	w.open(t, m, 0)

	// One event takes all the bookings. It is in round 1, because open has added those of round 0.
	add := dems.Command{
		Op: dems.AddEvent, Time: workloadTime(0), Capacity: bookings, Event: workloadEvent(w.cities, 0, 1, 0),
		By: dems.UserID{City: w.cities[0].City, Role: dems.Manager, Number: 1},
	}
	index, entry := w.entry([]dems.Command{add})
	mustApply(t, m, index, entry)
	for i := range bookings {
		book := w.command(i)
		book.Event = add.Event
		index, entry = w.entry([]dems.Command{book})
		mustApply(t, m, index, entry)
	}

	pauses := 0
	m.Snapshot().RecomputePaced(func() { pauses++ })

	// Each booking adds three records: one at the event, one at its customer, and the customer itself.
	if want := 3 * bookings / pacedRecords; pauses != want {
		t.Errorf("%d pauses, want %d", pauses, want)
	}
}
