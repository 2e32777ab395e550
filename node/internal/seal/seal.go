// Package seal gives the JSON files of a data folder a last member, which is a checksum of all bytes before it.
// Earlier programs ignore the member, and drop it when they write the file. So a file without it is valid, too.
package seal

import (
	"bytes"
	"errors"
	"fmt"
	"hash/crc32"
)

const checksumField = ",\n  \"checksum\": "

var errWrongChecksum = errors.New("wrong checksum")

// Add adds the checksum to a JSON object that has members.
func Add(object []byte) []byte {
	fields := bytes.TrimSuffix(bytes.TrimSpace(object), []byte("}"))
	return appendChecksum(bytes.TrimSpace(fields))
}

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
