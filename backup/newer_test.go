package backup_test

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"io"
	"slices"
	"testing"
	"testing/iotest"

	"dems/backup"
	"dems/cluster"
)

// sealed returns the parts with their checksum.
func sealed(parts ...[]byte) []byte {
	data := slices.Concat(parts...)
	sum := sha256.Sum256(data)
	return append(data, sum[:]...)
}

// newerBackup is a backup as a later version might write it, and what this one can learn of it.
type newerBackup struct {
	data  []byte
	id    cluster.BackupID
	level cluster.Level
}

func newerBackups(t *testing.T) map[string]newerBackup {
	c := executedContent(t)
	format := c.bytes(t)
	format[len("DEMSBACK")] = 5

	c.state[len("DEMSSNAP")] += byte(cluster.MaxLevel)
	state := c.bytes(t)
	c.head.Parts, c.lines = true, nil
	parts := c.bytes(t)

	return map[string]newerBackup{
		"state":        {state, c.head.ID, cluster.MaxLevel + 1},
		"kind of part": {sealed(parts[:len(parts)-sha256.Size-1], []byte("\x09tickets\x00")), c.head.ID, cluster.MaxLevel + 1},
		"format":       {data: sealed(format[:len(format)-sha256.Size]), id: c.head.ID},
		"head":         {data: sealed([]byte("DEMSBACK\x07"), bytes.Repeat([]byte("opaque"), 40_000))},
	}
}

func TestInspectAnyAcceptsANewerBackupOnlyWhole(t *testing.T) {
	for name, test := range newerBackups(t) {
		got, err := backup.InspectAny(iotest.HalfReader(bytes.NewReader(test.data)))
		if err != nil || !got.Newer || got.Head.ID != test.id || got.Level != test.level || got.Bytes != int64(len(test.data)) {
			t.Errorf("%s: %+v, %v", name, got, err)
		}
		if _, err := backup.Inspect(bytes.NewReader(test.data)); !errors.Is(err, cluster.ErrNewer) {
			t.Errorf("%s: Inspect: %v", name, err)
		}

		damaged := [][]byte{append(slices.Clone(test.data), 0)}
		for at := len(test.data) - 1; at >= 0; at -= 1 + (len(test.data)-at)/8 {
			flipped := slices.Clone(test.data)
			flipped[at] ^= 0x10
			damaged = append(damaged, flipped, test.data[:at])
		}
		for i, data := range damaged {
			_, err := backup.InspectAny(bytes.NewReader(data))
			if !errors.Is(err, backup.ErrDamaged) || errors.Is(err, cluster.ErrNewer) {
				t.Errorf("%s, damage %d: %v", name, i, err)
			}
		}

		broken := io.MultiReader(bytes.NewReader(test.data[:len(test.data)-1]), iotest.ErrReader(io.ErrClosedPipe))
		if _, err := backup.InspectAny(broken); !errors.Is(err, io.ErrClosedPipe) {
			t.Errorf("%s, from a source that fails: %v", name, err)
		}
	}
}

func FuzzInspectAny(f *testing.F) {
	f.Add([]byte("\x05\x05\x00\x00\x00\x0bTOR=Toronto\x01 sixteen bytes.."))
	f.Add([]byte("\x03"))

	f.Fuzz(func(t *testing.T, content []byte) {
		data := sealed([]byte("DEMSBACK"), content)
		got, err := backup.InspectAny(bytes.NewReader(data))
		if isNewer := len(content) > 0 && content[0] > 4; isNewer && (err != nil || !got.Newer) {
			t.Errorf("%+v, %v", got, err)
		}
		if _, err := backup.InspectAny(bytes.NewReader(data[:len(data)-1])); err == nil {
			t.Error("a cut backup is accepted")
		}
	})
}
