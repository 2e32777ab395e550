//go:build linux && machine

package target

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
)

// TestDevFindsProcessesInAnyFolder also runs what macOS runs, where ps shows the command lines and
// /tmp is a link.
func TestDevFindsProcessesInAnyFolder(t *testing.T) {
	folder := filepath.Join(t.TempDir(), "My  Drills [1] --old")
	link := filepath.Join(t.TempDir(), "link")
	check(t, os.Mkdir(folder, 0o700))
	check(t, os.Symlink(folder, link))

	p := startProcessesIn(t, folder, 2)
	stale := strconv.Itoa(p.pid("fe1"))
	check(t, os.WriteFile(filepath.Join(folder, "n2", "pid"), []byte(stale), 0o600))

	for _, system := range []string{"linux", "darwin"} {
		for _, path := range []string{folder, link} {
			d, err := OpenDev(path)
			check(t, err)
			d.system = system

			before := p.pid("n1")
			check(t, d.Serves([]string{"http://127.0.0.1:7000"}))
			check(t, d.Do(timeoutContext(t), Restart, "n1"))
			if p.pid("n1") == before {
				t.Errorf("%s, %s: the same process runs", system, path)
			}

			err = d.Do(timeoutContext(t), Resume, "n2")
			if err == nil || !strings.Contains(err.Error(), "is a different program") {
				t.Errorf("%s, %s: a stale pid file: %v", system, path, err)
			}
		}
	}
}
