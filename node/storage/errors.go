package storage

import (
	"errors"
	"fmt"
	"syscall"
)

// ErrInUse means that another process has the data folder open.
var ErrInUse = errors.New("in use by another process")

// ErrReplace means that a restart does not help: the node has lost something, and the cluster has
// to replace it.
var ErrReplace = errors.New("replace this node")

// WriteError returns an error that says what could not be written, where, why, and what to do.
func WriteError(what, dir string, err error) error {
	advice := "check the disk and start the node again"
	for _, full := range []syscall.Errno{syscall.ENOSPC, syscall.EDQUOT} {
		if errors.Is(err, full) {
			err, advice = full, "free space and start the node again"
		}
	}
	return fmt.Errorf("write %s: %w (%s): %s", what, err, dir, advice)
}

// damageError says which file is damaged, and advises to replace the node.
type damageError struct{ finding string }

func (e damageError) Error() string { return e.finding + ": " + ErrReplace.Error() }

func (e damageError) Unwrap() error { return ErrReplace }

// withoutAdvice returns only the finding of a damageError, and any other error as it is.
func withoutAdvice(err error) error {
	if damage, ok := errors.AsType[damageError](err); ok {
		return errors.New(damage.finding)
	}
	return err
}

// corrupt returns an error that says which file is damaged and how.
func corrupt(path string, cause any) error {
	return damageError{fmt.Sprintf("raft log %s is corrupt: %v", path, cause)}
}

// corruptAt is corrupt for one entry.
func corruptAt(path string, index uint64, cause any) error {
	return damageError{fmt.Sprintf("raft log %s is corrupt at index %d: %v", path, index, cause)}
}
