package fsm

import (
	"testing"

	"dems"
)

func TestRecomputePaced(t *testing.T) {
	const bookings = 5 * pacedRecords
	m, w := New(dems.DefaultCities()), newWorkload(true)
	w.fill(t, m, bookings)

	pauses := 0
	if digest := m.Snapshot().RecomputePaced(func() { pauses++ }); digest != m.Digest() {
		t.Errorf("digest %s, want %s", digest, m.Digest())
	}

	// Each booking is a record of its event and of its customer, and has a key and a customer.
	if want := 4 * bookings / pacedRecords; pauses < want-1 || pauses > want+1 {
		t.Errorf("%d pauses, want about %d", pauses, want)
	}
}

func TestRecomputePausesWithinAnEvent(t *testing.T) {
	const bookings = 4 * pacedRecords
	m, w := New(dems.DefaultCities()), newWorkload(false)
	w.open(t, m, 0)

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

	// Each booking is a record of the event and of its customer, and has a customer.
	if want := 3 * bookings / pacedRecords; pauses != want {
		t.Errorf("%d pauses, want %d", pauses, want)
	}
}
