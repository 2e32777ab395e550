package storage

import (
	"encoding/binary"
	"errors"
	"io/fs"
	"maps"
	"os"
	"slices"

	"dems/cluster"
	"dems/internal/lineage"

	"github.com/hashicorp/go-msgpack/v2/codec"
	"github.com/hashicorp/raft"
)

// smallestPage is the smallest page size of any system. All others are multiples of it.
const smallestPage = 4096

// salvage holds what could be rescued from a damaged raft.db. Log entries and the list of refusals (the commands that
// the node skips because they trigger a bug) have their own checksums, so they can be searched for in every page,
// without relying on the meta pages or on any pointer. Free pages often hold an intact copy of a damaged entry.
type salvage struct {
	committed lineage.Lineage      // the terms of the entries that are known to be committed
	entries   map[uint64]*raft.Log // by index
	last      uint64               // the highest index in entries

	refusals    string // the newest value found for keyRefusals
	lastRefused uint64 // the index of the last refusal in that value
}

// salvageLog searches the file at path, which may be missing. It ignores entries that contradict committed.
func salvageLog(path string, committed lineage.Lineage) (*salvage, error) {
	data, err := readDespiteErrors(path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	return salvagePages(data, committed), nil
}

// readDespiteErrors reads a file, with zeros in place of the pages that the disk cannot read.
func readDespiteErrors(path string) ([]byte, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer file.Close() // only read

	info, err := file.Stat()
	if err != nil {
		return nil, err
	}
	data := make([]byte, info.Size())
	for at := 0; at < len(data); at += smallestPage {
		_, _ = file.ReadAt(data[at:min(at+smallestPage, len(data))], int64(at))
	}
	return data, nil
}

func salvagePages(data []byte, committed lineage.Lineage) *salvage {
	s := &salvage{committed: committed, entries: make(map[uint64]*raft.Log)}
	for at := 0; at+pageHeaderBytes <= len(data); at += smallestPage {
		// A leaf page is recognised by its flags. Those may be damaged, so a page is also searched if its ID matches
		// its position.
		if p := page(data[at:]); p.flags() == leafPage || p.id() == uint64(at/os.Getpagesize()) {
			s.search(p, false)
		}
	}
	return s
}

// search collects the intact entries and refusals in the leaf page p. isInline says that p is embedded in the value of
// a bucket, and so contains no buckets itself.
func (s *salvage) search(p page, isInline bool) {
	// The count may be damaged. The elements end where the first key begins, which gives a second estimate.
	count := p.count()
	if first, fits := p.element(0, false); fits {
		count = max(count, (first.begin-pageHeaderBytes)/elementBytes)
	}

	for i := range min(count, 1<<16/elementBytes) {
		switch e, fits := p.element(i, false); {
		case !fits:
		case string(e.key) == keyRefusals:
			s.takeRefusals(e)
		case len(e.key) == binary.Size(s.last): // the key of a log entry is its index
			s.takeEntry(e.value)
		case e.flags == bucketElement && !isInline && len(e.value) >= bucketHeaderBytes+pageHeaderBytes:
			s.search(e.value[bucketHeaderBytes:], true)
		}
	}
}

// takeEntry keeps the entry encoded in value, if it is intact. Free pages may hold entries that a later leader has
// overwritten. So an entry is ignored if it contradicts s.committed, and of several with the same index, the one with
// the highest term is kept.
func (s *salvage) takeEntry(value []byte) {
	entry := new(raft.Log)
	if codec.NewDecoderBytes(value, new(codec.MsgpackHandle)).Decode(entry) != nil || verify(entry) != nil {
		return
	}

	isOverwritten := slices.ContainsFunc(s.committed, func(span lineage.Span) bool {
		return span.First <= entry.Index && entry.Index <= span.Last && span.Term != entry.Term
	})
	if other := s.entries[entry.Index]; isOverwritten || other != nil && other.Term >= entry.Term {
		return
	}
	s.entries[entry.Index], s.last = entry, max(s.last, entry.Index)
}

// takeRefusals keeps the list of refusals in e, if it is intact and ends at a higher index than any found so far. Free
// pages may hold older versions of the list.
func (s *salvage) takeRefusals(e element) {
	value, err := openValue(e.key, e.value)
	if err != nil {
		return
	}

	all, err := cluster.Decode(value, keyRefusals, cluster.RefusalsFields)
	if err == nil && len(all) > 0 && all[len(all)-1].Index > s.lastRefused {
		s.refusals, s.lastRefused = string(value), all[len(all)-1].Index
	}
}

// reach returns the index of the last entry that can be applied to a state at index and term. It stops at the first
// missing entry, and at one whose term is lower than its predecessor's.
func (s *salvage) reach(index, term uint64) uint64 {
	for next := s.entries[index+1]; next != nil && next.Term >= term; next = s.entries[index+1] {
		index, term = next.Index, next.Term
	}
	return index
}

// from returns the entries from index on, in order.
func (s *salvage) from(index uint64) (entries []*raft.Log) {
	for _, at := range slices.Sorted(maps.Keys(s.entries)) {
		if at >= index {
			entries = append(entries, s.entries[at])
		}
	}
	return entries
}

// GetLog is like the method of raft.LogStore.
func (s *salvage) GetLog(index uint64, entry *raft.Log) error {
	if s.entries[index] == nil {
		return raft.ErrLogNotFound
	}
	*entry = *s.entries[index]
	return nil
}
