package storage

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"dems/cluster"
	"dems/node/election"
	"dems/test/testscale"

	"github.com/hashicorp/raft"
	"go.etcd.io/bbolt"
)

func contentOf(t testing.TB, path string) []byte {
	t.Helper()
	data, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return data
}

// raft.db consists of bbolt's pages. Each has a header, and then one element for each key, which locates it.
// TestEveryBitOfThePageHeads flips each bit of each page's header and first two elements. The node must either have all
// entries or refuse to start, and salvage may lose only the entry whose element was hit.
func TestEveryBitOfThePageHeads(t *testing.T) {
	const last = 30
	dir := t.TempDir()
	folder := mustOpen(t, config(dir))
	fill(t, folder, 1, last)
	refusals := cluster.Append(nil, &[]cluster.Refusal{{Index: 7, Term: 2}}, cluster.RefusalsFields)
	if err := folder.Log.SetRefusals(refusals); err != nil {
		t.Fatal(err)
	}
	mustClose(t, folder)
	path := filepath.Join(dir, logFile)
	whole := contentOf(t, path)

	for start := 0; !isZero(whole[start:]); start += os.Getpagesize() {
		for bit := 0; bit < 8*(pageHeaderBytes+2*elementBytes); bit += testscale.Of(7, 1) { // a quick run tries every seventh bit
			data := bytes.Clone(whole)
			data[start+bit/8] ^= 1 << (bit % 8)
			write(t, path, string(data))

			if folder, err := Open(t.Context(), config(dir)); err == nil {
				mustClose(t, folder)
				if e := folder.Extent; e.First != 1 || e.Last != last || !e.voted || e.Refusals != string(refusals) {
					t.Fatalf("bit %d after byte %d: opened with %+v", bit, start, e)
				}
			} else if !errors.Is(err, ErrReplace) || !strings.Contains(err.Error(), path) {
				t.Fatalf("bit %d after byte %d: %v", bit, start, err)
			}

			found := salvagePages(data, nil)
			isWhole := len(found.entries) == last && found.refusals == string(refusals)
			if bit < 8*pageHeaderBytes && !isWhole || len(found.entries) < last-1 {
				t.Fatalf("bit %d after byte %d: %d entries, refusals %q", bit, start, len(found.entries), found.refusals)
			}
		}
	}
}

// FuzzPages overwrites a part of a page with patch. Salvage may lose entries, but must not return a changed one.
func FuzzPages(f *testing.F) {
	path := filepath.Join(f.TempDir(), logFile)
	bolt, err := openBolt(path)
	if err != nil {
		f.Fatal(err)
	}
	for index := uint64(1); index <= 30; index++ {
		entry := command(index)
		entry.Extensions = checksum(entry)
		err = errors.Join(err, bolt.StoreLog(entry))
	}
	if err := errors.Join(err, bolt.Close()); err != nil {
		f.Fatal(err)
	}
	whole := contentOf(f, path)

	f.Add(uint8(2), uint8(10), []byte{0xff, 0xff}) // bytes 10 and 11 of a page have its number of elements
	f.Fuzz(func(t *testing.T, number, offset uint8, patch []byte) {
		data := bytes.Clone(whole)
		body := data[2*os.Getpagesize():] // checkMeta protects the two meta pages
		copy(body[(int(number)*os.Getpagesize()+int(offset))%len(body):], patch)

		_ = new(structure).read(data) // must return
		for index, entry := range salvagePages(data, nil).entries {
			if !bytes.Equal(entry.Data, command(index).Data) {
				t.Fatalf("entry %d has changed", index)
			}
		}
	})
}

// TestFullDiskAtTheFirstWrite leaves only a part of a new raft.db, with the rest missing or zero. The node must start
// anyway, because nothing was stored yet.
func TestFullDiskAtTheFirstWrite(t *testing.T) {
	path := filepath.Join(t.TempDir(), logFile)
	const readOnly = false
	db, err := bbolt.Open(path, 0o600, boltOptions(readOnly))
	if err != nil || db.Close() != nil {
		t.Fatal(err)
	}

	first := contentOf(t, path)
	for size := 0; size <= len(first); size += 1024 {
		for _, zeros := range []int{0, len(first) - size} {
			dir := t.TempDir()
			write(t, filepath.Join(dir, logFile), string(first[:size])+string(make([]byte, zeros)))
			mustClose(t, mustOpen(t, config(dir)))
		}
	}
}

// A flipped bit is detected, unless it hits the name of the checksum field or white space, and so changes no value.
func TestEveryBitOfASealedFile(t *testing.T) {
	dir := t.TempDir()
	folder := mustOpen(t, config(dir))
	mustClose(t, folder)
	path := filepath.Join(dir, markerFile)

	write(t, path, string(encodeJSON(folder.Marker))) // without a checksum, as an earlier version wrote it
	mustClose(t, mustOpen(t, config(dir)))            // adds the checksum
	whole := contentOf(t, path)

	for bit := range 8 * len(whole) {
		data := bytes.Clone(whole)
		data[bit/8] ^= 1 << (bit % 8)
		write(t, path, string(data))

		marker, _, err := readMarker(dir)
		switch said := fmt.Sprint(err); {
		case err == nil && marker == folder.Marker:
		// A flip in the format's number can also look like a file from a newer version.
		case strings.Contains(said, path+" is damaged"), strings.Contains(said, "set the format back to 1"):
		default:
			t.Fatalf("%v:\n%s", err, data)
		}
	}
}

// The node was always started with at most one peer, so only the data directory shows how far the cluster has grown.
func TestAdviceFitsTheMembers(t *testing.T) {
	// These are parts of the advice about a damaged node.json, for an unknown number of members, and for 1, 2 and 3.
	for members, want := range []string{"Only if other nodes", "the only one", "is not a majority", "replace this node"} {
		alone := config(t.TempDir())
		alone.Founders = 1
		folder := mustOpen(t, alone)
		configuration := election.FirstConfiguration([]cluster.NodeID{"n1", "n2", "n3"}[:members])
		entry := &raft.Log{Index: 1, Term: 1, Type: raft.LogConfiguration, Data: raft.EncodeConfiguration(configuration)}
		if err := folder.Log.StoreLog(entry); err != nil {
			t.Fatal(err)
		}
		mustClose(t, folder)

		write(t, filepath.Join(alone.Dir, markerFile), "{")
		expectOpenError(t, alone, want)
		alone.Founders = 2
		expectOpenError(t, alone, want)
	}
}
