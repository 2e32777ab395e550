package history

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"dems/cluster"
	"dems/internal/stored/durable"
	"dems/internal/stored/segment"
	"dems/node/storage"
)

const extension = ".zst"

// Name returns the file name of seg.
func Name(seg cluster.Segment) string {
	return fmt.Sprintf("%010d-%x%s", seg.Number, seg.Digest[:8], extension)
}

// numberOf returns the segment number in a file name, and reports whether name is that of a segment. It also accepts
// the temporary name that a file has while it is being written.
func numberOf(name string) (uint64, bool) {
	digits, rest, _ := strings.Cut(strings.TrimSuffix(name, ".tmp"), "-")
	number, err := strconv.ParseUint(digits, 10, 64)
	return number, err == nil && len(rest) == 16+len(extension) && strings.HasSuffix(rest, extension)
}

// Path returns the path of the file of seg in dataDir.
func Path(dataDir string, seg cluster.Segment) string {
	return filepath.Join(dataDir, storage.HistoryFolder, Name(seg))
}

// ReadFile reads and verifies the file of seg in dataDir. It returns the content both compressed (packed) and
// uncompressed (facts). An error includes the path. It wraps fs.ErrNotExist if the file is missing, and
// segment.ErrDamaged if the content does not match seg.
func ReadFile(dataDir string, seg cluster.Segment) (packed, facts []byte, err error) {
	file, err := os.Open(Path(dataDir, seg))
	if err != nil {
		return nil, nil, err
	}
	defer file.Close() // only read

	info, err := file.Stat()
	if err != nil {
		return nil, nil, err
	}

	packed = make([]byte, min(info.Size(), cluster.MaxPackedSealedBytes))
	if _, err := io.ReadFull(file, packed); err != nil {
		return nil, nil, fmt.Errorf("%s: %w", file.Name(), err)
	}

	facts, err = segment.Unpack(packed, seg)
	if err != nil {
		return nil, nil, fmt.Errorf("%s: %w", file.Name(), err)
	}
	return packed, facts, nil
}

// HasFiles reports whether dataDir has a file for seg (same), and whether it has a file with the same number but a
// different digest (other). It looks only at file names.
func HasFiles(dataDir string, seg cluster.Segment) (same, other bool) {
	names, _ := listFiles(dataDir) // if the directory cannot be read, both results are false
	for name := range names {
		number, isSegment := numberOf(name)
		other = other || isSegment && number == seg.Number && !strings.HasPrefix(name, Name(seg))
	}
	return names[Name(seg)], other
}

// WriteFile writes packed as the file of seg in dataDir, and syncs it. The caller must have verified packed.
func WriteFile(dataDir string, seg cluster.Segment, packed []byte) error {
	path := Path(dataDir, seg)
	err := durable.Write(path, 0o600, packed)
	if !errors.Is(err, fs.ErrNotExist) {
		return err
	}

	if err := durable.MakeSubfolder(filepath.Dir(path)); err != nil {
		return err
	}
	return durable.Write(path, 0o600, packed)
}

// listFiles returns the set of file names in the history directory of dataDir.
func listFiles(dataDir string) (map[string]bool, error) {
	entries, err := os.ReadDir(filepath.Join(dataDir, storage.HistoryFolder))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}

	names := make(map[string]bool, len(entries))
	for _, entry := range entries {
		names[entry.Name()] = true
	}
	return names, nil
}
