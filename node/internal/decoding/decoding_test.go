package decoding

import (
	"encoding/binary"
	"hash/crc32"
	"reflect"
	"slices"
	"testing"
	"time"

	"dems"
	"dems/cluster"
)

func batchOf(count int, command dems.Command) []byte {
	command.Time = time.UnixMilli(1)
	command.By, _ = dems.ParseUserID("TORM0001")
	command.Event.ID, _ = dems.ParseEventID("TORM100530")
	command.Event.Type = dems.Seminar

	batch := cluster.Batch{Session: 1, Number: 1, Commands: slices.Repeat([]dems.Command{command}, count)}
	return cluster.AppendEntry(nil, &cluster.Entry{Kind: cluster.BatchEntry, Batch: batch})
}

// TestEarlierEntriesLeaveNothing checks that pooled memory is clean, by decoding short batches after long and malformed
// ones.
func TestEarlierEntriesLeaveNothing(t *testing.T) {
	long, short := batchOf(9, dems.Command{Op: dems.AddEvent, Capacity: 5}), batchOf(3, dems.Command{Op: dems.GetEvent})
	// cut ends within its last command. It gets a valid checksum, so decoding fails only after it has used the memory.
	cut := slices.Clone(long[:len(long)-10])
	cut = binary.LittleEndian.AppendUint32(cut, crc32.Checksum(cut, crc32.MakeTable(crc32.Castagnoli)))

	for i, data := range [][]byte{long, short, long, cut, short, long} {
		want, wantErr := cluster.DecodeEntry(data)
		got, release, err := Entry(data)
		if !reflect.DeepEqual(got, want) || (err != nil) != (i == 3) || (wantErr != nil) != (i == 3) { // only cut is malformed
			t.Errorf("entry %d: %+v, %v", i, got, err)
		}
		release()
	}
}
