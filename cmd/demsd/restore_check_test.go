package main

import (
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"testing"

	"dems/backup"
	"dems/internal/program/memory"
)

// memory.Guard cancels the context of its work whenever it returns, so this test also covers an interruption and a lack
// of memory.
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

func TestRecoveredBackupSurvivesALackOfMemory(t *testing.T) {
	path, of := backupFile(t)
	file, err := os.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()

	short := func(context.Context, *os.File) (backup.Contents, error) { return backup.Contents{}, memory.ErrShort }
	if contents, err := checkRecovered(t.Context(), file, short); err != nil || contents.Head.ID != of.ID {
		t.Errorf("got %v, %v, want %v", contents.Head.ID, err, of.ID)
	}

	if err := file.Truncate(100); err != nil {
		t.Fatal(err)
	}
	if _, err := checkRecovered(t.Context(), file, short); !errors.Is(err, backup.ErrDamaged) {
		t.Errorf("a truncated backup: %v", err)
	}
}
