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

func TestFirstBackupWaitsForTheClusterID(t *testing.T) {
	for idAfter, want := range map[time.Duration]time.Duration{0: 0, 3 * time.Second: 3 * time.Second, time.Hour: clusterIDTimeout} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			awaitClusterID(t.Context(), func(context.Context) (*client.ClusterView, error) {
				view := new(client.ClusterView)
				if time.Since(began) >= idAfter {
					view.ID[0] = 1
				}
				return view, nil
			})
			if got := time.Since(began); got != want {
				t.Errorf("with an ID after %v, the backup waited %v, want %v", idAfter, got, want)
			}
		})
	}
}
