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

// recordBuffer is the buffer size for reading a city log. Every record fits into it, so a longer line means damage.
const recordBuffer = 64 << 10

// recordFile reads a city log of feature level 1, without modifying it. At that level, the state holds only the number
// of a city's records and a chained digest of them.
//
// The records up to the snapshot's index exist only in the file. Later ones are also recreated by replaying the Raft
// log, and a crash may have left them missing or incomplete in the file. Only the records that the file lacks are held
// in memory.
type recordFile struct {
	city     dems.City
	path     string
	file     *os.File // nil if it is missing
	filter   recordFilter
	reader   *bufio.Reader
	verified uint64   // how many records at the start of the file are known to be correct
	rebuilt  [][]byte // the records that follow those, from the replay
	lost     error    // why the records up to the snapshot cannot be read; nil if they can
}

// recordFilter returns a reader for the lines of file that the state counts. A log in the legacy format also has lines
// for reads that bypassed the Raft log, which the filter drops.
type recordFilter func(file io.Reader) io.Reader

// openRecordFile opens the level-1 log of state.City in the data directory dir, and checks that it begins with the
// records that state describes. If the file is missing or damaged, it returns no error, but sets the lost field.
func openRecordFile(ctx context.Context, dir string, state fsm.CityLog) (*recordFile, error) {
	return openFilteredFile(ctx, level1Path(dir, state.City), state, func(file io.Reader) io.Reader { return file })
}

// CheckRecords returns an error unless the data directory dir has the level-1 records that state describes. It only
// reads, so the node may be running.
func CheckRecords(ctx context.Context, dir string, state fsm.CityLog) error {
	file, err := openRecordFile(ctx, dir, state)
	if err != nil {
		return err
	}

	file.close()
	return file.lost
}

// level1Path returns the path of the file with the level-1 records of city.
//
// When the feature level is raised to 2, the node moves that file out of the city logs' directory, but it may have
// crashed before doing so. After the move, a new log with the same name is generated from the history. The two can be
// told apart, because only a level-1 log has an .index file beside it.
func level1Path(dir string, city dems.City) string {
	moved := filepath.Join(dir, storage.Level1Folder, city.String()+".log")
	if _, err := os.Stat(moved); err == nil {
		return moved
	}

	// If node.json is missing or damaged, the level is unknown. Such a directory is recovered only if it has a
	// topology, which implies level 2 or higher.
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

// openFilteredFile is like openRecordFile, but opens the file at path, and reads it through filter.
func openFilteredFile(ctx context.Context, path string, state fsm.CityLog, filter recordFilter) (*recordFile, error) {
	f := &recordFile{city: state.City, path: path, filter: filter}
	file, err := os.Open(f.path)
	switch {
	case errors.Is(err, fs.ErrNotExist) && state.Records == 0:
		return f, nil
	case errors.Is(err, fs.ErrNotExist):
		f.lost = fmt.Errorf("city log %s is missing, and its first %d records are in no other file", path, state.Records)
		return f, nil
	case err != nil: // the file may be intact, so it does not count as lost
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

// check reads the first state.Records lines, and compares their chained digest with state.Chain.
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

// add is called with each record that the replay produces. It compares record with the next line of the file. From the
// first difference on, it keeps the records in memory instead.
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

// difference returns a note on how the file differs from the replayed records, or "" if it does not. Call it after the
// last add.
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

// records yields the verified records from the file, and then the rebuilt ones. Call it after the last add. It reads
// the file a second time without checking it, because the backup writer verifies the chained digest again.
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

// writeTo writes all records to w, a backup in the older format, in which backup.Head.Parts is false.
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
