package rollback

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"
)

func TestNoteWithATurnedBitStillProtects(t *testing.T) {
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
		damaged[at] ^= 2
		if err := os.WriteFile(path, damaged, 0o600); err != nil {
			t.Fatal(err)
		}

		note, found := ReadNote(dir)
		if isFalse := note != written && note != (Note{}); isFalse || !found || !note.IsOf(1) {
			t.Fatalf("%s gives %+v", damaged, note)
		}
	}
}
