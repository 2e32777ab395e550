package cluster

import (
	"encoding/binary"
	"hash/crc32"
)

// saltedVersion is the first byte of an entry with a salt. A zero follows it, where other entries have their kind.
const saltedVersion = 3

const saltHeadBytes = 2 + 8

// Salt wraps an encoded batch or TimeEntry, stamped or not, with a number that the leader has drawn for its term.
// The number is not 0. It goes into the codes of the entry's tickets, so a history that is written a second time
// has other codes.
func Salt(entry []byte, salt uint64) []byte {
	data := append(make([]byte, 0, saltHeadBytes+len(entry)+crc32.Size), saltedVersion, 0)
	data = binary.LittleEndian.AppendUint64(data, salt)
	data = binary.LittleEndian.AppendUint32(data, crc32.Checksum(data, castagnoli)) // the entry has its own
	return append(data, entry...)
}

// unsalt is the inverse of Salt. It returns an entry without a salt as it is.
func unsalt(data []byte) (entry []byte, salt uint64, err error) {
	if len(data) < saltHeadBytes+crc32.Size || data[0] != saltedVersion {
		return data, 0, nil
	}

	head, checksum := data[:saltHeadBytes], binary.LittleEndian.Uint32(data[saltHeadBytes:])
	salt = binary.LittleEndian.Uint64(head[2:])
	if head[1] != 0 || salt == 0 || crc32.Checksum(head, castagnoli) != checksum {
		return nil, 0, ErrMalformed
	}
	return data[saltHeadBytes+crc32.Size:], salt, nil
}
