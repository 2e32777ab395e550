package storage

import (
	"errors"
	"fmt"
	"syscall"
)

// ErrInUse means that another process has the data directory open.
var ErrInUse = errors.New("in use by another process")

// ErrReplace means that a restart does not help: the node has lost something, and the cluster has
// to replace it.
var ErrReplace = errors.New("replace this node")

// ErrRecover accompanies ErrReplace if the cluster may have no majority without this node. The data directory must then
// be kept, and the error says how to recover the data.
var ErrRecover = errors.New("recover this node")

// ErrDamagedInMemory means that an entry has changed in this process's memory. The node must stop. Nothing damaged is
// on the disk, so a restart helps.
var ErrDamagedInMemory = errors.New("damaged in this node's memory; the data directory is intact, so start the node " +
	"again, and test the server's memory if this recurs")

// WriteError returns an error that says what could not be written, where, why, and what to do.
func WriteError(what, dir string, err error) error {
	advice := "check the disk and start the node again"
	for _, full := range []syscall.Errno{syscall.ENOSPC, syscall.EDQUOT} {
		if errors.Is(err, full) {
			err, advice = full, "free some space and start the node again"
		}
	}
	return fmt.Errorf("write %s: %w (%s): %s", what, err, dir, advice)
}

// damageError says which file is damaged, and what to do.
type damageError struct {
	finding error
	advice  string // set by advise; "" means the default, which is to replace the node
}

// damaged returns a damageError. Its finding is formatted as by fmt.Errorf.
func damaged(format string, arguments ...any) error {
	return damageError{finding: fmt.Errorf(format, arguments...)}
}

func (e damageError) Error() string {
	if e.advice == "" {
		return fmt.Sprintf("%v: %v", e.finding, ErrReplace)
	}
	return fmt.Sprintf("%v. %s", e.finding, e.advice)
}

func (e damageError) Unwrap() []error {
	if e.advice == "" {
		return []error{e.finding, ErrReplace}
	}
	return []error{e.finding, ErrReplace, ErrRecover}
}

// withoutAdvice returns only the finding of a damageError, and any other error as it is.
func withoutAdvice(err error) error {
	if damage, ok := errors.AsType[damageError](err); ok {
		return damage.finding
	}
	return err
}

// corrupt returns a damageError saying that the Raft log at path is corrupt because of cause.
func corrupt(path string, cause any) error {
	return damaged("raft log %s is corrupt: %v", path, cause)
}

// corruptAt is like corrupt, for the entry at index.
func corruptAt(path string, index uint64, cause any) error {
	return damageError{finding: entryError{fmt.Errorf("raft log %s is corrupt at index %d: %v", path, index, cause), index}}
}

// entryError is the finding of corruptAt. It lets a recovery find out which entry is damaged.
type entryError struct {
	error
	index uint64
}
