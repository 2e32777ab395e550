package logfile

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"syscall"
	"testing"
	"time"

	"dems/cluster"
)

var exampleEntries = []Entry{
	{Index: 8, Term: 2, AppendedAt: time.UnixMilli(300).UTC(), Refused: 1, Data: []byte("ab")},
	{Index: 9, Term: 3, Type: 5, AppendedAt: time.UnixMilli(301).UTC(), Data: []byte("c")},
}

func example() (Name, []byte) {
	r := Range{Head: Head{Cluster: cluster.ID{1}, After: 7, Previous: cluster.Digest{2}, State: cluster.Digest{3}, Version: "v"}}
	for _, entry := range exampleEntries {
		r.Add(&entry)
	}
	name, pieces := r.Encode()
	return name, slices.Concat(pieces...)
}

// seal puts the prefix and the checksum around body.
func seal(version byte, body []byte) []byte {
	data := binary.LittleEndian.AppendUint32(append([]byte("DEMSRLOG"), version), uint32(13+len(body)+32))
	data = append(data, body...)
	checksum := sha256.Sum256(data)
	return append(data, checksum[:]...)
}

// These bytes follow docs/internals/formats.md, and must stay readable.
func TestFormat(t *testing.T) {
	const zeros = "000000000000000000000000000000"
	body, _ := hex.DecodeString("01" + zeros + "0709" + "02" + zeros + "03" + zeros + "0176" + "080200ac0201026162" + "090305ad02000163")
	want := seal(1, body)

	name, data := example()
	if !bytes.Equal(data, want) {
		t.Errorf("%x, want %x", data, want)
	}
	wantName := "01" + zeros + "-000000000008-000000000009-" + hex.EncodeToString(want[len(want)-32:][:8]) + ".demslog"
	if parsed, ok := ParseName(wantName); !ok || parsed != name {
		t.Errorf("the name is %s, want %s", name, wantName)
	}
	r, err := Decode(want)
	if err != nil || !reflect.DeepEqual(slices.Collect(r.Entries()), exampleEntries) {
		t.Errorf("%+v, %v", r, err)
	}
}

func TestEveryDamageIsFound(t *testing.T) {
	_, data := example()
	for i := range data {
		if _, err := Decode(data[:i]); !errors.Is(err, ErrIncomplete) {
			t.Errorf("cut after %d bytes: %v", i, err)
		}
		flipped := slices.Clone(data)
		flipped[i] ^= 4
		if _, err := Decode(flipped); err == nil || errors.Is(err, cluster.ErrNewer) {
			t.Errorf("byte %d is flipped: %v", i, err)
		}
	}
}

func TestReadRejects(t *testing.T) {
	name, data := example()
	name.Last++
	with := func(content []byte) func(string) error {
		return func(path string) error { return os.WriteFile(path, content, 0o600) }
	}
	huge := func(path string) error { return errors.Join(with(data)(path), os.Truncate(path, 1<<36)) }

	for file, test := range map[string]struct {
		create func(path string) error
		want   error
	}{
		"backup":      {with([]byte("DEMSBACK and so on")), ErrForeign},
		"huge":        {huge, ErrForeign},
		"pipe":        {func(path string) error { return syscall.Mkfifo(path, 0o600) }, ErrForeign},
		"newer":       {with(seal(2, nil)), cluster.ErrNewer},
		"longer":      {with(append(slices.Clone(data), '\n')), ErrDamaged},
		"lacks-entry": {with(seal(1, data[prefixBytes:len(data)-32-8])), ErrDamaged},
		name.String(): {with(data), ErrDamaged},
	} {
		path := filepath.Join(t.TempDir(), file)
		if err := test.create(path); err != nil {
			t.Fatal(err)
		}
		if _, err := Read(path); !errors.Is(err, test.want) {
			t.Errorf("%s: %v, want %v", file, err, test.want)
		}
	}
}

// FuzzDecode also seals its input, to get past the checksum.
func FuzzDecode(f *testing.F) {
	_, data := example()
	f.Add(data)
	f.Add(data[prefixBytes : len(data)-32])

	f.Fuzz(func(t *testing.T, input []byte) {
		for _, data := range [][]byte{input, seal(1, input)} {
			r, err := Decode(data)
			if err != nil {
				continue
			}
			again := Range{Head: r.Head}
			again.Last = r.After
			for entry := range r.Entries() {
				again.Add(&entry)
			}
			if _, pieces := again.Encode(); !bytes.Equal(slices.Concat(pieces...), data) {
				t.Errorf("%x is encoded again as %x", data, pieces)
			}
		}
	})
}
