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

// checkWhole verifies a backup completely, by building the state in memory as a starting node does. It fails with
// memory.ErrShort if the state does not fit.
func checkWhole(ctx context.Context, file *os.File) (backup.Contents, error) {
	return inspect(ctx, file, backup.Inspect)
}

// checkBesideNode verifies a backup while the local node is running, and has its own state in memory. It calls
// checkWhole if a second state clearly fits. Otherwise it checks the backup as a stream, which covers everything but
// the state's invariants. The restored node checks those when it starts, so the caller must be able to return to the
// previous data if that start fails.
func checkBesideNode(ctx context.Context, file *os.File) (backup.Contents, error) {
	info, err := file.Stat()
	if err != nil {
		return backup.Contents{}, err
	}
	if memory.Fits(memoryPerByte * uint64(info.Size())) {
		return checkWhole(ctx, file)
	}

	contents, err := inspect(ctx, file, backup.InspectAny)
	if err == nil && contents.Newer {
		// The backup is from a newer version. InspectAny accepts that, but it cannot be restored. checkWhole returns
		// the right error, and does so before it uses much memory.
		return checkWhole(ctx, file)
	}
	return contents, err
}

// checkRecovered verifies a backup that demsd recover has just written. The parameter whole is checkWhole, except in
// tests. If memory runs short, checkRecovered checks the backup as a stream instead of failing, because the backup is
// complete, and may be the last copy of the data. That skips only the invariants, which recover has already checked on
// the state that it wrote.
func checkRecovered(ctx context.Context, file *os.File, whole backupCheck) (backup.Contents, error) {
	contents, err := whole(ctx, file)
	if errors.Is(err, memory.ErrShort) {
		return backup.InspectAny(readFromStart(ctx, file))
	}
	return contents, err
}

// inspect passes the content of file to the given check, and abandons the check if memory runs short.
func inspect(ctx context.Context, file *os.File, how func(io.Reader) (backup.Contents, error)) (backup.Contents, error) {
	return memory.Guard(ctx, func(ctx context.Context) (backup.Contents, error) {
		// When Guard abandons the check, it cancels ctx, so the next read fails and the check stops allocating. That
		// matters because demsd go-alone then starts the node again, which needs the memory, while this process is
		// still running. A check that has already read the whole file continues with the invariants, but by then its
		// state no longer grows.
		return how(readFromStart(ctx, file))
	})
}

func readFromStart(ctx context.Context, file *os.File) io.Reader {
	return bufio.NewReaderSize(interruptible(ctx, io.NewSectionReader(file, 0, math.MaxInt64)), 1<<20)
}
