package backup_test

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"io"
	"slices"
	"strings"
	"testing"
	"testing/iotest"

	"dems"
	"dems/backup"
	"dems/test/testscale"
)

func wantDamaged(t *testing.T, data []byte, what string, at int) {
	t.Helper()
	if _, _, err := backup.Verify(bytes.NewReader(data)); !errors.Is(err, backup.ErrDamaged) {
		t.Fatalf("%s at byte %d of %d: %v", what, at, len(data), err)
	}
}

// step is odd, so that at the short scale, too, every bit of a byte is flipped somewhere.
var step = testscale.Of(5, 1)

func TestEveryFlippedBitIsFound(t *testing.T) {
	data := executedContent(t).bytes(t)
	for at := 0; at < len(data); at += step {
		damaged := slices.Clone(data)
		damaged[at] ^= 1 << (at % 8)
		wantDamaged(t, damaged, "flipped", at)
		if _, err := read(bytes.NewReader(damaged)); !errors.Is(err, backup.ErrDamaged) {
			t.Fatalf("read with a flipped bit at byte %d: %v", at, err)
		}
	}
}

func TestEveryTruncationIsFound(t *testing.T) {
	data := executedContent(t).bytes(t)
	for at := 0; at < len(data); at += step {
		wantDamaged(t, data[:at], "cut", at)
	}
	wantDamaged(t, append(slices.Clone(data), 0), "longer", len(data))
	wantDamaged(t, append(slices.Clone(data), data...), "twice", len(data))
}

// TestDamageWithAValidChecksum changes every byte and corrects the checksum of the backup, so that
// the checks of its content have to find the damage.
func TestDamageWithAValidChecksum(t *testing.T) {
	data := executedContent(t).bytes(t)
	for at := 0; at < len(data)-sha256.Size; at += step {
		damaged := slices.Clone(data)
		damaged[at] ^= 1 << (at % 8)
		wantDamaged(t, fixChecksum(damaged), "changed", at)
	}
}

// fixChecksum computes the checksum of a backup again, in place.
func fixChecksum(data []byte) []byte {
	if end := len(data) - sha256.Size; end >= 0 {
		checksum := sha256.Sum256(data[:end])
		copy(data[end:], checksum[:])
	}
	return data
}

// TestMisplacedParts reads backups whose parts are missing, too many or in another order, with
// valid checksums.
func TestMisplacedParts(t *testing.T) {
	c := newContent([]byte("ab"))
	c.addLog(c.head.Cities[0].City, "x\n", "y\n")
	c.addLog(c.head.Cities[1].City)
	c.addLog(c.head.Cities[2].City, "z\n")
	whole := c.bytes(t)
	head := whole[:13+int(binary.LittleEndian.Uint32(whole[9:]))]
	const state, end = "\x02\x00\x00\x00ab", "\x00\x00\x00\x00"
	for name, test := range map[string]struct{ rest, want string }{
		"as it is written":       {state + end + "x\ny\nz\n", ""},
		"state in two pieces":    {"\x01\x00\x00\x00a\x01\x00\x00\x00b" + end + "x\ny\nz\n", ""},
		"state without an end":   {state, "truncated"},
		"a piece too long":       {"\xff\xff\xff\xffab" + end + "x\ny\nz\n", "truncated"},
		"the last is missing":    {state + end + "x\ny\n", "damaged backup"},
		"records in wrong order": {state + end + "y\nx\nz\n", "chain digest"},
		"another record":         {state + end + "x\ny\ny\n", "chain digest"},
		"a record more":          {state + end + "x\ny\nz\nz\n", "checksum is wrong"},
		"half a record":          {state + end + "x\ny\nz", "damaged backup"},
		"a record too long":      {state + end + strings.Repeat("x", 65536) + "\n", "not a line"},
	} {
		data := fixChecksum(slices.Concat(head, []byte(test.rest), make([]byte, sha256.Size)))
		_, err := read(bytes.NewReader(data))
		switch {
		case test.want == "" && err != nil:
			t.Errorf("%s: %v", name, err)
		case test.want != "" && (!errors.Is(err, backup.ErrDamaged) || !strings.Contains(err.Error(), test.want)):
			t.Errorf("%s: %v, want an error with %q", name, err, test.want)
		}
	}
	for text, want := range map[string]string{
		"DEMSSNAP\x02 and so on":                 "not a backup",
		"DEMSBACK\x01 and so on":                 "version 1 of the format",
		"DEMSBACK\x02\x01\x40\x00\x00 and so on": "its header has 16385 bytes",
	} {
		if _, err := read(strings.NewReader(text)); !errors.Is(err, backup.ErrDamaged) || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v, want an error with %q", text, err, want)
		}
	}
}

// TestHeadOfAnotherState combines states and records with the head of other ones, with valid
// checksums.
func TestHeadOfAnotherState(t *testing.T) {
	for name, change := range map[string]func(*content){
		"another index":  func(c *content) { c.head.ID.Index++ },
		"another digest": func(c *content) { c.head.ID.Digest[3]++ },
		"one record less": func(c *content) {
			city, lines := c.head.Cities[0].City, c.lines[c.head.Cities[0].City]
			*c = content{head: c.head, state: c.state, lines: map[dems.City][]byte{
				c.head.Cities[1].City: c.lines[c.head.Cities[1].City], c.head.Cities[2].City: c.lines[c.head.Cities[2].City],
			}}
			all, logs := strings.SplitAfter(string(lines), "\n"), c.head.Logs
			c.head.Logs = nil
			c.addLog(city, all[:len(all)-2]...)
			c.head.Logs = append(c.head.Logs, logs[1:]...)
		},
		"another state": func(c *content) { c.state = executedContent(t).state[:len(c.state)-1] },
		"other cities": func(c *content) {
			c.head.Cities = slices.Clone(c.head.Cities)
			c.head.Cities[0].Name = "Elsewhere"
		},
	} {
		c := executedContent(t)
		change(c)
		_, _, err := backup.Verify(bytes.NewReader(c.bytes(t)))
		if !errors.Is(err, backup.ErrDamaged) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestReadErrorsAreReturned(t *testing.T) {
	data, broken := executedContent(t).bytes(t), errors.New("broken")
	for length := 0; length <= len(data); length += max(1, min(37, len(data)-length)) {
		reader := io.MultiReader(bytes.NewReader(data[:length]), iotest.ErrReader(broken))
		if _, _, err := backup.Verify(reader); !errors.Is(err, broken) || errors.Is(err, backup.ErrDamaged) {
			t.Fatalf("after %d bytes: %v", length, err)
		}
		if length == len(data) {
			break
		}
	}
}

// TestDamageIsReportedAgain shows that a reader that has found damage returns it from every call.
func TestDamageIsReportedAgain(t *testing.T) {
	data := executedContent(t).bytes(t)
	data[bytes.LastIndex(data, []byte(`{"time"`))+50] ^= 1 // in the last city's records
	r, err := backup.NewReader(bytes.NewReader(data))
	if err != nil {
		t.Fatal(err)
	}
	for records := 0; err == nil; records++ {
		if _, _, err = r.Records(); records > 2 {
			t.Fatal("the damage is not found")
		}
	}
	for range 3 {
		if _, _, err := r.Records(); !errors.Is(err, backup.ErrDamaged) {
			t.Fatal(err)
		}
		if _, err := r.State().Read(make([]byte, 1)); !errors.Is(err, backup.ErrDamaged) {
			t.Fatal(err)
		}
	}
}

// FuzzReader looks for input that makes readers panic, or that they accept although a writer
// refuses its content. It reads the input as it is, and with a valid checksum.
func FuzzReader(f *testing.F) {
	whole := executedContent(f).bytes(f)
	f.Add(whole)
	f.Add(whole[:len(whole)/2])
	c := newContent([]byte("state"))
	c.addLog(c.head.Cities[0].City)
	c.addLog(c.head.Cities[1].City, "a\n", "b\n")
	c.addLog(c.head.Cities[2].City, "c\n")
	f.Add(c.bytes(f))
	f.Fuzz(func(t *testing.T, data []byte) {
		for range 2 {
			got, err := read(bytes.NewReader(data))
			if err == nil && len(got.state) > 0 {
				if again, err := read(bytes.NewReader(got.bytes(t))); err != nil || !bytes.Equal(again.state, got.state) {
					t.Fatalf("written again, it is another backup: %v", err)
				}
			}
			if err != nil && !errors.Is(err, backup.ErrDamaged) {
				t.Fatalf("an error of another kind: %v", err)
			}
			if _, _, verified := backup.Verify(bytes.NewReader(data)); verified == nil && err != nil {
				t.Fatalf("verified, but read with %v", err)
			}
			data = fixChecksum(slices.Clone(data))
		}
	})
}
