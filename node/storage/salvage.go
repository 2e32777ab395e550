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

// smallestPage divides the page size of every system.
const smallestPage = 4096

// salvage is what a damaged raft.db still has. Entries and refusals carry checksums, so it looks for them in every
// page, and needs neither the head of the file nor any pointer. Free pages often have a copy of a damaged entry.
type salvage struct {
	committed lineage.Lineage
	entries   map[uint64]*raft.Log
	last      uint64 // the highest index among them

	refusals    string
	lastRefused uint64
}

// salvageLog searches the file at path, which may be missing. It takes no entry that contradicts committed.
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
		// One of the two marks may be the damage.
		if p := page(data[at:]); p.flags() == leafPage || p.id() == uint64(at/os.Getpagesize()) {
			s.search(p, false)
		}
	}
	return s
}

// search takes what is intact in a leaf. It does not believe the count: the elements end where the first key begins.
func (s *salvage) search(p page, isInline bool) {
	count := p.count()
	if first, fits := p.element(0, false); fits {
		count = max(count, (first.begin-pageHeaderBytes)/elementBytes)
	}

	for i := range min(count, 1<<16/elementBytes) {
		switch e, fits := p.element(i, false); {
		case !fits:
		case string(e.key) == keyRefusals:
			s.takeRefusals(e)
		case len(e.key) == binary.Size(s.last):
			s.takeEntry(e.value)
		case e.flags == bucketElement && !isInline && len(e.value) >= bucketHeaderBytes+pageHeaderBytes:
			s.search(e.value[bucketHeaderBytes:], true)
		}
	}
}

// takeEntry keeps an intact entry. Free pages may have entries that a later leader has overwritten.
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

// takeRefusals keeps the version of the refusals that reaches furthest.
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

// reach returns the last index of the entries that continue index and term without a gap.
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

// GetLog is that of a raft.LogStore.
func (s *salvage) GetLog(index uint64, entry *raft.Log) error {
	if s.entries[index] == nil {
		return raft.ErrLogNotFound
	}
	*entry = *s.entries[index]
	return nil
}
