package citylog

import (
	"bytes"
	"encoding/json/jsontext"
)

// maxLineBytes bounds a line when files and pages are read. Records are a few hundred bytes long.
const maxLineBytes = 64 << 10

var operationMark = []byte(`,"op":"`)

// valid reports whether line is a complete record: a JSON object with an "op" field, followed by a line feed.
func valid(line []byte) bool {
	end := len(line) - 1
	if end < 2 || end >= maxLineBytes || line[end] != '\n' || line[0] != '{' || line[end-1] != '}' {
		return false
	}
	for _, c := range line[:end] {
		if c < ' ' || c > '~' { // records are plain ASCII
			return false
		}
	}
	return bytes.Contains(line, operationMark) && jsontext.Value(line[:end]).IsValid()
}
