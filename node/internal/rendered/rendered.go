// Package rendered encodes the cursor that says how far the city logs are rendered. The renderer writes it, and the
// checks of a data folder read it as evidence of what the node has executed. The package starts no goroutine.
package rendered

import (
	"bytes"
	"fmt"
	"hash/crc32"
	"os"

	"dems"

	"github.com/go-json-experiment/json"
)

// File is the name of the cursor. It lies beside the history, because the folder of the city logs may be deleted.
const File = "city-logs.cursor"

// Mark says which fact a log gets next: the first from a position on, after some records of that entry.
// A line names its entry but not its place in it, so a file tells only the number of these records.
type Mark struct {
	From dems.Position `json:"from"`
	Skip int           `json:"skip,omitzero"`
}

// Stage says how far a log is with the records of level 1, which come first.
//
//	Unknown → Copying    the log has no record
//	Unknown → Following  it has one, so only the cursor was lost
//	Copying → Following  all are written; after a crash before that, they are written anew
type Stage string

// The stages.
const (
	Unknown   Stage = ""
	Copying   Stage = "copying"
	Following Stage = "following"
)

// Progress is what the cursor keeps of a log.
type Progress struct {
	Stage Stage `json:"stage"`
	First Mark  `json:"first"` // at the beginning of the present file
	Next  Mark  `json:"next"`  // behind the last line that was written
}

// Cursor is the progress of each city's log. Its file has one line: a CRC-32 and JSON.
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

// LastIndex returns the last entry of which a log has got a record, or 0.
func (c Cursor) LastIndex() (index uint64) {
	for _, log := range c {
		if log != nil && log.Next.From.Place > 0 {
			index = max(index, log.Next.From.Index)
		}
	}
	return index
}
