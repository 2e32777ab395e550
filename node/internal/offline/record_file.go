package offline

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"iter"
	"math"
	"os"
	"path/filepath"

	"dems"
	"dems/backup"
	"dems/cluster"
	"dems/fsm"
	"dems/internal/feature"
	"dems/node/storage"
)

// recordBuffer is how many bytes of a city log are read at once. Every record is shorter.
const recordBuffer = 64 << 10

// recordFile reads the file of a city log without changing it.
//
// The records up to a snapshot are in the file alone. Later ones follow from the Raft log too, and a
// crash may have cut them off or torn them. Only those that the file lacks are held in memory.
type recordFile struct {
	city     dems.City
	path     string
	file     *os.File // nil if it is missing
	filter   recordFilter
	reader   *bufio.Reader
	verified uint64   // how many records at the start of the file are known to be right
	rebuilt  [][]byte // the records after those
	lost     error    // why the records up to the snapshot cannot be read; nil if they can
}

// recordFilter returns the ordered records of a file.
type recordFilter func(file io.Reader) io.Reader

// openRecordFile opens the level-1 records of a city in a data folder, and checks that they begin with
// those that a state counts. A file that is missing or damaged is no error, but lost.
func openRecordFile(ctx context.Context, dir string, state fsm.CityLog) (*recordFile, error) {
	return openFilteredFile(ctx, level1Path(dir, state.City), state, func(file io.Reader) io.Reader { return file })
}

// CheckRecords returns an error unless a data folder has the level-1 records of a city that a state counts. It only
// reads, so the node may run meanwhile.
func CheckRecords(ctx context.Context, dir string, state fsm.CityLog) error {
	file, err := openRecordFile(ctx, dir, state)
	if err != nil {
		return err
	}

	file.close()
	return file.lost
}

// level1Path returns the file with the level-1 records of a city. They move at the raise, and a crash may
// have come first. A file of that name that is rendered from the history has no index beside it.
func level1Path(dir string, city dems.City) string {
	moved := filepath.Join(dir, storage.Level1Folder, city.String()+".log")
	if _, err := os.Stat(moved); err == nil {
		return moved
	}

	// Without an intact node.json, only a folder with a topology is read at all, and that has a history.
	level, err := storage.StoredLevel(dir)
	hasHistory := err != nil || level == 0 || feature.Has(level, feature.History)
	_, err = os.Stat(filepath.Join(dir, storage.CityLogFolder, city.String()+".index"))
	if hasHistory && err != nil {
		return moved
	}
	return cityLogPath(dir, city)
}

func cityLogPath(dir string, city dems.City) string {
	return filepath.Join(dir, storage.CityLogFolder, city.String()+".log")
}

// openFilteredFile is openRecordFile for a file that has other lines between the records.
func openFilteredFile(ctx context.Context, path string, state fsm.CityLog, filter recordFilter) (*recordFile, error) {
	f := &recordFile{city: state.City, path: path, filter: filter}
	file, err := os.Open(f.path)
	switch {
	case errors.Is(err, fs.ErrNotExist) && state.Records == 0:
		return f, nil
	case errors.Is(err, fs.ErrNotExist):
		f.lost = fmt.Errorf("city log %s is missing, and its first %d records are in no other file", path, state.Records)
		return f, nil
	case err != nil: // the file may be intact
		return nil, fmt.Errorf("city log: %w", err)
	}

	f.file = file
	f.reader = bufio.NewReaderSize(filter(&interruptible{ctx, file}), recordBuffer)
	if err := f.check(state); err != nil {
		f.lost = fmt.Errorf("city log %s: %w", f.path, err)
	}
	if err := ctx.Err(); err != nil {
		f.close()
		return nil, err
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
	for ; f.verified < state.Records; f.verified++ {
		line, err := f.readLine()
		switch {
		case errors.Is(err, io.EOF):
			return fmt.Errorf("records are missing: it has %d, and the first %d are needed", f.verified, state.Records)
		case errors.Is(err, bufio.ErrBufferFull):
			return fmt.Errorf("it is damaged: line %d is not a record", f.verified+1)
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
	if f.lost != nil {
		return
	}

	if len(f.rebuilt) == 0 {
		line, err := f.readLine()
		if err == nil && bytes.Equal(line, record) {
			f.verified++
			return
		}
	}
	f.rebuilt = append(f.rebuilt, record)
}

// difference says, after the last add, how the file differs from the records; "" if it does not.
func (f *recordFile) difference() string {
	switch {
	case f.lost != nil:
		return fmt.Sprintf("%v; the backup omits the records of %s", f.lost, f.city)
	case len(f.rebuilt) > 0 && f.file == nil:
		return fmt.Sprintf("city log %s is missing; all its records were rebuilt from the Raft log", f.path)
	case len(f.rebuilt) > 0:
		return fmt.Sprintf("city log %s ends or differs at line %d; the rest was rebuilt from the Raft log",
			f.path, f.verified+1)
	}

	if _, err := f.readLine(); err != nil {
		return ""
	}
	return fmt.Sprintf("city log %s is ahead of the Raft log: the operations from line %d on are not in the backup",
		f.path, f.verified+1)
}

// records yields all records, after the last add. The backup verifies their chain digest again.
func (f *recordFile) records(ctx context.Context) iter.Seq2[[]byte, error] {
	return func(yield func([]byte, error) bool) {
		if f.file != nil {
			f.reader.Reset(f.filter(&interruptible{ctx, io.NewSectionReader(f.file, 0, math.MaxInt64)}))
		}
		for range f.verified {
			line, err := f.readLine()
			if err != nil {
				yield(nil, fmt.Errorf("city log %s: %w", f.path, err))
				return
			}
			if !yield(line, nil) {
				return
			}
		}

		for _, line := range f.rebuilt {
			if !yield(line, nil) {
				return
			}
		}
	}
}

// writeTo writes all records into a backup without parts.
func (f *recordFile) writeTo(ctx context.Context, w *backup.Writer) error {
	for line, err := range f.records(ctx) {
		if err == nil {
			err = w.Records(f.city, line)
		}
		if err != nil {
			return err
		}
	}
	return nil
}
