package storage

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"dems/internal/stored/owner"
	"dems/node/election"

	"golang.org/x/sys/unix"
)

func TestUnreadableFileIsNotDamaged(t *testing.T) {
	snapshot := filepath.Join(snapshotFolder, "2-2-1") // Raft names snapshots TERM-INDEX-TIME
	for _, name := range []string{
		logFile, markerFile, topologyFile, snapshot, filepath.Join(snapshot, election.SnapshotStateFile),
		filepath.Join(HistoryFolder, "0000000001-0123456789abcdef.zst"),
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			mustClose(t, mustOpen(t, config(dir)))

			path := filepath.Join(dir, name)
			err := errors.Join(os.MkdirAll(filepath.Join(dir, snapshot), 0o700), os.MkdirAll(filepath.Dir(path), 0o700))
			if !exists(path) {
				err = errors.Join(err, os.WriteFile(path, nil, 0o600))
			}
			if err := errors.Join(err, os.Chmod(path, 0)); err != nil {
				t.Fatal(err)
			}
			defer os.Chmod(path, 0o700)

			withoutPrivileges(t, func() { _, err = Open(t.Context(), config(dir)) })
			if !errors.Is(err, fs.ErrPermission) || errors.Is(err, ErrReplace) ||
				!strings.Contains(err.Error(), path+" belongs to the user "+owner.Self()) {
				t.Errorf("got %v, want the owner and no advice to replace the node", err)
			}
		})
	}
}

// The error ends with a chown command. That doesn't follow symbolic links, so it has to list their targets: here, those
// of the data directory and of its history.
func TestChownAdviceResolvesLinks(t *testing.T) {
	top, err := filepath.EvalSymlinks(t.TempDir())
	link, data, history := filepath.Join(top, "link"), filepath.Join(top, "data"), filepath.Join(top, "disk")
	err = errors.Join(err, os.Mkdir(data, 0o700), os.Mkdir(history, 0o700), os.Symlink(data, link),
		os.Symlink(history, filepath.Join(data, HistoryFolder)), os.WriteFile(filepath.Join(history, "segment"), nil, 0))
	if err != nil {
		t.Fatal(err)
	}

	withoutPrivileges(t, func() { err = checkPermissions(link) })
	if err == nil || !strings.HasSuffix(err.Error(), " "+data+" "+history) {
		t.Errorf("got %v, want a command for %s and %s", err, data, history)
	}
}

// withoutPrivileges calls do on a thread for which the modes of files count, even if the test runs as root.
func withoutPrivileges(t *testing.T, do func()) {
	done := make(chan struct{})
	go func() {
		defer close(done)
		runtime.LockOSThread() // the thread ends with this goroutine

		var none [2]unix.CapUserData // no capabilities; version 3 of the call takes two of these
		if err := unix.Capset(&unix.CapUserHeader{Version: unix.LINUX_CAPABILITY_VERSION_3}, &none[0]); err != nil {
			t.Error(err)
		}
		do()
	}()
	<-done
}
