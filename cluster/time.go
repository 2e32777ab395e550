package cluster

import (
	"encoding/binary"
	"hash/crc32"
	"time"

	"dems"
)

// Time is a moment that the clocks of the voters confirm. While a majority of the clocks is right,
// the true time lies between its bounds. The zero Time is none.
type Time struct {
	AtLeast time.Time // a majority of the clocks shows this or more; it ends holds and opens or closes sales
	AtMost  time.Time // a majority shows this or less; new holds last from here
}

// IsZero reports whether there is no time.
func (t Time) IsZero() bool { return t.AtLeast.IsZero() }

// stampedVersion is the first byte of an entry with a Time.
const stampedVersion = 2

// Stamp wraps an encoded batch or TimeEntry with the time at which the leader orders it.
func Stamp(entry []byte, at Time) []byte {
	c := NewWriter(append(make([]byte, 0, len(entry)+32), stampedVersion))
	timeFields(c, &at)
	c.Fixed(entry)
	return binary.LittleEndian.AppendUint32(c.data, crc32.Checksum(c.data, castagnoli))
}

// Unstamped returns the part of a decodable entry that its proposer wrote.
func Unstamped(data []byte) []byte {
	data, _, _ = unsalt(data)
	entry, _, _ := unstamp(data)
	return entry
}

// unstamp is the inverse of Stamp. It returns an entry without a stamp as it is.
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

// LevelOfCommand returns the level that a cluster needs for a command.
func LevelOfCommand(command *dems.Command) Level { return Level(command.Level()) }

// Level returns the level that a cluster needs for the batch.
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
