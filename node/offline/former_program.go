package offline

import (
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"math"
	"path/filepath"
	"slices"
	"strings"

	"dems"
	"dems/cluster"
	"dems/fsm"
	"dems/internal/program/crash"
	"dems/node/internal/bugs"
	"dems/node/internal/history"
	"dems/node/internal/refusals"
	"dems/node/storage"

	"github.com/hashicorp/raft"
	"github.com/zeebo/xxh3"
)

// formerRun checks that this binary reproduces the results of a different binary, which recorded a breach (a violated
// invariant) in the data directory.
//
// This binary may have a fix for the bug. Suppose that the bug oversold an event. A replay with the fix would reject an
// order that was acknowledged, and renumber all later tickets, yet the state would look valid. The replay must
// therefore reach the state digest that was recorded with the breach. Version 0.5.0 recorded no digest. In that case,
// the replay is compared with the city logs and the history segments instead.
//
// A nil *formerRun stands for a directory without such a record, and accepts any replay.
type formerRun struct {
	dir   string
	noted cluster.BackupID // the index and digest of the state with the breach; the digest may be zero

	isReached bool  // the replay has applied the entry at noted.Index
	differs   error // the first difference
	// The remaining fields matter only without a digest.
	//
	// records maps the hash of each record in the city logs to its entry's index, or to 0 once the replay has produced
	// it too.
	records map[uint64]uint64
	// refused lists the entries with a write that the replay rejects, although no file shows that the other binary did.
	// These are ordinary rejections, as for a sold-out event, and unrelated to package refusals.
	refused   []uint64
	replayed  uint64 // the last entry that was replayed
	confirmed uint64 // the last entry of the latest segment that both binaries sealed identically
}

// formerRunIn returns the formerRun for a replay of dir that starts after the entry at index begin. It returns nil
// unless another binary has recorded a breach after that index.
func formerRunIn(dir string, begin uint64) *formerRun {
	index, digest := bugs.BrokenByAnother(dir)
	if index <= begin {
		return nil
	}

	f := &formerRun{dir: dir, noted: cluster.BackupID{Index: index, Digest: digest}, records: map[uint64]uint64{}}
	if !f.hasDigest() {
		readRecords(filepath.Join(dir, storage.CityLogFolder), func(index uint64, record string) {
			if index > begin {
				f.records[hashRecord(record)] = index
			}
		})
	}
	return f
}

// hashRecord hashes a record of a city log without its "text" field, which another version may word differently.
func hashRecord(record string) uint64 {
	if text := strings.LastIndex(record, `"text":"`); text >= 0 {
		record = record[:text]
	}
	return xxh3.HashString(strings.TrimSpace(record))
}

func (f *formerRun) hasDigest() bool { return f.noted.Digest != cluster.Digest{} }

// compare is called for each replayed entry, with its index and effects, and records any difference from the other
// binary.
func (f *formerRun) compare(index uint64, applied *fsm.Applied) {
	if f == nil || f.differs != nil {
		return
	}

	f.replayed, f.isReached = index, f.isReached || index == f.noted.Index
	switch {
	case !f.hasDigest():
		f.compareRecords(index, applied)
		f.compareSegments(applied.Sealed)
	case index == f.noted.Index && applied.StateDigest != f.noted.Digest:
		f.differs = fmt.Errorf("the log produces the digest %s at entry %d instead of %s",
			applied.StateDigest, index, f.noted.Digest)
	}
}

// compareRecords marks the city log records that the entry at index has reproduced. If the replay rejects a write for
// which the city logs have no matching record, it adds index to f.refused. The other binary may have accepted that
// write, and then stopped before it wrote the record.
func (f *formerRun) compareRecords(index uint64, applied *fsm.Applied) {
	take := func(line []byte) (wasRecorded bool) {
		hash := hashRecord(string(line))
		_, wasRecorded = f.records[hash]
		if wasRecorded {
			f.records[hash] = 0 // not deleted, because two commands may produce the same record
		}
		return wasRecorded
	}

	for _, record := range applied.Records {
		take(record.Line)
	}
	for fact, err := range cluster.Facts(applied.Facts) {
		if err != nil {
			f.differs = err
			return
		}
		wasRecorded := take(cluster.AppendCityRecord(nil, fact))
		if !wasRecorded && fact.Result.Code != dems.OK && index <= f.noted.Index {
			f.refused = append(f.refused, index)
		}
	}
}

// compareSegments compares the segments that the replay has sealed with the files that the other binary wrote. A match
// proves that all their entries had the same results.
func (f *formerRun) compareSegments(sealed []cluster.SealedSegment) {
	for _, one := range sealed {
		switch isSame, isOther := history.HasFiles(f.dir, one.Segment); {
		case isSame:
			f.confirmed = one.Last.Index
			f.refused = slices.DeleteFunc(f.refused, func(index uint64) bool { return index >= one.First.Index && index <= one.Last.Index })
		case isOther:
			f.differs = fmt.Errorf("the log contradicts segment %d of the history", one.Number)
		}
	}
}

// check returns an error unless the replay has reached the breach, and has reproduced the other binary's results.
func (f *formerRun) check() error {
	switch {
	case f == nil:
		return nil
	case f.differs != nil:
		return f.differs
	case !f.isReached:
		return fmt.Errorf("the replay ends before entry %d", f.noted.Index)
	}

	// Find the first record in the city logs that the replay has not produced. Those up to f.confirmed are ignored: a
	// matching segment is verified by its digest, whereas a city log may be damaged.
	first := uint64(math.MaxUint64)
	for index := range maps.Values(f.records) {
		if index > f.confirmed {
			first = min(first, index)
		}
	}
	if first <= f.replayed {
		return fmt.Errorf("entry %d produces a record that differs from the city logs", first)
	}
	if len(f.refused) > 0 {
		return fmt.Errorf("it rejects a write in entry %d that neither the history nor the city logs have a record of",
			f.refused[0])
	}
	return nil
}

// CheckProgram returns an error if another binary has recorded a breach in the data directory, and this binary would
// replay the log with different results. See formerRun. folder is the opened directory, and dir is its path.
func CheckProgram(dir string, folder *storage.Folder, cities dems.Cities, logger *slog.Logger) error {
	var begin uint64
	if folder.Newest != nil {
		begin = folder.Newest.Index
	}
	former := formerRunIn(dir, begin)
	if former == nil {
		return nil
	}

	err := crash.Catch(logger, "the replay of the log", func() error { return former.replay(folder, cities) })
	if former.isReached { // an entry that fails after the breach is handled by the running node, like any other
		err = nil
	}
	if err = errors.Join(err, former.check()); err != nil {
		return fmt.Errorf("data directory %s had the problem broken_state under a different binary, and this binary "+
			"could lose acknowledged orders (%v): start the previous binary, and clear the problem first. If most "+
			"nodes are healthy and do not report it, replace this node instead; see docs/operating/bugs.md", dir, err)
	}
	return nil
}

// replay applies and compares the entries in folder up to the breach. If no digest was recorded, it continues until the
// next segment is sealed, because that segment's file can confirm the entries before it.
func (f *formerRun) replay(folder *storage.Folder, cities dems.Cities) error {
	notes, err := refusals.DecodeNotes(folder.Extent.Refusals)
	if err != nil {
		return err
	}
	machine, next, err := refusals.NewestBefore(folder, cities, f.noted.Index)

	for isCovered := false; err == nil && !isCovered && next <= folder.Extent.Last; next++ {
		var entry raft.Log
		var applied fsm.Applied
		if err = folder.Log.GetLog(next, &entry); err == nil {
			applied, err = notes.Apply(machine, &entry)
		}
		if err == nil {
			f.compare(next, &applied)
		}
		isCovered = f.isReached && (f.hasDigest() || len(applied.Sealed) > 0)
	}
	return err
}
