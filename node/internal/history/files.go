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

// Name returns the name of a segment's file.
func Name(seg cluster.Segment) string {
	return fmt.Sprintf("%010d-%x%s", seg.Number, seg.Digest[:8], extension)
}

// numberOf returns the number of the segment that a file is named for, also while it is written.
func numberOf(name string) (uint64, bool) {
	digits, rest, _ := strings.Cut(strings.TrimSuffix(name, ".tmp"), "-")
	number, err := strconv.ParseUint(digits, 10, 64)
	return number, err == nil && len(rest) == 16+len(extension) && strings.HasSuffix(rest, extension)
}

// Path returns the file of a segment in a data folder.
func Path(dataDir string, seg cluster.Segment) string {
	return filepath.Join(dataDir, storage.HistoryFolder, Name(seg))
}

// ReadFile returns a segment of a data folder, packed and unpacked. The error names the file. It is
// fs.ErrNotExist for a missing file, and segment.ErrDamaged for one with other bytes.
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

// HasFiles reports whether a data folder has a file for the segment of, and one for other facts under its number.
func HasFiles(dataDir string, seg cluster.Segment) (same, other bool) {
	names, _ := listFiles(dataDir) // a folder that cannot be read shows neither
	for name := range names {
		number, isSegment := numberOf(name)
		other = other || isSegment && number == seg.Number && !strings.HasPrefix(name, Name(seg))
	}
	return names[Name(seg)], other
}

// WriteFile stores a packed segment in a data folder, durably. The caller has verified it.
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

// listFiles returns the names in the history folder. It reads no file.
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
