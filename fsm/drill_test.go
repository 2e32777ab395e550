package fsm

import (
	"bytes"
	"testing"
	"time"

	"dems"
	"dems/cluster"
)

// Failure drills call Machine.Corrupt to simulate a node whose state has gone wrong. Only the other nodes should be
// able to notice that, by comparing digests.

// TestCorruptionPassesOwnChecks damages a machine again and again. Its own checks never notice,
// every digest is a new one, and a snapshot that was taken before does not change.
func TestCorruptionPassesOwnChecks(t *testing.T) {
	for _, m := range []*Machine{smallMachine(t), New(dems.DefaultCities()), New(nil)} {
		seen := map[cluster.Digest]uint64{m.Digest(): 0}
		before := m.Snapshot()
		written := snapshotBytes(t, before)
		for seed := uint64(1); seed < 300; seed++ {
			did := m.Corrupt(seed * 0x9e3779b97f4a7c15) // the factor spreads the seeds over all 64 bits
			if other, found := seen[m.Digest()]; found {
				t.Fatalf("%q, and the digest is that after %d of %d times", did, other, seed)
			}
			seen[m.Digest()] = seed
			if m.Recompute() != m.Digest() {
				t.Fatalf("%q, and the digest is not that of the records", did)
			}
			if err := m.CheckInvariants(); err != nil {
				t.Fatalf("%q: %v", did, err)
			}
		}
		if restored := restoredFrom(t, m); restored.Digest() != m.Digest() {
			t.Error("a snapshot of it is another state")
		}
		if !bytes.Equal(snapshotBytes(t, before), written) || before.Recompute() != before.Digest() {
			t.Error("a snapshot from before has changed")
		}
	}
}

// TestCorruptionLasts covers each kind of damage, and shows that later commands do not undo it.
func TestCorruptionLasts(t *testing.T) {
	for _, test := range []struct {
		empty bool   // the machine has no event yet when it is corrupted
		did   string // what Corrupt reports
	}{
		{did: "seminar/TORM100519 has a capacity of 3 instead of 2"},
		{empty: true, did: "the last booking has number 3"}, // Corrupt skips 1 + seed ticket numbers, and the seed is 2
	} {
		wrong, right := newHarness(t), newHarness(t)
		begin := func(h *harness) {
			h.do(add("TORM0001", "seminar", "TORM100519", 2), book("MTLC0001", "seminar", "TORM100519"))
		}
		if !test.empty {
			begin(wrong)
			begin(right)
		}
		if did := wrong.machine.Corrupt(2); did != test.did {
			t.Errorf("%q, want %q", did, test.did)
		}
		if test.empty {
			begin(wrong)
			begin(right)
		}
		for _, h := range []*harness{wrong, right} {
			h.now = h.now.Add(time.Second)
			h.do(book("TORC0001", "seminar", "TORM100519"))
		}
		if wrong.machine.Digest() == right.machine.Digest() {
			t.Errorf("%q: the next command made it right", test.did)
		}
	}
}

// TestCorruptionShowsInAnswers alters an event. Clients get another answer under the same version
// as from correct nodes.
func TestCorruptionShowsInAnswers(t *testing.T) {
	h := newHarness(t)
	h.do(add("TORM0001", "seminar", "TORM100519", 2), book("MTLC0001", "seminar", "TORM100519"))
	ask := cluster.Query{Kind: cluster.OperationQuery, Command: dems.Command{Op: dems.GetEvent, By: user("TORM0001"), Event: key("seminar", "TORM100519")}}
	before := h.machine.Query(&ask)
	h.machine.Corrupt(0)
	after := h.machine.Query(&ask)
	if after.Version != before.Version || bytes.Equal(after.Result, before.Result) {
		t.Errorf("version %d and %d, %v and %v", before.Version, after.Version, before.Result, after.Result)
	}
}

// TestResumAdoptsTheRecords changes records without a command. After Resum, the digest is that of
// the changed records.
func TestResumAdoptsTheRecords(t *testing.T) {
	m := smallMachine(t)
	before := m.Digest()
	if m.Resum() || m.Digest() != before {
		t.Error("it changed the digest of a machine that nothing happened to")
	}
	for name, change := range map[string]func(m *Machine){
		"capacity": func(m *Machine) { _, e := m.find(key("seminar", "TORM100519")); e.capacity++ },
		"customer": func(m *Machine) {
			indexBooking(m, "TORC0001", key("seminar", "TORM100519"), 3)
		},
		"city log":  func(m *Machine) { m.states[2].records++ }, // of TOR
		"node":      func(m *Machine) { m.registry.nodes[0].Address = "elsewhere" },
		"condition": func(m *Machine) { m.cluster.statuses[0].Since-- },
		"result of a batch": func(m *Machine) {
			b := m.sessions.find(testSession).batch(1)
			b.results = bytes.Clone(b.results)
			b.results[1] ^= 1
		},
	} {
		m := smallMachine(t)
		before := m.Digest()
		change(m)
		if !m.Resum() || m.Digest() == before || m.Digest() != m.Recompute() {
			t.Errorf("%s: digest %s after %s, its records have %s", name, m.Digest(), before, m.Recompute())
		}
		if m.Resum() {
			t.Errorf("%s: twice", name)
		}
		index := m.Index()
		// smallMachine has batches 1 and 2. More than MaxStoredBatches later ones make the session forget them.
		for number := uint64(3); number < 20; number++ {
			index++
			mustApply(t, m, index, cluster.AppendEntry(nil, &cluster.Entry{Kind: cluster.BatchEntry, Batch: cluster.Batch{
				Session: testSession, Number: number, Commands: []dems.Command{add("TORM0001", "tradeshow", "TORM110519", uint32(number))},
			}}))
		}
		if m.Digest() != m.Recompute() {
			t.Errorf("%s: later entries keep another digest than that of the records", name)
		}
	}
}
