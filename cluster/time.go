package cluster

import (
	"encoding/binary"
	"hash/crc32"
	"time"

	"dems"
	"dems/internal/feature"
)

// Time is a pair of bounds on the current time, which the leader derives from the clocks of the voters. As long as a
// majority of those clocks is correct, the true time lies between the bounds. The zero Time means that no time is
// given.
type Time struct {
	// AtLeast is a time that a majority of the clocks has reached. It decides when holds expire, and when sales open
	// and close.
	AtLeast time.Time
	// AtMost is a time that a majority of the clocks has not passed. New holds start at this time, so differences
	// between the clocks cannot shorten a hold.
	AtMost time.Time
}

// IsZero reports whether there is no time.
func (t Time) IsZero() bool { return t.AtLeast.IsZero() }

// stampedVersion is the first byte of an entry that Stamp has wrapped.
const stampedVersion = 2

// Stamp wraps entry, an encoded batch or TimeEntry, with at, the time at which the leader adds it to the log.
func Stamp(entry []byte, at Time) []byte {
	c := NewWriter(append(make([]byte, 0, len(entry)+32), stampedVersion))
	timeFields(c, &at)
	c.Fixed(entry)
	return binary.LittleEndian.AppendUint32(c.data, crc32.Checksum(c.data, castagnoli))
}

// Unstamped returns the entry in data as its proposer encoded it, without the wrappers that the leader adds with Stamp
// and Salt. data must be a valid entry.
func Unstamped(data []byte) []byte {
	data, _, _ = unsalt(data)
	entry, _, _ := unstamp(data)
	return entry
}

// unstamp is the inverse of Stamp. If data has no stamp, it returns data unchanged.
func unstamp(data []byte) (entry []byte, at Time, err error) {
	if len(data) < 1+crc32.Size || data[0] != stampedVersion {
		return data, Time{}, nil
	}

	body, checksum := data[:len(data)-crc32.Size], data[len(data)-crc32.Size:]
	c := NewReader(body[1:])
	c.Check(crc32.Checksum(body, castagnoli) == binary.LittleEndian.Uint32(checksum), "wrong checksum")
	timeFields(c, &at)
	return c.Data(), at, c.Err()
}

func timeFields(c *Codec, t *Time) {
	c.Time(&t.AtLeast)
	c.Time(&t.AtMost)
	c.Check(!t.AtMost.Before(t.AtLeast), "bounds of a time in the wrong order")
}

// LevelOfCommand returns the feature level that a cluster needs for command.
func LevelOfCommand(command *dems.Command) Level { return Level(command.Level()) }

// MayInvolveTime reports whether a batch that needs level may create something that depends on the time, such as a
// hold. Plain bookings and cancellations, which need only the first level, never do.
func MayInvolveTime(level Level) bool { return feature.Has(level, feature.BoxOffice) }

// Level returns the feature level that a cluster needs for the number of commands in b, and for each of them.
func (b *Batch) Level() Level {
	level := Level1
	if len(b.Commands) > MaxBatchCommands {
		level = Level2
	}

	for i := range b.Commands {
		level = max(level, LevelOfCommand(&b.Commands[i]))
	}
	return level
}

// MaxAhead is how far an entry may be ahead of the nodes' clocks. The leader rejects one that is further ahead.
const MaxAhead = 5 * time.Minute
