package fsm

import (
	"bytes"
	"errors"
	"testing"

	"dems"
	"dems/cluster"

	"github.com/google/go-cmp/cmp"
)

// startFromBackup begins a new cluster with the machine's state.
func (h *harness) startFromBackup() {
	h.t.Helper()
	h.apply(cluster.Entry{Kind: cluster.RestoreEntry, Backup: h.machine.BackupID()})
}

// TestRestoredClusterBeginsWithoutMembers checks that a restored state has lost what belonged to
// the old cluster, and nothing else.
func TestRestoredClusterBeginsWithoutMembers(t *testing.T) {
	h := &harness{t: t, machine: smallMachine(t), now: testTime}
	h.index = h.machine.Index()
	m := h.machine
	before := restoredFrom(t, m)
	h.startFromBackup()
	if members, statuses := m.Members(), m.MemberStatuses(); len(members)+len(statuses)+len(m.cluster.verdicts) > 0 {
		t.Errorf("members %v, statuses %v, verdicts %v", members, statuses, m.cluster.verdicts)
	}
	if registry := m.Registry(); len(registry.Nodes)+len(registry.FrontEnds) > 0 {
		t.Errorf("registered: %+v", registry)
	}
	if len(m.sessions.open) > 0 || m.sessions.storedBytes != 0 {
		t.Errorf("%d sessions with %d bytes of results", len(m.sessions.open), m.sessions.storedBytes)
	}
	for i := range m.states {
		if m.states[i].sum != before.states[i].sum {
			t.Errorf("%s has changed", m.states[i].city)
		}
	}
	if diff := cmp.Diff(before.Incidents(0), m.Incidents(0)); diff != "" {
		t.Errorf("other incidents:\n%s", diff)
	}
	// A request that the old cluster has answered is answered from its key, in a session of a new
	// front end. smallMachine has sent this request with the key k1.
	const newSession, unusedBatchNumber = 500, 77
	h.registerFrontEnd("fe1", newSession)
	results, _ := h.propose(newSession, 1, atTestTime(withKey(add("TORM0001", "seminar", "TORM100519", 3), "k1")))
	if len(results) != 1 || !results[0].Replayed || results[0].Outcome != dems.Created {
		t.Errorf("asked again: %+v", results)
	}
	// A batch of a session of the old cluster is not executed.
	if results, _ := h.propose(testSession, unusedBatchNumber, atTestTime(book("TORC0002", "seminar", "TORM100519"))); len(results) != 0 {
		t.Errorf("a batch of the old cluster is executed: %+v", results)
	}
	if again := restoredFrom(t, m); again.Digest() != m.Digest() {
		t.Error("written and restored, it is another state")
	}
}

// atTestTime gives a command the time of the tests.
func atTestTime(command dems.Command) dems.Command {
	command.Time = testTime
	return command
}

// TestNewClusterHasFirstIncarnations shows that every node of a new cluster is a first incarnation,
// even if the old cluster had replaced, convicted or quarantined a node of that name.
func TestNewClusterHasFirstIncarnations(t *testing.T) {
	for _, members := range []string{"n1 n2 n3", "n1 n2 n3 n4 n5", "a1", "n2 x3"} {
		h := &harness{t: t, machine: smallMachine(t), now: testTime}
		h.index = h.machine.Index()
		h.startFromBackup()
		h.configure(members)
		want := 0
		for _, member := range h.machine.Members() {
			want++
			got := h.machine.cluster.status(member.ID) // its removals are the times of its last three removals
			if member.Incarnation != 1 || got == nil || got.Incarnation != 1 || got.Condition != cluster.Correct || got.removals != [3]uint64{} {
				t.Errorf("%s: %+v has the status %+v", members, member, got)
			}
			if refused := h.registerNode(node(string(member.ID), 1)); refused != "" {
				t.Errorf("%s: %s is refused: %s", members, member.ID, refused)
			}
		}
		if statuses := h.machine.MemberStatuses(); len(statuses) != want {
			t.Errorf("%s: statuses %+v", members, statuses)
		}
	}
}

// TestLogOfAnotherBackup refuses a log that began with another state.
func TestLogOfAnotherBackup(t *testing.T) {
	m := smallMachine(t)
	other := m.BackupID()
	other.Index--
	wrong := m.BackupID()
	wrong.Digest[0]++
	for _, id := range []cluster.BackupID{other, wrong} {
		entry := cluster.AppendEntry(nil, &cluster.Entry{Kind: cluster.RestoreEntry, Backup: id})
		if _, err := restoredFrom(t, m).Apply(m.Index()+1, entry); !errors.Is(err, errOtherBackup) {
			t.Errorf("%s follows on %s: %v", id, m.BackupID(), err)
		}
	}
}

// TestNewClusterLeavesOldSnapshotUnchanged writes a snapshot of the old cluster after the new one
// has begun.
func TestNewClusterLeavesOldSnapshotUnchanged(t *testing.T) {
	h := &harness{t: t, machine: smallMachine(t), now: testTime}
	h.index = h.machine.Index()
	snapshot := h.machine.Snapshot()
	want := snapshotBytes(t, snapshot)
	h.startFromBackup()
	h.configure("n1 n2")
	h.registerFrontEnd("fe9", 9)
	if !bytes.Equal(snapshotBytes(t, snapshot), want) {
		t.Error("the snapshot has changed")
	}
}
