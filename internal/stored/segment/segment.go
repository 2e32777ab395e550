// Package segment compresses the sealed segments of the history, for files, backups and the wire. A
// packed segment is one zstd frame. Only the uncompressed bytes have a digest, so the compression may
// change. The package starts no goroutine.
package segment

import (
	"errors"
	"fmt"

	"dems/cluster"

	"github.com/klauspost/compress/zstd"
)

// window is how far back the compression looks, in bytes. It covers nearly every segment.
const window = 2 * cluster.SegmentBytes

// ErrDamaged means that bytes are not the segment that they are meant to be.
var ErrDamaged = errors.New("it is damaged")

// Packer compresses one segment after the other with the same tables, which are several times as
// large as a segment. The zero value is ready to use.
type Packer struct{ encoder *zstd.Encoder }

// Pack compresses the facts of a segment.
func (p *Packer) Pack(facts []byte) []byte {
	if p.encoder == nil {
		encoder, err := zstd.NewWriter(nil, zstd.WithEncoderConcurrency(1), zstd.WithWindowSize(window),
			zstd.WithEncoderLevel(zstd.SpeedFastest)) // the next level saves only 3 %
		if err != nil {
			panic(err) // the options are constant
		}
		p.encoder = encoder
	}
	return p.encoder.EncodeAll(facts, make([]byte, 0, len(facts)/2))
}

// Pack compresses the facts of a single segment.
func Pack(facts []byte) []byte { return new(Packer).Pack(facts) }

// Unpack returns the facts of a segment, or ErrDamaged unless they have its size and digest. Whatever
// packed holds, it expands no further than that size.
func Unpack(packed []byte, of cluster.Segment) ([]byte, error) {
	if of.Bytes > cluster.MaxSealedBytes {
		return nil, fmt.Errorf("segment %d: %w: it cannot have %d bytes", of.Number, ErrDamaged, of.Bytes)
	}

	decoder, err := zstd.NewReader(nil, zstd.WithDecoderConcurrency(1), zstd.WithDecodeAllCapLimit(true),
		zstd.WithDecoderMaxMemory(cluster.MaxSealedBytes))
	if err != nil {
		panic(err) // the options are constant
	}
	defer decoder.Close()

	facts, err := decoder.DecodeAll(packed, make([]byte, 0, of.Bytes))
	if err != nil {
		return nil, fmt.Errorf("segment %d: %w: %v", of.Number, ErrDamaged, err)
	}
	if uint64(len(facts)) != of.Bytes || cluster.DigestOf(facts) != of.Digest {
		return nil, fmt.Errorf("segment %d: %w: it has a different digest", of.Number, ErrDamaged)
	}
	return facts, nil
}
