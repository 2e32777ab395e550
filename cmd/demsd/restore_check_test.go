package main

import (
	"io"
	"os"
	"path/filepath"
	"testing"

	"dems/backup"
)

// The guard ends the context of its work whenever it returns, so this also covers an interruption and a lack of memory.
func TestCheckCannotReadAfterItsGuardHasReturned(t *testing.T) {
	file, err := os.Create(filepath.Join(t.TempDir(), "sparse"))
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	if err := file.Truncate(1 << 30); err != nil {
		t.Fatal(err)
	}

	var left io.Reader
	_, err = inspect(t.Context(), file, func(from io.Reader) (backup.Contents, error) {
		left = from
		return backup.Contents{}, nil
	})
	if err != nil {
		t.Fatal(err)
	}

	if read, err := io.Copy(io.Discard, left); err == nil {
		t.Errorf("all %d bytes could be read after inspect had returned", read)
	}
}
