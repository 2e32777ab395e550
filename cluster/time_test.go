package cluster_test

import (
	"bytes"
	"errors"
	"testing"
	"time"

	"dems"
	"dems/cluster"
	"dems/test/draw"
)

func TestStamp(t *testing.T) {
	at := cluster.Time{AtLeast: time.UnixMilli(5000).UTC(), AtMost: time.UnixMilli(5003).UTC()}
	batch := cluster.AppendEntry(nil, &cluster.Entry{Kind: cluster.BatchEntry, Batch: cluster.Batch{
		Session: 1, Number: 1, Commands: []dems.Command{draw.Example(t, dems.HoldSeat)},
	}})

	stamped := cluster.Stamp(batch, at)
	entry, err := cluster.DecodeEntry(stamped)
	if err != nil || entry.Time != at || !bytes.Equal(cluster.AppendEntry(nil, &entry), stamped) {
		t.Fatalf("%+v, %v", entry, err)
	}
	if !bytes.Equal(cluster.Unstamped(stamped), batch) || !bytes.Equal(cluster.Unstamped(batch), batch) {
		t.Error("Unstamped does not give the proposer's bytes")
	}

	salted := cluster.Salt(stamped, uint64(cluster.ChangeEntry))
	if !bytes.Equal(cluster.Unstamped(salted), batch) || cluster.LevelOfEntry(salted) != cluster.Level4 {
		t.Error("a salt hides the proposer's bytes, or needs no level")
	}

	damaged := bytes.Clone(stamped)
	damaged[1] ^= 1
	restoration := cluster.Entry{Kind: cluster.RestoreEntry, Backup: cluster.BackupID{Index: 1}, Time: at}

	for name, data := range map[string][]byte{
		"a damaged time":               damaged,
		"two salts":                    cluster.Salt(salted, 1),
		"a salt inside a stamp":        cluster.Stamp(cluster.Salt(batch, 1), at),
		"an empty salt":                cluster.Salt(batch, 0),
		"two stamps":                   cluster.Stamp(stamped, at),
		"bounds in the wrong order":    cluster.Stamp(batch, cluster.Time{AtLeast: at.AtMost, AtMost: at.AtLeast}),
		"a time entry without a stamp": cluster.AppendEntry(nil, &cluster.Entry{Kind: cluster.TimeEntry}),
		"a stamp on another kind":      cluster.AppendEntry(nil, &restoration),
	} {
		if _, err := cluster.DecodeEntry(data); !errors.Is(err, cluster.ErrMalformed) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestLevelOfBatch(t *testing.T) {
	plain := draw.Example(t, dems.AddEvent)
	conditional := plain
	conditional.If.Absent = true

	for name, test := range map[string]struct {
		commands []dems.Command
		want     cluster.Level
	}{
		"released operations": {[]dems.Command{plain, draw.Example(t, dems.SwapEvent)}, cluster.Level1},
		"a new operation":     {[]dems.Command{plain, draw.Example(t, dems.ListWaitlist)}, cluster.Level2},
		"a precondition":      {[]dems.Command{conditional, plain}, cluster.Level2},
		"a full batch":        {make([]dems.Command, cluster.MaxBatchCommands), cluster.Level1},
		"one command more":    {make([]dems.Command, cluster.MaxBatchCommands+1), cluster.Level2},
	} {
		if got := (&cluster.Batch{Commands: test.commands}).Level(); got != test.want {
			t.Errorf("%s: level %d, want %d", name, got, test.want)
		}
	}
}

// A bit may flip before the leader wraps an entry, or afterwards in any of the layers.
func TestCheckEntryFindsEveryFlippedBit(t *testing.T) {
	at := cluster.Time{AtLeast: time.UnixMilli(5000).UTC(), AtMost: time.UnixMilli(5003).UTC()}
	batch := cluster.AppendEntry(nil, &cluster.Entry{Kind: cluster.BatchEntry, Batch: cluster.Batch{
		Session: 1, Number: 1, Commands: []dems.Command{draw.Example(t, dems.HoldSeat)},
	}})

	for name, wrap := range map[string]func([]byte) []byte{
		"plain":              bytes.Clone,
		"stamped":            func(entry []byte) []byte { return cluster.Stamp(entry, at) },
		"salted":             func(entry []byte) []byte { return cluster.Salt(entry, 7) },
		"stamped and salted": func(entry []byte) []byte { return cluster.Salt(cluster.Stamp(entry, at), 7) },
	} {
		flipped := func(data []byte, bit int) []byte {
			data = bytes.Clone(data)
			data[bit/8] ^= 1 << (bit % 8)
			return data
		}
		if err := cluster.CheckEntry(wrap(batch)); err != nil {
			t.Errorf("%s: an intact entry is rejected: %v", name, err)
		}
		for bit := range 8 * len(batch) {
			if cluster.CheckEntry(wrap(flipped(batch, bit))) == nil {
				t.Errorf("%s: wrapping hides that bit %d has flipped", name, bit)
			}
		}
		for bit := range 8 * len(wrap(batch)) {
			if cluster.CheckEntry(flipped(wrap(batch), bit)) == nil {
				t.Errorf("%s: no checksum covers bit %d", name, bit)
			}
		}
	}
}
