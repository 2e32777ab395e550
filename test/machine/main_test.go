//go:build linux

package machine

import (
	"os"
	"testing"

	"dems/test/internal/harness"
)

// exitFailed is the exit status of demsd when it fails, and of demsctl when a request is rejected.
const exitFailed = 1

func TestMain(m *testing.M) { harness.Main(m) }

// tempDirOnDisk is like t.TempDir, but never uses /dev/shm, where files would count towards a container's memory.
func tempDirOnDisk(t *testing.T) string {
	dir, err := os.MkdirTemp("/var/tmp", "dems-test-")
	harness.MustSucceed(t, err)
	t.Cleanup(func() { harness.MustSucceed(t, os.RemoveAll(dir)) })
	return dir
}
