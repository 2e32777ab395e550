package fsm

import (
	"bytes"
	"errors"
	"reflect"
	"slices"
	"testing"

	"dems"
)

// expectOutline checks that ReadOutline accepts any data that Restore accepts. Every snapshot of this package's tests
// passes here, so the models' random states do.
func expectOutline(t testing.TB, data []byte, cities dems.Cities) {
	t.Helper()
	if _, err := ReadOutline(bytes.NewReader(data), cities); err != nil {
		if _, refusal := Restore(bytes.NewReader(data), cities); refusal == nil || !errors.Is(err, ErrSnapshot) {
			t.Fatalf("the outline: %v; the state: %v", err, refusal)
		}
	}
}

func machinesOfEachKind(t *testing.T) []*Machine {
	return []*Machine{smallMachine(t), boxOfficeMachine(t), catalogueMachine(t), orderMachine(t)}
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

// A node whose memory has changed writes right checksums over wrong records.
func TestOutlineFindsWrongRecordsUnderRightChecksums(t *testing.T) {
	for _, m := range machinesOfEachKind(t) {
		whole, refused := snapshotBytes(t, m.Snapshot()), 0
		for at := SnapshotHeadBytes; at < len(whole)-trailerBytes; at++ {
			data := slices.Clone(whole)
			data[at] ^= 1
			if !repair(data) || bytes.Equal(data, whole) {
				continue
			}

			_, _, refusal := Salvage(bytes.NewReader(data), m.Cities())
			if _, err := ReadOutline(bytes.NewReader(data), m.Cities()); (err == nil) != (refusal == nil) {
				t.Errorf("level %d, byte %d: the outline: %v; the state: %v", m.Level(), at, err, refusal)
			}
			if refusal != nil {
				refused++
			}
		}
		if refused < len(whole)/2 {
			t.Errorf("level %d: only %d of %d bytes were refused", m.Level(), refused, len(whole))
		}
	}
}
