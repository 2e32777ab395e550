package rollback

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"
)

// A Note keeps a directory from being deleted, because it may have the only copy of some writes. A damaged one must
// read as the original or as the zero Note, which applies to every incarnation, and never as other values.
func TestNoteWithAFlippedBitStillProtects(t *testing.T) {
	dir, written := t.TempDir(), Note{Incarnation: 1, Differs: 12, Committed: 33}
	if err := writeNote(dir, written); err != nil {
		t.Fatal(err)
	}
	if note, _ := ReadNote(dir); note != written {
		t.Fatalf("without damage: %+v", note)
	}

	path := filepath.Join(dir, NoteFile)
	whole, _ := os.ReadFile(path)
	for at := range whole {
		damaged := bytes.Clone(whole)
		damaged[at] ^= 2 // an arbitrary bit
		if err := os.WriteFile(path, damaged, 0o600); err != nil {
			t.Fatal(err)
		}

		note, found := ReadNote(dir)
		if isAltered := note != written && note != (Note{}); isAltered || !found || !note.IsOf(written.Incarnation) {
			t.Fatalf("%s gives %+v", damaged, note)
		}
	}
}
