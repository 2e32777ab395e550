package cluster

import (
	"crypto/sha256"
	"encoding/hex"

	"dems"
)

// Digest is a 128-bit hash of results or of a state. Correct nodes compute the same digests for the same log entry.
type Digest [16]byte

// String returns 32 hexadecimal digits.
func (d Digest) String() string { return hex.EncodeToString(d[:]) }

func (d Digest) MarshalText() ([]byte, error) { return []byte(d.String()), nil }

func (d *Digest) UnmarshalText(text []byte) error {
	parsed, ok := ParseDigest(string(text))
	if !ok {
		return &dems.Error{
			Code: dems.MalformedRequest, Detail: "A digest is 32 hexadecimal digits, a to f in lower case.",
		}
	}
	*d = parsed
	return nil
}

// DigestOf returns the first half of the SHA-256 hash of data, such as an encoded entry or encoded results.
//
// Front ends recompute both of those digests. A node therefore cannot vote for one result and send another, and a
// leader cannot alter a batch without being noticed.
func DigestOf(data []byte) Digest {
	sum := sha256.Sum256(data)
	return Digest(sum[:len(Digest{})])
}

// ParseDigest is the inverse of Digest.String. It reports whether text is valid.
func ParseDigest(text string) (Digest, bool) {
	var d Digest
	if len(text) != hex.EncodedLen(len(d)) {
		return Digest{}, false
	}
	if _, err := hex.Decode(d[:], []byte(text)); err != nil || d.String() != text {
		return Digest{}, false
	}
	return d, true
}
