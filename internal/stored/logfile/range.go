// Package logfile defines the log archive of the continuous backup: ranges of applied Raft entries, the files that hold
// them, and the names of those files. docs/internals/formats.md describes the format.
//
// The package never interprets an entry, so an older demsctl can archive the log of newer nodes. It starts no goroutine.
package logfile

import (
	"iter"
	"math"
	"time"

	"dems/cluster"
)

// Entry is an applied entry of the Raft log, with everything that decides its effect.
type Entry struct {
	Index, Term uint64
	Type        uint8 // a raft.LogType
	AppendedAt  time.Time
	// Refused is the number of the command that the nodes skipped because it hit a bug, counted from 1. It is 0 if they
	// skipped none.
	Refused int
	Data    []byte
}

func entryFields(c *cluster.Codec, e *Entry) {
	c.Uints(&e.Index, &e.Term)
	cluster.Byte(c, &e.Type)
	c.Time(&e.AppendedAt)
	cluster.Integer(c, &e.Refused, math.MaxInt32)
	c.Bytes(&e.Data, MaxEntriesBytes)
}

// Hash identifies e. It includes the term and the time, so two logs that share an entry also share all earlier ones.
func (e *Entry) Hash() cluster.Digest { return cluster.DigestOf(cluster.Append(nil, e, entryFields)) }

// Head describes the entries from After+1 to Last. There are none if Last equals After.
type Head struct {
	Cluster     cluster.ID
	After, Last uint64
	Previous    cluster.Digest // the Hash of the entry at After; zero if it is unknown
	State       cluster.Digest // the digest of the state after the entry at Last; zero if it is unknown
	Version     string         // of the node that has provided the entries
}

// IsEmpty reports whether h describes no entry.
func (h *Head) IsEmpty() bool { return h.Last == h.After }

func headFields(c *cluster.Codec, h *Head) {
	c.Fixed(h.Cluster[:])
	c.Uints(&h.After, &h.Last)
	c.Fixed(h.Previous[:])
	c.Fixed(h.State[:])
	cluster.Text(c, &h.Version, cluster.MaxNameBytes)
	c.Check(h.After <= h.Last && h.Last <= math.MaxInt64, "its range of indexes is impossible")
}

// Range is a sequence of consecutive entries.
type Range struct {
	Head
	Encoded []byte // the entries, one after the other
}

// Add appends entry, which must follow r.Last.
func (r *Range) Add(entry *Entry) {
	r.Encoded = cluster.Append(r.Encoded, entry, entryFields)
	r.Last = entry.Index
}

// Extend appends the entries of next, which must follow r.Last. If r is empty, next may begin anywhere.
func (r *Range) Extend(next *Range) {
	if r.IsEmpty() {
		r.Head = next.Head
	}
	r.Encoded = append(r.Encoded, next.Encoded...)
	r.Last = next.Last
	r.State = next.State
	r.Version = next.Version
}

// Entries yields the entries in order. Their Data shares memory with r.
func (r *Range) Entries() iter.Seq[Entry] {
	return func(yield func(Entry) bool) {
		for c := cluster.NewReader(r.Encoded); len(c.Data()) > 0; {
			var entry Entry
			entryFields(c, &entry)
			if c.Err() != nil || !yield(entry) {
				return
			}
		}
	}
}

// LastEntry returns the entry at r.Last, or the zero Entry if r is empty.
func (r *Range) LastEntry() (last Entry) {
	for entry := range r.Entries() {
		last = entry
	}
	return last
}

// checkEntries returns an error unless r has exactly the entries that its head describes.
func (r *Range) checkEntries() error {
	c := cluster.NewReader(r.Encoded)
	for index := r.After + 1; index <= r.Last && c.Err() == nil; index++ {
		var entry Entry
		entryFields(c, &entry)
		c.Check(entry.Index == index, "its entries are not consecutive")
	}
	return c.Finish()
}
