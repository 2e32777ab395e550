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

// formerRun is what a folder shows of another program that has noted a broken state. This program may be repaired. It
// would then refuse an oversold order that was acknowledged, renumber later tickets, and look sound. So its replay has
// to give the same: the digest of the note or, if the note has none, what the history has recorded.
//
// A nil formerRun stands for a folder without such a note.
type formerRun struct {
	dir   string
	noted cluster.BackupID

	isReached bool              // the replay has got as far as the note
	differs   error             // the first difference
	records   map[uint64]uint64 // the index of each record in the city logs that the replay has not given, by its hash
	refused   []uint64          // entries in which the replay refuses a write, and no file shows that the former one has
	replayed  uint64            // the last entry
	confirmed uint64            // the last entry of a segment that both programs have sealed
}

// formerRunIn returns the former run of dir, for a replay that begins after the entry at index begin.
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

// hashRecord hashes a record of a city log without its sentence, which another version may word otherwise.
func hashRecord(record string) uint64 {
	if text := strings.LastIndex(record, `"text":"`); text >= 0 {
		record = record[:text]
	}
	return xxh3.HashString(strings.TrimSpace(record))
}

func (f *formerRun) hasDigest() bool { return f.noted.Digest != cluster.Digest{} }

// compare takes the effect of the next entry of the replay.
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

func (f *formerRun) compareRecords(index uint64, applied *fsm.Applied) {
	take := func(line []byte) (wasRecorded bool) {
		hash := hashRecord(string(line))
		_, wasRecorded = f.records[hash]
		if wasRecorded {
			f.records[hash] = 0 // two commands may give the same record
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

// check returns an error unless the replay so far has given what the former program has.
func (f *formerRun) check() error {
	switch {
	case f == nil:
		return nil
	case f.differs != nil:
		return f.differs
	case !f.isReached:
		return fmt.Errorf("the replay ends before entry %d", f.noted.Index)
	}

	first := uint64(math.MaxUint64)
	for index := range maps.Values(f.records) {
		if index > f.confirmed { // a segment has a digest, and a city log may be damaged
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

// CheckProgram returns an error if only the former program can repeat the log of folder, which is open in dir.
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
	if former.isReached { // the node deals with a later entry that fails
		err = nil
	}
	if err = errors.Join(err, former.check()); err != nil {
		return fmt.Errorf("data directory %s had the problem broken_state under a different binary, and this binary "+
			"could lose acknowledged orders (%v): start the previous binary, and clear the problem first. If most "+
			"nodes are healthy and do not report it, replace this node instead; see docs/operating/bugs.md", dir, err)
	}
	return nil
}

// replay compares the entries of folder up to the note. Without a digest, it goes on to the end of that segment, whose
// file covers them.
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
