package main

import (
	"bufio"
	"context"
	"errors"
	"io"
	"math"
	"os"

	"dems/backup"
	"dems/internal/program/memory"
)

// memoryPerByte is a generous estimate of the memory that a state needs for each byte of its backup.
const memoryPerByte = 8

// backupCheck checks a backup before it is restored.
type backupCheck func(context.Context, *os.File) (backup.Contents, error)

// checkWhole builds the state, as a starting node does. It fails if that does not fit into memory.
func checkWhole(ctx context.Context, file *os.File) (backup.Contents, error) {
	return inspect(ctx, file, backup.Inspect)
}

// checkBesideNode is checkWhole if a second state clearly fits into memory. Otherwise it checks the backup as a stream,
// which covers everything but the invariants. The restored node checks those when it starts, so this is only for a
// caller that returns to the previous data if that fails.
func checkBesideNode(ctx context.Context, file *os.File) (backup.Contents, error) {
	info, err := file.Stat()
	if err != nil {
		return backup.Contents{}, err
	}
	if memory.Fits(memoryPerByte * uint64(info.Size())) {
		return checkWhole(ctx, file)
	}

	contents, err := inspect(ctx, file, backup.InspectAny)
	if err == nil && contents.Newer { // the whole check rejects it, before it builds anything
		return checkWhole(ctx, file)
	}
	return contents, err
}

// checkRecovered checks a backup that demsd recover has just written. If whole runs short of memory, it checks the
// backup as a stream, and does not give up: the backup is finished, and may be the last copy. Only the invariants are
// left out then, and recover has checked those on the state that it wrote.
func checkRecovered(ctx context.Context, file *os.File, whole backupCheck) (backup.Contents, error) {
	contents, err := whole(ctx, file)
	if errors.Is(err, memory.ErrShort) {
		return backup.InspectAny(readFromStart(ctx, file))
	}
	return contents, err
}

func inspect(ctx context.Context, file *os.File, how func(io.Reader) (backup.Contents, error)) (backup.Contents, error) {
	return memory.Guard(ctx, func(ctx context.Context) (backup.Contents, error) {
		// An abandoned check must stop growing, because go-alone restarts the node before it exits. A check that has
		// read everything still verifies the invariants, but its state is complete by then.
		return how(readFromStart(ctx, file))
	})
}

func readFromStart(ctx context.Context, file *os.File) io.Reader {
	return bufio.NewReaderSize(interruptible(ctx, io.NewSectionReader(file, 0, math.MaxInt64)), 1<<20)
}
