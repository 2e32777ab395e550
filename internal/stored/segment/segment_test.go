package segment

import (
	"bytes"
	"errors"
	"fmt"
	"testing"

	"dems/cluster"
)

func example() ([]byte, cluster.Segment) {
	var facts []byte
	for i := range 200 {
		facts = fmt.Appendf(facts, "fact %d;", i*i)
	}
	return facts, cluster.Segment{Number: 7, Bytes: uint64(len(facts)), Digest: cluster.DigestOf(facts)}
}

func TestUnpackTakesOnlyTheSegment(t *testing.T) {
	facts, described := example()
	packed := Pack(facts)
	if got, err := Unpack(packed, described); err != nil || !bytes.Equal(got, facts) || len(packed) >= len(facts) {
		t.Fatalf("%d bytes packed into %d, unpacked into %d: %v", len(facts), len(packed), len(got), err)
	}

	for name, wrong := range map[string][]byte{
		"empty":        nil,
		"cut":          packed[:len(packed)-1],
		"extended":     append(bytes.Clone(packed), 1),
		"twice":        bytes.Repeat(packed, 2),
		"uncompressed": facts,
		"other facts":  Pack(bytes.ToUpper(facts)),
		"much longer":  Pack(make([]byte, 1<<20)),
	} {
		if _, err := Unpack(wrong, described); !errors.Is(err, ErrDamaged) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func FuzzUnpack(f *testing.F) {
	facts, described := example()
	f.Add(Pack(facts))

	f.Fuzz(func(t *testing.T, packed []byte) {
		if got, err := Unpack(packed, described); err == nil && !bytes.Equal(got, facts) {
			t.Fatalf("unpacked %q", got)
		}
	})
}
