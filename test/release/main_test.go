//go:build linux

package release

import (
	"os"
	"path/filepath"
	"testing"

	"dems/test/internal/harness"
	"dems/test/internal/release"
)

// The exit statuses of demsctl. demsd also exits with exitFailed.
const (
	exitOK     = iota
	exitFailed // for example, a request was rejected
	exitUsage
	exitUnavailable
)

func TestMain(m *testing.M) { harness.Main(m) }

// buildAgainst compiles a program of testdata against the source of a release.
func buildAgainst(t *testing.T, r release.Release, name string) string {
	source, program := harness.SharedSource(t, r), filepath.Join(t.TempDir(), name)
	added := filepath.Join(source, "test", "added", name) // the same in every run, so that the build is cached
	harness.MustSucceed(t, os.CopyFS(added, os.DirFS(filepath.Join("testdata", name))))
	defer os.RemoveAll(added)
	harness.BuildReleased(t, r, added, program, ".")
	return program
}
