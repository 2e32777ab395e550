// Package seal adds a checksum to the JSON files in a data directory. It is the last field of the object, and covers
// all bytes before that field. Older versions of DEMS ignore the field, and drop it when they rewrite the file, so a
// file without a checksum is valid too.
package seal

import (
	"bytes"
	"errors"
	"fmt"
	"hash/crc32"
)

const checksumField = ",\n  \"checksum\": "

var errWrongChecksum = errors.New("wrong checksum")

// Add returns object with a checksum field added. object must be a JSON object with at least one field.
func Add(object []byte) []byte {
	fields := bytes.TrimSuffix(bytes.TrimSpace(object), []byte("}"))
	return appendChecksum(bytes.TrimSpace(fields))
}

// appendChecksum completes fields, a JSON object without its closing brace, with the checksum field and the brace.
func appendChecksum(fields []byte) []byte {
	sum := crc32.Checksum(fields, crc32.MakeTable(crc32.Castagnoli))
	return fmt.Appendf(nil, "%s%s\"%08x\"\n}\n", fields, checksumField, sum)
}

// Check returns an error if data has a checksum that is wrong.
func Check(data []byte) error {
	fields, _, found := bytes.Cut(data, []byte(checksumField))
	if found && !bytes.Equal(bytes.TrimSpace(appendChecksum(fields)), bytes.TrimSpace(data)) {
		return errWrongChecksum
	}
	return nil
}
