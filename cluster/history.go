package cluster

import (
	"math"
	"slices"
	"time"

	"dems"
)

// The limits of segments.
const (
	// SegmentBytes is the size at which the open segment is sealed, after the log entry with which it reaches that
	// size. It is small because every Raft snapshot includes the open segment, and because reading one fact means
	// decompressing its whole segment.
	SegmentBytes = 256 << 10
	// SegmentSpan is the age at which the open segment is sealed, however small it is. Trimming drops only whole
	// segments, so it keeps at most this much more history than the operator asked for.
	SegmentSpan = 24 * time.Hour
	// MaxSegmentBytes is the maximum size of the open segment. At feature level 2, it also bounds sealed segments.
	MaxSegmentBytes = 64 << 20
	// MaxSealedBytes is the maximum size of a sealed segment before compression. A segment that is nearly full must
	// still have room for all facts of one more entry, and those can be as large as the entry's results.
	MaxSealedBytes = 2 * MaxResultsBytes
)

// Segment describes one part of the history: the facts of a range of consecutive log entries. The facts of one entry
// are never split across segments. New facts go into the open segment, which is part of the state. When that segment is
// sealed, its facts move to a file, and the state keeps only this description.
type Segment struct {
	Number uint64        `json:"number"` // counts segments from 1
	First  dems.Position `json:"first"`  // of the first fact; First, Last, Began and Latest are zero without facts
	Last   dems.Position `json:"last"`
	// LastChange is the position of the last fact, in this segment or an earlier one, that is not a rejected request.
	// If there is no such fact, it is History.Floor.
	LastChange dems.Position `json:"lastChange"`
	Records    uint64        `json:"records"` // the number of facts
	Bytes      uint64        `json:"bytes"`   // uncompressed
	Began      time.Time     `json:"began"`   // the time of the first fact
	Latest     time.Time     `json:"latest"`  // the latest time of any fact
	Digest     Digest        `json:"digest"`  // DigestOf the uncompressed bytes; zero while the segment is open
	// Cities has an element for every city that the cluster had at the end of the segment, in the cluster's order of
	// cities.
	Cities []CityRecords `json:"cities"`
}

// CityRecords is the range of records in one city's log that is generated from one segment.
type CityRecords struct {
	City    dems.City `json:"city"`
	First   uint64    `json:"first"` // number of the first record; the count includes the records from level 1
	Records uint64    `json:"records"`
}

// City returns the range of city's log records that s covers. The range is empty if the city was added after s.
func (s *Segment) City(city dems.City) CityRecords {
	for _, records := range s.Cities {
		if records.City == city {
			return records
		}
	}
	return CityRecords{City: city}
}

// SealedSegment is a segment with its uncompressed facts.
type SealedSegment struct {
	Segment
	Facts []byte
}

// Level1Log describes the records that a city's log had when the cluster left feature level 1. That level keeps no
// facts, so these records cannot be generated again. Chain is a digest of all of them.
type Level1Log struct {
	City    dems.City `json:"city"`
	Records uint64    `json:"records"`
	Chain   Digest    `json:"chain"`
	Gone    bool      `json:"gone"` // the records were trimmed or declared lost
}

// History is the part of the replicated state that describes the history. It is zero at feature level 1. Its slices
// share memory with the state, and their elements never change.
type History struct {
	Version uint64 // index of the last entry that changed the history
	Raised  uint64 // index of the entry that raised the cluster from level 1
	// CheckedFrom is the index of the first entry that has left a fact at feature level 11 or higher, or 0. The webhooks
	// of earlier changes may have been sent without a check value in their IDs, so they must never get one.
	CheckedFrom uint64
	// Floor is the position up to which the change feed is unavailable, or zero if the feed is complete. It is the last
	// change that was trimmed. If nothing was trimmed but the cluster had already made changes at level 1, which keeps
	// no history, it is the position of the entry at index Raised.
	Floor dems.Position
	// Level1 describes the city logs that had records when the cluster left level 1. Level1End is the time of the last
	// command at that level.
	Level1    []Level1Log
	Level1End time.Time
	Sealed    []Segment // the retained sealed segments; their numbers are consecutive
	Open      Segment   // the segment after the sealed ones; it may be empty
	Tail      []byte    // the facts of the open segment
}

// Segment returns the sealed segment with the given number, and reports whether it is retained.
func (h *History) Segment(number uint64) (Segment, bool) {
	if len(h.Sealed) == 0 || number < h.Sealed[0].Number || number >= h.Open.Number {
		return Segment{}, false
	}
	return h.Sealed[number-h.Sealed[0].Number], true
}

// FirstKept returns the number of the oldest retained segment, which may be the open one.
func (h *History) FirstKept() uint64 { return h.Open.Number - uint64(len(h.Sealed)) }

// After returns the sealed segments that have facts after position.
func (h *History) After(position dems.Position) []Segment {
	compare := func(s Segment, p dems.Position) int { return s.Last.Compare(p) }
	at, found := slices.BinarySearchFunc(h.Sealed, position, compare)
	if found {
		at++
	}
	return h.Sealed[at:]
}

// LastChange returns the position of the newest item in the change feed, or Floor if there is none. A consumer that has
// a copy of this state can keep it up to date by reading the feed from that position.
func (h *History) LastChange() dems.Position { return h.Open.LastChange }

// HistoryFields encodes or decodes all of h.
func HistoryFields(c *Codec, h *History) {
	HistoryHeadFields(c, h)
	List(c, &h.Sealed, math.MaxInt32, len(Digest{}), SegmentFields)
	c.Bytes(&h.Tail, MaxSegmentBytes)
}

// HistoryHeadFields encodes or decodes h without Sealed and Tail.
func HistoryHeadFields(c *Codec, h *History) {
	checkedFromFields(c, &h.CheckedFrom)
	c.Uints(&h.Version, &h.Raised)
	PositionFields(c, &h.Floor)
	List(c, &h.Level1, dems.MaxCities, len(Digest{}), level1LogFields)
	optionalTimeFields(c, &h.Level1End)
	SegmentFields(c, &h.Open)
}

// checkedFromTag is the only tag in the tagged lists of a History and of a HistoryOrigin.
const checkedFromTag Tag = 1

func checkedFromFields(c *Codec, index *uint64) {
	list := c.Tagged()
	if list.Field(checkedFromTag, *index != 0) {
		c.Uint(index)
		c.Check(*index != 0, "an empty index of the first checked change")
	}
	list.End()
}

// SegmentFields encodes or decodes the description of a segment.
func SegmentFields(c *Codec, s *Segment) {
	c.Uint(&s.Number)
	PositionFields(c, &s.First)
	PositionFields(c, &s.Last)
	PositionFields(c, &s.LastChange)
	c.Uints(&s.Records, &s.Bytes)
	c.Check(s.Bytes <= MaxSealedBytes, "a segment that is too large")
	optionalTimeFields(c, &s.Began)
	optionalTimeFields(c, &s.Latest)
	c.Fixed(s.Digest[:])
	List(c, &s.Cities, dems.MaxCities, len(dems.City{}), cityRecordsFields)
}

// PositionFields encodes or decodes the position of a fact: the index of its log entry, and its number within that
// entry.
func PositionFields(c *Codec, p *dems.Position) {
	c.Uint(&p.Index)
	Integer(c, &p.Offset, math.MaxInt32)
}

func cityRecordsFields(c *Codec, r *CityRecords) {
	c.Fixed(r.City[:])
	c.Uints(&r.First, &r.Records)
}

func level1LogFields(c *Codec, l *Level1Log) {
	c.Fixed(l.City[:])
	c.Uint(&l.Records)
	c.Fixed(l.Chain[:])
	c.Flag(&l.Gone)
}

// HasBegun reports whether the cluster keeps a history, which it does from feature level 2 on.
func (h History) HasBegun() bool { return h.Raised != 0 }
