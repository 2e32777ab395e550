package main

import (
	"context"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"dems"
	"dems/client"
	"dems/cmd/internal/cli"
)

func TestRepeatedBackupRetriesSoonAfterAnOutage(t *testing.T) {
	stamp := filepath.Join(t.TempDir(), "succeeded")
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Hour)
		defer cancel()

		var attempts []string
		began := time.Now()
		repeatBackup(ctx, &cli.Program{Stderr: io.Discard}, time.Hour, stamp, func() error {
			stamps, _ := fs.Glob(os.DirFS(filepath.Dir(stamp)), "*")
			attempts = append(attempts, fmt.Sprint(time.Since(began), stamps))
			if len(attempts) == 1 {
				return &client.Error{Code: dems.Unavailable}
			}
			return nil
		})

		if want := []string{"0s []", "1m0s [succeeded.failed]", "1h1m0s [succeeded]"}; !slices.Equal(attempts, want) {
			t.Errorf("got attempts with the times and stamps %q, want %q", attempts, want)
		}
	})
}
