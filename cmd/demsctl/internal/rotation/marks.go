package rotation

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
)

// An empty file beside a backup says whether it is sound, so that nobody has to read it again. Its name ends in one of
// these. A backup without a mark was saved by an earlier version, or put there by hand.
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

// checkOnce reads a backup that has no mark, and marks it. One that cannot be read is doubtful only for now.
func (f *file) checkOnce() {
	if f.isChecked {
		return
	}

	_, err := checkCopy(f.path)
	f.isDoubtful, f.isChecked = err != nil, true
	if _, isUnread := errors.AsType[*fs.PathError](err); !isUnread {
		_ = f.writeMark() // a disk that is too full for that must still be thinned out
	}
}
