package node

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math"
	"os"
	"path/filepath"

	"dems"
	"dems/backup"
	"dems/cluster"
	"dems/fsm"
	"dems/node/storage"
)

// recordBuffer is how many bytes of a city log are read at once. Every record is shorter.
const recordBuffer = 64 << 10

// recordFile reads the file of a city log without changing it.
//
// The records up to a snapshot are in the file alone. Later ones follow from the Raft log too, and a
// crash may have cut them off or torn them. Only those that the file lacks are held in memory.
type recordFile struct {
	city    dems.City
	path    string
	file    *os.File // nil if it is missing
	filter  recordFilter
	reader  *bufio.Reader
	right   uint64   // how many records at the start of the file are known to be right
	rebuilt [][]byte // the records after those
}

// recordFilter returns the ordered records of a file.
type recordFilter func(file io.Reader) io.Reader

// openRecordFile opens a city log of a data folder and checks that it begins with the records that a
// state counts.
func openRecordFile(ctx context.Context, dir string, state fsm.CityLog) (*recordFile, error) {
	return openFilteredFile(ctx, dir, state, func(file io.Reader) io.Reader { return file })
}

// openFilteredFile is openRecordFile for a file that has other lines between the records.
func openFilteredFile(ctx context.Context, dir string, state fsm.CityLog, filter recordFilter) (*recordFile, error) {
	path := filepath.Join(dir, storage.CityLogFolder, state.City.String()+".log")
	f := &recordFile{city: state.City, path: path, filter: filter}
	file, err := os.Open(f.path)
	switch {
	case errors.Is(err, fs.ErrNotExist) && state.Records == 0:
		return f, nil
	case errors.Is(err, fs.ErrNotExist):
		return nil, fmt.Errorf("city log %s is missing, and its first %d records are needed", f.path, state.Records)
	case err != nil:
		return nil, fmt.Errorf("city log: %w", err)
	}

	f.file = file
	f.reader = bufio.NewReaderSize(filter(&interruptible{ctx, file}), recordBuffer)
	if err := f.check(state); err != nil {
		f.close()
		return nil, fmt.Errorf("city log %s: %w", f.path, err)
	}
	return f, nil
}

func (f *recordFile) close() {
	if f.file != nil {
		_ = f.file.Close() // only read
	}
}

func (f *recordFile) readLine() ([]byte, error) {
	if f.file == nil {
		return nil, io.EOF
	}
	return f.reader.ReadSlice('\n')
}

func (f *recordFile) check(state fsm.CityLog) error {
	var chain cluster.Digest
	for ; f.right < state.Records; f.right++ {
		line, err := f.readLine()
		switch {
		case errors.Is(err, io.EOF):
			return fmt.Errorf("records are missing: it has %d, and the first %d are needed", f.right, state.Records)
		case errors.Is(err, bufio.ErrBufferFull):
			return fmt.Errorf("it is damaged: line %d is no record", f.right+1)
		case err != nil:
			return err
		}
		chain = fsm.ChainRecord(chain, line)
	}

	if chain != state.Chain {
		return fmt.Errorf("it is damaged: its first %d records are not those that the cluster recorded", state.Records)
	}
	return nil
}

// add takes the next record, as the Raft log gives it.
func (f *recordFile) add(record []byte) {
	if len(f.rebuilt) == 0 {
		line, err := f.readLine()
		if err == nil && bytes.Equal(line, record) {
			f.right++
			return
		}
	}
	f.rebuilt = append(f.rebuilt, record)
}

// difference says, after the last add, how the file differs from the records; "" if it does not.
func (f *recordFile) difference() string {
	switch {
	case len(f.rebuilt) > 0 && f.file == nil:
		return fmt.Sprintf("city log %s is missing; all its records were rebuilt from the Raft log", f.path)
	case len(f.rebuilt) > 0:
		return fmt.Sprintf("city log %s ends or differs at line %d; the rest was rebuilt from the Raft log",
			f.path, f.right+1)
	}

	if _, err := f.readLine(); err != nil {
		return ""
	}
	return fmt.Sprintf("city log %s is ahead of the Raft log: the operations from line %d on are not in the backup",
		f.path, f.right+1)
}

// writeTo writes all records into a backup, which verifies their chain digest again.
func (f *recordFile) writeTo(ctx context.Context, w *backup.Writer) error {
	if f.file != nil {
		f.reader.Reset(f.filter(&interruptible{ctx, io.NewSectionReader(f.file, 0, math.MaxInt64)}))
	}
	for range f.right {
		line, err := f.readLine()
		if err != nil {
			return fmt.Errorf("city log %s: %w", f.path, err)
		}
		if err := w.Records(f.city, line); err != nil {
			return err
		}
	}

	for _, line := range f.rebuilt {
		if err := w.Records(f.city, line); err != nil {
			return err
		}
	}
	return nil
}
