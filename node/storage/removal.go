package storage

import (
	"bytes"
	"encoding/json/v2"
	"errors"
	"fmt"
	"hash/crc32"

	"dems/quorum"
)

// removalRecord is the content of removal.json: the proof that a majority knows of this node's removal from the
// cluster. The file exists while Empty is at work, so that Open can finish that work after a crash.
type removalRecord struct {
	Format int `json:"format"`
	quorum.Removal
	Checksum string `json:"checksum"` // CRC-32C of the same text with an empty checksum
}

const (
	removalFile   = "removal.json"
	removalFormat = 1
)

func encodeRemoval(removal *quorum.Removal) []byte {
	content := removalRecord{Format: removalFormat, Removal: *removal}
	text := bytes.TrimSuffix(encodeJSON(content), []byte{'\n'})
	content.Checksum = fmt.Sprintf("%08x", crc32.Checksum(text, castagnoli))
	return encodeJSON(content)
}

// decodeRemoval is the inverse of encodeRemoval. It accepts only the exact bytes that encodeRemoval returns, and only a
// valid proof.
func decodeRemoval(data []byte) (*quorum.Removal, error) {
	var content removalRecord
	if err := json.Unmarshal(data, &content); err != nil {
		return nil, err
	}
	if content.Format != removalFormat {
		return nil, fmt.Errorf("it has format %d, but this binary supports format %d", content.Format, removalFormat)
	}
	if !bytes.Equal(encodeRemoval(&content.Removal), data) {
		return nil, errors.New("it is not what was written, or has a wrong checksum")
	}
	return &content.Removal, content.Removal.Check()
}
