package fsm

import (
	"bytes"
	"errors"
	"strings"
	"testing"

	"dems"
	"dems/cluster"
	"dems/internal/stored/legacy"

	"github.com/zeebo/xxh3"
)

// legacySnapshot writes a state without events in the format of the prototype that Legacy converts. The trailer gets
// digest, whether or not it is right.
func legacySnapshot(m *Machine, digest cluster.Digest) *bytes.Buffer {
	var data bytes.Buffer
	out := &snapshotWriter{to: &data, hasher: xxh3.New()}
	out.write(append([]byte(snapshotMagic), snapshotVersion))
	out.writeHead(&m.state)
	putAll(out, incidentBlock, m.cluster.incidents, legacy.IncidentFields)
	out.closeBlock()

	out.write(append([]byte{byte(trailerKind)}, digest[:]...))
	checksum := out.hasher.Sum128().Bytes()
	out.write(checksum[:])
	return &data
}

func TestLegacySnapshotFullOfIncidents(t *testing.T) {
	m := New(dems.DefaultCities())
	for range cluster.MaxIncidents {
		m.index++
		m.cluster.incidents = append(m.cluster.incidents,
			cluster.Incident{Sequence: m.index, Count: 1, Kind: cluster.LeaderChangeIncident})
	}
	m.cluster.incidents[0].Kind = cluster.ConvictionIncident
	m.resum()

	// The prototype computed its digest differently, so m.Digest is wrong here.
	l := NewLegacy(m.cities)
	_, err := l.Restore(legacySnapshot(m, m.Digest()))
	if !errors.Is(err, ErrSnapshot) || !strings.Contains(err.Error(), "its records have digest") {
		t.Fatalf("with a wrong digest: %v", err)
	}
	if _, err := l.Restore(legacySnapshot(m, legacyDigest(m.state))); err != nil {
		t.Fatal(err)
	}

	state := l.Finish()
	kept := state.cluster.incidents
	// Of the 1,024 incidents, the conviction stays, and so do the newest 256 leader changes: 769 to 1,024.
	// Such reports may fill only a quarter of the list.
	if len(kept) != 257 || kept[0].Sequence != 1 || kept[1].Sequence != 769 || state.Digest() != state.Recompute() {
		t.Errorf("%d incidents, the first %+v", len(kept), kept[:2])
	}
}

func TestLegacyKeepsAllSessionsOfAFrontEnd(t *testing.T) {
	l := NewLegacy(dems.DefaultCities())
	apply := func(entry cluster.Entry) []Record {
		records, err := l.Apply(l.machine.index+1, cluster.AppendEntry(nil, &entry))
		if err != nil {
			t.Fatal(err)
		}
		return records
	}
	for session := range uint64(cluster.MaxSessions + 1) {
		registration := cluster.Registration{ID: "fe1", Session: session + 1}
		apply(cluster.Entry{Kind: cluster.RegisterFrontEndEntry, Registration: registration})
	}

	by, _ := dems.ParseUserID("TORM0001")
	// One session too many was opened, so only the first is forgotten. A batch of session 2 is executed, and logs a record.
	for session, want := range map[uint64]int{1: 0, 2: 1} {
		batch := cluster.Batch{Session: session, Number: 1, Commands: []dems.Command{{Op: dems.AddEvent, By: by}}}
		if records := apply(cluster.Entry{Kind: cluster.BatchEntry, Batch: batch}); len(records) != want {
			t.Errorf("a batch of session %d has %d records, want %d", session, len(records), want)
		}
	}
}

func TestLegacyLogOfAnotherBackup(t *testing.T) {
	entry := cluster.Entry{Kind: cluster.RestoreEntry, Backup: cluster.BackupID{Index: 1}}
	_, err := NewLegacy(dems.DefaultCities()).Apply(2, cluster.AppendEntry(nil, &entry))
	if !errors.Is(err, errOtherBackup) {
		t.Error(err)
	}
}
