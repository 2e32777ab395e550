package fsm

import (
	"bytes"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"slices"
	"testing"
	"time"

	"dems"
	"dems/cluster"
)

// FuzzRestore looks for input that makes Restore panic or return a state that contradicts itself.
// The input is tried as it is, and with its checksums made right.
func FuzzRestore(f *testing.F) {
	whole := snapshotBytes(f, smallMachine(f).Snapshot())
	f.Add(whole)
	f.Add(snapshotBytes(f, raisedHarness(f).machine.Snapshot()))
	f.Add(snapshotBytes(f, New(dems.DefaultCities()).Snapshot()))
	f.Add(snapshotBytes(f, level2Machine(f).Snapshot()))
	f.Add(snapshotBytes(f, level3Machine(f).Snapshot()))
	f.Add(snapshotBytes(f, orderMachine(f).Snapshot()))
	f.Add(whole[:len(whole)/2])
	f.Add([]byte(snapshotMagic))
	for _, at := range []int{20, 60, 100, 200, 300, 500, len(whole) - 40} { // arbitrary bytes throughout the snapshot
		damaged := slices.Clone(whole)
		damaged[at]++
		f.Add(damaged)
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		for range 2 {
			expectOutline(t, data, dems.DefaultCities())
			m, err := Restore(bytes.NewReader(data), dems.DefaultCities())
			switch {
			case err != nil && !errors.Is(err, ErrSnapshot):
				t.Fatalf("an error of another kind: %v", err)
			case err == nil && m.Recompute() != m.Digest():
				t.Fatal("the digest is not that of the records")
			case err == nil:
				if again := restoredFrom(t, m); again.Digest() != m.Digest() {
					t.Fatal("written and restored, it is another state")
				}
			}
			data = slices.Clone(data)
			if !fixChecksums(data) {
				return
			}
		}
	})
}

// FuzzApply looks for entries that make Apply panic or break the state. The entry is tried as it
// is, and with its checksum made right. The seeds refer to the events and nodes of smallMachine.
func FuzzApply(f *testing.F) {
	entry := func(commands ...dems.Command) []byte {
		return cluster.AppendEntry(nil, &cluster.Entry{Kind: cluster.BatchEntry, Batch: cluster.Batch{
			Session: testSession, Number: 5, Commands: commands, // a batch number that smallMachine hasn't used
		}})
	}
	f.Add(entry(add("TORM0001", "seminar", "TORM110519", 3)))
	f.Add(entry(withKey(remove("TORM0001", "seminar", "TORM100519", dems.Rebook), "k1"), book("TORC0001", "seminar", "TORA100519")))
	f.Add(entry(cancel("MTLC0001", "conference", "TORM100519"), dems.Command{Op: dems.SwapEvent, By: user("TORM0001"),
		Customer: user("MTLC0001"), Event: key("seminar", "TORA100519"), OldEvent: key("seminar", "TORM100519")}))
	f.Add(entry(dems.Command{Op: dems.ListEventAvailability, By: user("TORM0001"), Event: dems.EventKey{Type: dems.Seminar}}))
	registration := node("n9", 4)
	f.Add(cluster.AppendEntry(nil, &cluster.Entry{Kind: cluster.RegisterNodeEntry, Registration: registration}))
	registration.Session = 1234
	f.Add(cluster.AppendEntry(nil, &cluster.Entry{Kind: cluster.RegisterFrontEndEntry, Registration: registration}))
	verdict := cluster.Verdict{Node: "n3", Incarnation: 1, By: "n4", ByIncarnation: 1, Index: 9, Time: testTime}
	f.Add(cluster.AppendEntry(nil, &cluster.Entry{Kind: cluster.VerdictEntry, Verdict: verdict}))
	// n3 has found n1 right already, so this makes a majority
	verdict.Node = "n1"
	verdict.By = "n1"
	verdict.Right = true
	f.Add(cluster.AppendEntry(nil, &cluster.Entry{Kind: cluster.VerdictEntry, Verdict: verdict}))
	replacement := cluster.Replacement{Node: "n2", Incarnation: 4, By: "n1", Cause: "It does not come back.", Automatic: true, Time: testTime}
	f.Add(cluster.AppendEntry(nil, &cluster.Entry{Kind: cluster.ReplacementEntry, Replacement: replacement}))
	f.Add(cluster.AppendEntry(nil, &cluster.Entry{Kind: cluster.IncidentEntry, Incident: cluster.Incident{
		Kind: cluster.AccusationIncident, Time: testTime, Node: "n3", Incarnation: 1, By: "fe1", Index: 9, Expected: "this", Answered: "that",
	}}))
	f.Add(cluster.AppendEntry(nil, &cluster.Entry{Kind: cluster.RevocationEntry, Revocation: cluster.Revocation{
		Subject: "MTLC0001", Before: testTime.Add(100 * day), By: "operator/alice",
	}}))
	f.Add(cluster.AppendEntry(nil, &cluster.Entry{Kind: cluster.RestoreEntry, Backup: smallMachine(f).BackupID()}))
	f.Add(cluster.AppendEntry(nil, &cluster.Entry{Kind: cluster.RestoreEntry, Backup: cluster.BackupID{Index: 1}}))
	f.Add(cluster.AppendEntry(nil, &cluster.Entry{Kind: cluster.ChangeEntry, Change: raiseWithMembers(cluster.Level2, "n1 n2 n3 n4 n5")}))
	f.Fuzz(func(t *testing.T, data []byte) { tryEntry(t, smallMachine(t), data) })
}

// unusedBatch is a higher batch number than any of the machines below has seen.
const unusedBatch = 99

// FuzzApplyAtLevel2 is FuzzApply for a machine with holds, a waiting list and a history.
func FuzzApplyAtLevel2(f *testing.F) {
	for _, command := range []dems.Command{
		putEvent(show, 3, dems.Details{Venue: "Hall", Opens: testTime}), holdSeat("MTLC0001", show, 5*time.Second),
		commandBy(dems.ReleaseHold, "TORC0001", show), commandBy(dems.JoinWaitlist, "MTLC0001", show),
		commandBy(dems.LeaveWaitlist, "TORC0002", show), remove("TORM0001", "seminar", "TORM100519", dems.Rebook),
	} {
		batch := cluster.Batch{Session: testSession, Number: unusedBatch, Commands: []dems.Command{withKey(command, "k")}}
		f.Add(cluster.AppendEntry(nil, &cluster.Entry{Kind: cluster.BatchEntry, Batch: batch}))
	}

	late := cluster.Time{AtLeast: testTime.Add(40 * day), AtMost: testTime.Add(41 * day)} // sales close after 30 days
	f.Add(cluster.AppendEntry(nil, &cluster.Entry{Kind: cluster.TimeEntry, Time: late}))
	f.Add(cluster.AppendEntry(nil, &cluster.Entry{Kind: cluster.ChangeEntry, Change: trimOf(late.AtLeast)}))
	f.Fuzz(func(t *testing.T, data []byte) { tryEntry(t, level2Machine(t), data) })
}

// FuzzApplyAtLevel3 is FuzzApply for a machine with custom IDs, a custom type and settings.
func FuzzApplyAtLevel3(f *testing.F) {
	const play = "play/TOR:hamlet"
	for _, command := range []dems.Command{
		addType("opera", "Opera"), putEvent(play, 3, during("2031-03-31", "2040-01-01")), commandBy(dems.CancelEvent, "MTLC:a", play),
		holdSeat("TORC:b", "play/MTLM100519", 5*time.Second), removeTo(play, ""), removeTo(play, "play/TOR:lear"),
	} {
		batch := cluster.Batch{Session: testSession, Number: unusedBatch, Commands: []dems.Command{withKey(command, "k2")}}
		f.Add(cluster.AppendEntry(nil, &cluster.Entry{Kind: cluster.BatchEntry, Batch: batch}))
	}

	for _, change := range []cluster.Change{monthlyLimitChange(nil), zoneChange("BER", "Berlin", "Europe/Berlin")} {
		f.Add(cluster.AppendEntry(nil, &cluster.Entry{Kind: cluster.ChangeEntry, Change: change}))
	}
	f.Fuzz(func(t *testing.T, data []byte) { tryEntry(t, level3Machine(t), data) })
}

// FuzzApplyOrders is FuzzApply for a machine with orders, categories and a check-in.
func FuzzApplyOrders(f *testing.F) {
	var s scenario
	tickets := []dems.Ticket{{Number: 1}}
	orderMachine(f).codes.fillIn(tickets)

	for _, command := range []dems.Command{
		s.bookOrder("ann/o", "a*1/box a*1/pit"), s.bookOrder("ann/p", "a*1/box"), s.holdOrder("bob/o", 9*time.Second, "b*1 a*1/pit"),
		s.orderCommand(dems.CancelOrder, "ann/p"), s.ticket(dems.CancelTicket, testManager, 2), s.scan("a", tickets[0].Code),
		s.seats(dems.BookEvent, "cat", "a*1/pit"), s.removal("a", dems.Rebook), s.removal("b", dems.Rebook),
		s.event("a", 9, dems.Details{Categories: "box=4,pit=1", SeatsPerCustomer: 1}),
	} {
		batch := cluster.Batch{Session: testSession, Number: unusedBatch, Commands: []dems.Command{withKey(command, "k")}}
		f.Add(cluster.AppendEntry(nil, &cluster.Entry{Kind: cluster.BatchEntry, Batch: batch}))
	}
	f.Fuzz(func(t *testing.T, data []byte) { tryEntry(t, orderMachine(t), data) })
}

// tryEntry applies data, first as it is and then with a right checksum. The machine must reject it unchanged, or stay
// consistent.
func tryEntry(t *testing.T, m *Machine, data []byte) {
	index := m.Index()
	before := m.Digest()
	for _, entry := range [][]byte{data, withChecksum(data)} {
		index++
		applied, err := m.Apply(index, entry)
		if err != nil {
			foreign := errors.Is(err, errOtherBackup) || errors.Is(err, cluster.ErrNewer)
			if !errors.Is(err, cluster.ErrMalformed) && !foreign || m.Digest() != before {
				t.Fatalf("refused with %v", err)
			}
			continue
		}
		before = applied.StateDigest
		if m.Recompute() != before || m.Digest() != before {
			t.Fatal("the digest is not that of the records")
		}
		if err := m.CheckInvariants(); err != nil {
			t.Fatal(err)
		}
		if _, err := cluster.DecodeResults(applied.Results); err != nil && applied.Kind == cluster.BatchEntry {
			t.Fatal(err)
		}
	}
	if restored := restoredFrom(t, m); restored.Digest() != before {
		t.Fatal("restored, it is another state")
	}
}

// withChecksum returns an entry with its last four bytes replaced by the right checksum.
func withChecksum(data []byte) []byte {
	if len(data) < 6 { // too short for a header and a checksum
		return data
	}
	body := data[:len(data)-4]
	return binary.LittleEndian.AppendUint32(slices.Clone(body), crc32.Checksum(body, castagnoli))
}
