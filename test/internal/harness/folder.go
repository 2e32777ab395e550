//go:build linux

package harness

import (
	"errors"
	"io/fs"
	"path/filepath"
	"testing"
)

// BytesIn returns the size of all files below a folder that may be in use.
func BytesIn(t *testing.T, folder string) (bytes int64) {
	t.Helper()
	MustSucceed(t, filepath.WalkDir(folder, func(_ string, entry fs.DirEntry, err error) error {
		var info fs.FileInfo
		if err == nil {
			info, err = entry.Info()
		}
		if err == nil && info.Mode().IsRegular() {
			bytes += info.Size()
		}
		if errors.Is(err, fs.ErrNotExist) { // gone since it was listed
			return nil
		}
		return err
	}))
	return bytes
}
