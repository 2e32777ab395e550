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
