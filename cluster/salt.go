package cluster

import (
	"encoding/binary"
	"hash/crc32"
)

// saltedVersion is the first byte of an entry that Salt has wrapped. The second byte is zero, so code that reads an
// entry's kind from that byte finds no valid kind.
const saltedVersion = 3

const saltHeadBytes = 2 + 8

// Salt wraps entry, an encoded batch or TimeEntry with or without a stamp, with salt. The leader chooses a random salt
// for each term, which must not be 0.
//
// The salt is part of the code of each ticket that the entry issues. After a rollback of the disks, a cluster issues
// the same ticket numbers again, but under a new salt. The codes of the lost tickets are thus not valid for the new
// ones.
//
// The salt is repeated in every such entry. If it had an entry of its own, a batch could be appended before that entry.
func Salt(entry []byte, salt uint64) []byte {
	data := append(make([]byte, 0, saltHeadBytes+len(entry)+crc32.Size), saltedVersion, 0)
	data = binary.LittleEndian.AppendUint64(data, salt)
	// This checksum covers only the header, because the entry has its own.
	data = binary.LittleEndian.AppendUint32(data, crc32.Checksum(data, castagnoli))
	return append(data, entry...)
}

// unsalt is the inverse of Salt. If data has no salt, it returns data unchanged.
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
