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

// indexHeader begins the first line of an index file. The rest of that line is the city.
const indexHeader = "dems city log index 2 "

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// position identifies the content of a city log up to some record. The replicated state has one for each city, so a log
// is correct if it reaches the same position.
type position struct {
	records uint64         // the number of records
	chain   cluster.Digest // a running hash of those records; see fsm.ChainRecord
}

// checkpoint is a position together with its offset in the log file. The index file stores checkpoints, each only after
// the log has been synced up to its offset.
type checkpoint struct {
	position
	offset int64 // bytes
}

// after returns the checkpoint that follows c if line is appended to the log.
func (c checkpoint) after(line []byte) checkpoint {
	c.offset += int64(len(line))
	c.records++
	c.chain = fsm.ChainRecord(c.chain, line)
	return c
}

// appendLine appends c to dst as a line of the index file: its three fields, and their CRC-32C in hexadecimal.
func (c checkpoint) appendLine(dst []byte) []byte {
	start := len(dst)
	dst = fmt.Appendf(dst, "%d %s %d ", c.records, c.chain, c.offset)
	return fmt.Appendf(dst, "%08x\n", crc32.Checksum(dst[start:], castagnoli))
}

// parseCheckpoint is the inverse of appendLine. It accepts only exactly what appendLine writes.
func parseCheckpoint(line []byte) (c checkpoint, ok bool) {
	var chain []byte
	var sum uint32
	_, err := fmt.Sscanf(string(line), "%d %x %d %x\n", &c.records, &chain, &c.offset, &sum)
	copy(c.chain[:], chain)
	return c, err == nil && bytes.Equal(c.appendLine(nil), line)
}

// parseIndex returns the checkpoints in data, the content of city's index file, and the size of the valid part in
// bytes. It stops at the first line that is torn, damaged or out of order. If the header is wrong, size is 0.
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

// splitAt returns the last checkpoint at or before record number first, and all checkpoints after it.
func splitAt(checkpoints []checkpoint, first uint64) (before checkpoint, ahead []checkpoint) {
	after := sort.Search(len(checkpoints), func(i int) bool { return checkpoints[i].records > first })
	return lastOf(checkpoints[:after]), checkpoints[after:]
}
