package main

import (
	"context"
	"io"
	"os"
	"path/filepath"
	"testing"

	"dems/backup"
)

func TestAbandonedCheckStopsReading(t *testing.T) {
	file, err := os.Create(filepath.Join(t.TempDir(), "sparse"))
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	if err := file.Truncate(1 << 30); err != nil {
		t.Fatal(err)
	}

	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	stopped := make(chan error, 1)
	_, err = inspect(ctx, file, func(from io.Reader) (backup.Contents, error) {
		interrupt()
		_, err := io.Copy(io.Discard, from)
		stopped <- err
		return backup.Contents{}, err
	})

	if readErr := <-stopped; err == nil || readErr == nil {
		t.Errorf("the check returned %v, and its reader %v", err, readErr)
	}
}
