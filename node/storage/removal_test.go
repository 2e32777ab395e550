package storage

import (
	"fmt"
	"hash/crc32"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"dems/cluster"
	"dems/quorum"
	"dems/test/removed"
)

// proof returns the proof that the given incarnation of n1 was removed, and may return as incarnation next.
func proof(t testing.TB, incarnation, next uint64) *quorum.Removal {
	t.Helper()
	removal, err := quorum.ProveRemoval("n1", incarnation, removed.Nodes(), removed.Statuses(next, "n2", "n3"))
	if err != nil {
		t.Fatal(err)
	}
	return removal
}

// forged builds a Removal without quorum.ProveRemoval, so it may be invalid, or confirmed by peers that never said so.
func forged(id cluster.NodeID, incarnation, next uint64, peers []cluster.NodeID) *quorum.Removal {
	removal := new(quorum.Removal)
	removal.ID, removal.Incarnation, removal.Next, removal.Cluster, removal.Peers = id, incarnation, next, removed.Nodes(), peers
	return removal
}

func TestRemovalFileRoundTrip(t *testing.T) {
	removal := proof(t, 3, 7)
	data := encodeRemoval(removal)
	again, err := decodeRemoval(data)
	if err != nil || again.ID != "n1" || again.Incarnation != 3 || again.Next != 7 || !slices.Equal(again.Cluster, removed.Nodes()) ||
		!slices.Equal(again.Peers, removal.Peers) {
		t.Fatalf("%+v %v", again, err)
	}
	golden := filepath.Join("testdata", removalFile)
	want, err := os.ReadFile(golden)
	if err != nil || string(want) != string(data) {
		t.Errorf("%v; %s is now\n%s", err, golden, data)
	}
}

// TestInvalidRemovalFiles changes every byte of a file, cuts it everywhere, and forges files with a
// right checksum.
func TestInvalidRemovalFiles(t *testing.T) {
	data := encodeRemoval(proof(t, 1, 2))
	for at := range data {
		changed := slices.Clone(data)
		for bit := range 8 {
			changed[at] = data[at] ^ 1<<bit
			if removal, err := decodeRemoval(changed); err == nil {
				t.Errorf("byte %d as %q: %+v", at, changed[at], removal)
			}
		}
		if removal, err := decodeRemoval(data[:at]); err == nil {
			t.Errorf("cut to %d bytes: %+v", at, removal)
		}
	}
	// Each key is a part of the expected error. removed.Nodes are n1, n2 and n3.
	for want, removal := range map[string]*quorum.Removal{
		"cannot follow":       forged("n1", 2, 2, removed.Nodes()[1:]),  // the incarnation doesn't increase
		"1 of 3 nodes":        forged("n1", 1, 2, removed.Nodes()[1:2]), // only n2 confirms
		"cannot confirm":      forged("n1", 1, 2, removed.Nodes()),      // n1 confirms its own removal
		"not a cluster":       forged("n9", 1, 2, removed.Nodes()),      // n9 is not a member
		"nodes [] are not":    new(quorum.Removal),
		`"n9" cannot confirm`: forged("n1", 1, 2, []cluster.NodeID{"n2", "n9"}),
	} {
		forged := encodeRemoval(removal)
		if removal, err := decodeRemoval(forged); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%+v %v, want %q", removal, err, want)
		}
	}
	newer := strings.Replace(string(data), `"format": 1`, `"format": 2`, 1)
	if _, err := decodeRemoval([]byte(newer)); err == nil || !strings.Contains(err.Error(), "format 2") {
		t.Error(err)
	}
}

// FuzzRemoval shows that every file that is accepted is a proof, and exactly what encode returns.
func FuzzRemoval(f *testing.F) {
	for _, removal := range []*quorum.Removal{proof(f, 1, 2), proof(f, 3, 1000), forged("n1", 0, 0, nil)} {
		data := encodeRemoval(removal)
		f.Add(data)
	}
	f.Add([]byte("{}"))
	f.Fuzz(func(t *testing.T, data []byte) {
		removal, err := decodeRemoval(resealed(data))
		if err != nil {
			return
		}
		// A proof needs a majority without the node itself, which takes at least three nodes.
		if 2*len(removal.Peers) <= len(removal.Cluster) || len(removal.Cluster) < 3 || slices.Contains(removal.Peers, removal.ID) ||
			removal.Next <= removal.Incarnation || removal.Incarnation == 0 {
			t.Fatalf("%+v is no proof", removal)
		}
		if again := encodeRemoval(removal); string(again) != string(resealed(data)) {
			t.Fatalf("%s\nbecame\n%s, %v", resealed(data), again, err)
		}
	})
}

// resealed gives changed content its right checksum, so that the fuzzer gets past it.
func resealed(data []byte) []byte {
	const key = `"checksum": "`
	head, rest, found := strings.Cut(string(data), key)
	_, tail, ended := strings.Cut(rest, `"`)
	if !found || !ended {
		return data
	}
	unsealed := head + key + `"` + strings.TrimSuffix(tail, "\n") // the checksum covers the file with that field empty
	sum := fmt.Sprintf("%08x", crc32.Checksum([]byte(unsealed), castagnoli))
	return []byte(head + key + sum + `"` + tail)
}
