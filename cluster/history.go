package cluster

import (
	"math"
	"slices"
	"time"

	"dems"
)

// The limits of segments.
const (
	// SegmentBytes is the size at which the open segment is sealed, at the end of an entry. Snapshots
	// hold the open segment, and readers unpack a whole segment for one fact.
	SegmentBytes = 256 << 10
	// SegmentSpan is the time after which the open segment is sealed however small it is, so a trim
	// keeps at most this much more than it was asked to.
	SegmentSpan = 24 * time.Hour
	// MaxSegmentBytes bounds the open segment. At level 2 no sealed one is larger either.
	MaxSegmentBytes = 64 << 20
	// MaxSealedBytes is the largest sealed segment, uncompressed. It holds the facts of any entry, which
	// can take as much as its results, after a segment that is nearly full.
	MaxSealedBytes = 2 * MaxResultsBytes
)

// Segment describes the facts of some successive entries. An entry's facts are in one segment.
type Segment struct {
	Number uint64        `json:"number"` // counts segments from 1
	First  dems.Position `json:"first"`  // zero while it has no facts, as are Last, Began and Latest
	Last   dems.Position `json:"last"`
	// LastChange is the last fact that is no refusal, of this segment or an earlier one; the floor if there
	// is none.
	LastChange dems.Position `json:"lastChange"`
	Records    uint64        `json:"records"` // facts
	Bytes      uint64        `json:"bytes"`   // uncompressed
	Began      time.Time     `json:"began"`   // the time of the first fact
	Latest     time.Time     `json:"latest"`  // the largest time of any fact
	Digest     Digest        `json:"digest"`  // DigestOf the uncompressed bytes; zero while the segment is open
	// Cities has every city that the cluster had at the end of the segment, in their order.
	Cities []CityRecords `json:"cities"`
}

// CityRecords are the records that a segment gives to a city's log.
type CityRecords struct {
	City    dems.City `json:"city"`
	First   uint64    `json:"first"` // number of the first; the numbers continue those of level 1
	Records uint64    `json:"records"`
}

// City returns the records that the segment has of a city. They are zero if the city came later.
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

// Level1Log describes the records that a city's log had when the level was raised.
type Level1Log struct {
	City    dems.City `json:"city"`
	Records uint64    `json:"records"`
	Chain   Digest    `json:"chain"`
	Gone    bool      `json:"gone"` // they were trimmed or declared lost
}

// History is what the replicated state knows of the history. At level 1 it is zero. Its lists share
// memory with the state and never change.
type History struct {
	Version uint64 // index of the last entry that changed it
	Raised  uint64 // index of the entry that began level 2
	// Floor is the position up to which changes are gone: the last one that was dropped, or the raise of a
	// cluster that had changed something before. It is zero if the history is whole.
	Floor dems.Position
	// Level1 has the cities that had records at the raise, and Level1End the time of the last command
	// before it.
	Level1    []Level1Log
	Level1End time.Time
	Sealed    []Segment // those that are kept; their numbers have no gaps
	Open      Segment   // it follows the sealed ones, and may be empty
	Tail      []byte    // the facts of the open segment
}

// Segment returns the sealed segment with a number, if it is kept.
func (h *History) Segment(number uint64) (Segment, bool) {
	if len(h.Sealed) == 0 || number < h.Sealed[0].Number || number >= h.Open.Number {
		return Segment{}, false
	}
	return h.Sealed[number-h.Sealed[0].Number], true
}

// FirstKept returns the number of the oldest segment that is kept, which may be the open one.
func (h *History) FirstKept() uint64 { return h.Open.Number - uint64(len(h.Sealed)) }

// After returns the sealed segments that have facts after a position.
func (h *History) After(position dems.Position) []Segment {
	compare := func(s Segment, p dems.Position) int { return s.Last.Compare(p) }
	at, found := slices.BinarySearchFunc(h.Sealed, position, compare)
	if found {
		at++
	}
	return h.Sealed[at:]
}

// LastChange returns the position of the last change, or the floor. The changes after it lead from this
// state to later ones.
func (h *History) LastChange() dems.Position { return h.Open.LastChange }

// HistoryFields are all fields of a history.
func HistoryFields(c *Codec, h *History) {
	HistoryHeadFields(c, h)
	List(c, &h.Sealed, math.MaxInt32, len(Digest{}), SegmentFields)
	c.Bytes(&h.Tail, MaxSegmentBytes)
}

// HistoryHeadFields are those of a history without the sealed segments and the tail.
func HistoryHeadFields(c *Codec, h *History) {
	c.Uints(&h.Version, &h.Raised)
	PositionFields(c, &h.Floor)
	List(c, &h.Level1, dems.MaxCities, len(Digest{}), level1LogFields)
	optionalTimeFields(c, &h.Level1End)
	SegmentFields(c, &h.Open)
}

// SegmentFields are those of a segment's description.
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

// PositionFields are index and place.
func PositionFields(c *Codec, p *dems.Position) {
	c.Uint(&p.Index)
	Integer(c, &p.Place, math.MaxInt32)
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

// HasBegun reports whether this is a history at all, and not the zero value of a level without one.
func (h History) HasBegun() bool { return h.Raised != 0 }
