package render

import (
	"bytes"
	"errors"
	"os"
	"strconv"

	"dems"
	"dems/node/internal/rendered"
)

// The end of a file is read in a window that grows until it has all lines of the last entry.
const (
	windowMin = 64 << 10
	windowMax = 16 << 20 // more than the lines of any entry
)

// resume determines where the log continues, from the last lines of its file. If the file has no record, the position
// from the cursor stays. It also removes an incomplete last line, which a crash or a full disk can leave.
//
// newest is the highest index that a record from this node can have. A file that ends with a higher one comes from
// elsewhere, such as another cluster, and is treated as if it had no record.
func (l *log) resume(newest uint64) error {
	file, err := create(l.path, os.O_RDWR)
	if err != nil {
		return err
	}

	found, err := readEnding(file)
	if err == nil && found.size < found.fileSize {
		err = file.Truncate(found.size)
	}
	if err := errors.Join(err, file.Close()); err != nil {
		return err
	}

	hasRecord := found.lines > 0 && found.index <= newest
	switch {
	case !hasRecord:
	case found.isOnlyEntry && l.First.From.Index == found.index: // the file begins in the middle of that entry
		l.Next = mark{From: l.First.From, Skip: l.First.Skip + found.lines}
	default:
		l.Next = mark{From: dems.Position{Index: found.index}, Skip: found.lines}
	}
	if hasRecord && l.Stage == rendered.Unknown {
		l.Stage = rendered.Following
	}

	l.size = found.size
	l.buffer = nil
	l.buffered = l.Next
	return nil
}

// ending describes the last records of a file.
type ending struct {
	index       uint64 // the index of the last record's entry
	lines       int    // how many records of that entry the file has; 0 if it has no record at all
	isOnlyEntry bool   // no record of another entry precedes them
	size        int64  // the offset just after the last complete line
	fileSize    int64  // including an incomplete last line
}

func readEnding(file *os.File) (ending, error) {
	info, err := file.Stat()
	if err != nil {
		return ending{}, err
	}

	for window := int64(windowMin); ; window *= 2 {
		offset := max(0, info.Size()-window)
		data := make([]byte, info.Size()-offset)
		if _, err := file.ReadAt(data, offset); err != nil {
			return ending{}, err
		}

		found := parseEnding(data)
		found.size, found.fileSize = offset+found.size, info.Size()
		if !found.isOnlyEntry || offset == 0 || window >= windowMax {
			return found, nil
		}
	}
}

// parseEnding describes data, the last bytes of a file. It ignores lines that are not records.
func parseEnding(data []byte) ending {
	data = data[:bytes.LastIndexByte(data, '\n')+1]
	found := ending{isOnlyEntry: true, size: int64(len(data))}

	for len(data) > 0 {
		start := bytes.LastIndexByte(data[:len(data)-1], '\n') + 1
		index, isRecord := indexOf(data[start:])
		data = data[:start]

		switch {
		case !isRecord:
		case found.lines == 0 || index == found.index:
			found.index = index
			found.lines++
		default:
			found.isOnlyEntry = false
			return found
		}
	}
	return found
}

// indexOf returns the "seq" field of the record in line, which is the index of its entry.
func indexOf(line []byte) (index uint64, isRecord bool) {
	_, rest, _ := bytes.Cut(line, []byte(`","seq":`))
	digits, _, _ := bytes.Cut(rest, []byte{','})

	index, err := strconv.ParseUint(string(digits), 10, 64)
	return index, err == nil && bytes.HasPrefix(line, []byte(`{"time":"`)) && bytes.HasSuffix(line, []byte("}\n"))
}
