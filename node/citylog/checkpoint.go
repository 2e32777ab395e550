package citylog

import (
	"bytes"
	"fmt"
	"hash/crc32"
	"sort"

	"dems"
	"dems/cluster"
	"dems/fsm"
)

// indexHeader is the first line of an index file; the city follows.
const indexHeader = "dems city log index 2 "

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// position is a number of ordered records with the chain digest over them.
type position struct {
	records uint64
	chain   cluster.Digest
}

// checkpoint says what lies before an offset of a city log. The log was durable up to there when
// the checkpoint was written.
type checkpoint struct {
	position
	offset int64 // bytes
}

// after returns the checkpoint behind one more line.
func (c checkpoint) after(line []byte) checkpoint {
	c.offset += int64(len(line))
	c.records++
	c.chain = fsm.ChainRecord(c.chain, line)
	return c
}

// appendLine appends the checkpoint's line: three fields and their CRC-32C in hexadecimal.
func (c checkpoint) appendLine(dst []byte) []byte {
	start := len(dst)
	dst = fmt.Appendf(dst, "%d %s %d ", c.records, c.chain, c.offset)
	return fmt.Appendf(dst, "%08x\n", crc32.Checksum(dst[start:], castagnoli))
}

// parseCheckpoint is the inverse of appendLine. It accepts nothing else.
func parseCheckpoint(line []byte) (c checkpoint, ok bool) {
	var chain []byte
	var sum uint32
	_, err := fmt.Sscanf(string(line), "%d %x %d %x\n", &c.records, &chain, &c.offset, &sum)
	copy(c.chain[:], chain)
	return c, err == nil && bytes.Equal(c.appendLine(nil), line)
}

// parseIndex returns the checkpoints of an index file and how many bytes they take. It stops at the
// first line that is not whole or does not follow the one before. A file with another header takes
// 0 bytes.
func parseIndex(data []byte, city dems.City) (checkpoints []checkpoint, size int) {
	for i, line := range bytes.SplitAfter(data, []byte{'\n'}) {
		if i == 0 {
			if string(line) != indexHeader+city.String()+"\n" {
				break
			}
		} else {
			next, ok := parseCheckpoint(line)
			if last := lastOf(checkpoints); !ok || next.records < last.records || next.offset <= last.offset {
				break
			}
			checkpoints = append(checkpoints, next)
		}
		size += len(line)
	}
	return checkpoints, size
}

// lastOf returns the last checkpoint, the zero checkpoint if there is none.
func lastOf(checkpoints []checkpoint) checkpoint {
	if len(checkpoints) == 0 {
		return checkpoint{}
	}
	return checkpoints[len(checkpoints)-1]
}

// around returns the last checkpoint at or before a record, and those after it.
func splitAt(checkpoints []checkpoint, first uint64) (before checkpoint, ahead []checkpoint) {
	after := sort.Search(len(checkpoints), func(i int) bool { return checkpoints[i].records > first })
	return lastOf(checkpoints[:after]), checkpoints[after:]
}
