package rotation

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
)

// A mark is an empty hidden file next to a backup, whose name ends in one of these suffixes. It records the result of
// checking the backup (see checkCopy), so that it doesn't have to be read again. A backup without a mark was saved by
// an earlier version, or copied there manually.
const soundMark, doubtfulMark = ".sound", ".doubtful"

func (f *file) markPath(mark string) string {
	return filepath.Join(filepath.Dir(f.path), "."+filepath.Base(f.path)+mark)
}

func (f *file) readMark() {
	has := func(mark string) bool {
		_, err := os.Lstat(f.markPath(mark))
		return err == nil
	}
	f.isDoubtful = has(doubtfulMark)
	f.isChecked = f.isDoubtful || has(soundMark)
}

func (f *file) writeMark() error {
	mark := soundMark
	if f.isDoubtful {
		mark = doubtfulMark
	}
	return os.WriteFile(f.markPath(mark), nil, 0o600)
}

func (f *file) removeMarks() error {
	for _, mark := range []string{soundMark, doubtfulMark} {
		if err := os.Remove(f.markPath(mark)); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return nil
}

// checkOnce checks and marks the backup, unless it has a mark. After an I/O error, the backup counts as doubtful but is
// not marked, so the next run checks it again.
func (f *file) checkOnce() {
	if f.isChecked {
		return
	}

	_, err := checkCopy(f.path)
	f.isDoubtful, f.isChecked = err != nil, true
	if !isUnavailable(err) {
		_ = f.writeMark() // pruning must continue even if the disk is too full for the mark
	}
}
