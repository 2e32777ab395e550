//go:build linux

package release

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"testing"

	"dems/test/internal/harness"
	"dems/test/internal/release"
)

// cachedDir returns a directory in the user's cache with what fill has computed from the source of r, which never changes.
// inputs are the files with the test code that fill uses. It runs again if one of them or the version of Go has changed.
// Nothing that depends on the current product may be cached.
func cachedDir(t *testing.T, r release.Release, inputs []string, fill func(dir string)) string {
	key := sha256.New()
	fmt.Fprintln(key, runtime.Version(), runtime.GOARCH)
	for _, input := range inputs {
		content, err := os.ReadFile(input)
		harness.MustSucceed(t, err)
		key.Write(content)
	}

	cache, err := os.UserCacheDir()
	harness.MustSucceed(t, err)
	dir := filepath.Join(cache, "dems", "releases", fmt.Sprintf("%s-%.8x", r.Commit, key.Sum(nil)))
	if _, err := os.Stat(dir); err == nil {
		return dir
	}

	harness.MustSucceed(t, os.MkdirAll(filepath.Dir(dir), 0o755))
	unfinished, err := os.MkdirTemp(filepath.Dir(dir), "unfinished-")
	harness.MustSucceed(t, err)
	defer os.RemoveAll(unfinished)
	fill(unfinished)
	if err := os.Rename(unfinished, dir); !errors.Is(err, fs.ErrExist) { // another run may have been faster
		harness.MustSucceed(t, err)
	}
	return dir
}
