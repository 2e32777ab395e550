package backup

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"

	"dems"
	"dems/cluster"
	"dems/fsm"
	"dems/internal/stored/segment"
)

// Part is a piece of the history in a backup. Its bytes are valid until the next one is read.
type Part struct {
	City  dems.City // zero for a segment
	Lines []byte    // the next level-1 records of the city
	Void  bool      // the caller must discard the city's records so far; see Writer.Level1

	Segment cluster.Segment
	Packed  []byte // the packed segment, which has been checked against its digest
}

// History reads the rest of the backup, checks it against history, and calls take with each part. history must be that
// of the backup's state. The records that take receives can be trusted only once History has returned nil. An error
// from take is returned unchanged.
func (r *Reader) History(history *cluster.History, take func(*Part) error) (Coverage, error) {
	if !r.head.Parts {
		return Coverage{}, r.eachRecords(take)
	}

	check := newHistoryCheck(history)
	for r.nextPart() {
		part, err := check.accept(&r.part)
		if err != nil {
			r.err = err
			return Coverage{}, err
		}
		if part == nil {
			continue
		}

		if err := take(part); err != nil {
			return Coverage{}, err
		}
	}

	if !errors.Is(r.err, io.EOF) {
		return Coverage{}, r.err
	}
	return check.finish()
}

// eachRecords implements History for a backup without parts. Such a backup always has all records.
func (r *Reader) eachRecords(take func(*Part) error) error {
	for {
		city, lines, err := r.Records()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err == nil {
			err = take(&Part{City: city, Lines: lines})
		}
		if err != nil {
			return err
		}
	}
}

// recordsOfParts implements Records for a backup with parts. It fails if a voidPart discards records that it has just
// returned, because Records cannot tell its caller to do that.
func (r *Reader) recordsOfParts() (dems.City, []byte, error) {
	for last := r.part; r.nextPart(); last = r.part {
		switch {
		case r.part.kind == recordsPart:
			return r.part.city, r.part.data, nil
		case r.part.kind == voidPart && last.kind == recordsPart && last.city == r.part.city:
			r.err = fmt.Errorf("the backup takes back records of %s: read it with Reader.History", last.city)
		}
	}
	return dems.City{}, nil, r.err
}

// rawPart is a part that has not been compared with the state.
type rawPart struct {
	kind   byte
	city   dems.City
	number uint64
	data   []byte
}

// nextPart reads the next part into r.part, and reports whether there was one. After the last, it verifies the checksum.
func (r *Reader) nextPart() bool {
	r.skipState()
	kind := r.read(1)
	if r.err != nil {
		return false
	}

	r.part = rawPart{kind: kind[0], data: r.part.data[:0]}
	limit := 0
	switch r.part.kind {
	case endPart:
		r.finish()
	case recordsPart:
		copy(r.part.city[:], r.read(len(r.part.city)))
		limit = pieceBytes
	case voidPart:
		copy(r.part.city[:], r.read(len(r.part.city)))
	case segmentPart:
		var number [8]byte
		copy(number[:], r.read(len(number)))
		r.part.number, limit = binary.LittleEndian.Uint64(number[:]), cluster.MaxPackedSealedBytes
	default:
		// A newer feature level may have added kinds of part. Only the checksum can be verified then.
		if r.level > cluster.MaxLevel {
			r.skipToChecksum()
			return false
		}
		r.err = damaged("it has a part of the unknown kind %d", r.part.kind)
	}

	length := r.length()
	if length > limit {
		r.err = damaged("it has a part of %d bytes", length)
	}
	r.part.data = r.appendRead(r.part.data, length)
	return r.err == nil
}

// historyCheck compares parts with the history of the state.
type historyCheck struct {
	history  *cluster.History
	logs     map[dems.City]*fsm.CityLog // the records so far, of the logs that the state keeps
	next     uint64                     // the lowest number that a segment may still have
	coverage Coverage
}

func newHistoryCheck(history *cluster.History) *historyCheck {
	c := &historyCheck{history: history, logs: make(map[dems.City]*fsm.CityLog), next: history.FirstKept()}
	for _, log := range Level1Logs(history) {
		c.logs[log.City] = &fsm.CityLog{City: log.City}
	}
	return c
}

// accept checks a part. It returns nil for one that only says that a segment is missing.
func (c *historyCheck) accept(raw *rawPart) (*Part, error) {
	if raw.kind == segmentPart {
		return c.acceptSegment(raw.number, raw.data)
	}

	log := c.logs[raw.city]
	if log == nil {
		return nil, damaged("it has records of %q, and its state has none", raw.city[:])
	}
	if raw.kind == voidPart {
		*log = fsm.CityLog{City: raw.city}
		return &Part{City: raw.city, Void: true}, nil
	}

	for line := range bytes.Lines(raw.data) {
		if !isRecord(line) {
			return nil, damaged("record %d of %s is not a line", log.Records, log.City)
		}
		log.Records, log.Chain = log.Records+1, fsm.ChainRecord(log.Chain, line)
	}
	return &Part{City: raw.city, Lines: raw.data}, nil
}

func (c *historyCheck) acceptSegment(number uint64, packed []byte) (*Part, error) {
	described, isKept := c.history.Segment(number)
	if !isKept || number < c.next {
		return nil, damaged("segment %d does not belong to its state, or is not in its place", number)
	}

	c.skipTo(number)
	c.coverage.add(number, len(packed) > 0)
	c.next++
	if len(packed) == 0 {
		return nil, nil
	}

	if _, err := segment.Unpack(packed, described); err != nil {
		return nil, damaged("%v", err)
	}
	return &Part{Segment: described, Packed: packed}, nil
}

// skipTo counts the segments from c.next up to, but not including, number as missing.
func (c *historyCheck) skipTo(number uint64) {
	for ; c.next < number; c.next++ {
		c.coverage.add(c.next, false)
	}
}

// finish checks that each city's level-1 records are either complete or absent, and returns the coverage.
func (c *historyCheck) finish() (Coverage, error) {
	for _, log := range Level1Logs(c.history) {
		switch got := *c.logs[log.City]; {
		case got.Records == 0:
			c.coverage.LostLogs = append(c.coverage.LostLogs, log.City)
		case got != log:
			return Coverage{}, damaged("the level-1 records of %s are not those of its state", log.City)
		}
	}

	c.skipTo(c.history.Open.Number)
	c.coverage.After, c.coverage.Oldest = cluster.Beginning(c.history, c.coverage.KeepFrom)
	return c.coverage, nil
}
