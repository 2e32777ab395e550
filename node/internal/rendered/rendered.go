// Package rendered defines the cursor file, which records how much of the history has been written ("rendered") to each
// city log. Package render writes the file. The checks of a data directory also read it, as evidence of which entries
// the node has executed. The package starts no goroutine.
package rendered

import (
	"bytes"
	"encoding/json/v2"
	"fmt"
	"hash/crc32"
	"os"

	"dems"
)

// File is the name of the cursor file. It is in the history's directory, because operators may delete the directory of
// the city logs.
const File = "city-logs.cursor"

// Mark identifies the next fact to write to a city log. It is the city's first fact at or after From, once Skip of the
// city's facts in the entry From.Index have been skipped.
//
// Skip is needed for a mark that is derived from the log file itself. A line contains its entry's index, but not its
// position within the entry, so the file shows only how many lines of that entry were written.
type Mark struct {
	From dems.Position `json:"from"`
	Skip int           `json:"skip,omitzero"`
}

// Stage says whether a city log has received its records from feature level 1. Those are not part of the history, and
// are copied to the start of the log before any fact is written.
//
//	Unknown → Copying    the log file has no records, and there are level-1 records to copy
//	Unknown → Following  the file has records, so only the cursor was lost; or there is nothing to copy
//	Copying → Following  all are copied; after a crash before that, the copy starts again
type Stage string

// The stages.
const (
	Unknown   Stage = ""
	Copying   Stage = "copying"
	Following Stage = "following"
)

// Progress is what the cursor stores for one city log.
type Progress struct {
	Stage Stage `json:"stage"`
	First Mark  `json:"first"` // where the current log file begins
	Next  Mark  `json:"next"`  // where the log continues: after its last line, and any later facts that were skipped
}

// Cursor maps each city to the progress of its log. Its file has one line: a CRC-32, a space, and the map as JSON.
type Cursor map[string]*Progress

// Read returns the cursor at path, or an empty one if the file is missing or damaged.
func Read(path string) Cursor {
	data, _ := os.ReadFile(path)
	line, _, _ := bytes.Cut(data, []byte{'\n'})
	_, encoded, _ := bytes.Cut(line, []byte{' '})

	var c Cursor
	if !bytes.HasPrefix(data, seal(encoded)) || json.Unmarshal(encoded, &c) != nil || c == nil {
		return Cursor{}
	}
	return c
}

// Encode returns the content of the file.
func (c Cursor) Encode() ([]byte, error) {
	encoded, err := json.Marshal(c, json.Deterministic(true))
	return seal(encoded), err
}

func seal(encoded []byte) []byte {
	return fmt.Appendf(nil, "%08x %s\n", crc32.ChecksumIEEE(encoded), encoded)
}

// LastIndex returns the index of the last entry whose facts the cursor shows to have been rendered, or 0. It ignores
// marks whose Place, the position within the entry, is 0, because they point at the start of an entry and prove nothing
// about it.
func (c Cursor) LastIndex() (index uint64) {
	for _, log := range c {
		if log != nil && log.Next.From.Offset > 0 {
			index = max(index, log.Next.From.Index)
		}
	}
	return index
}
