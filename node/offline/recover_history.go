package offline

import (
	"context"
	"errors"
	"fmt"
	"io/fs"

	"dems/backup"
	"dems/cluster"
	"dems/internal/stored/segment"
	"dems/node/internal/history"
)

// maxSegmentNotes is how many missing or damaged segments a recovery lists individually.
const maxSegmentNotes = 10

// segmentFiles reads the sealed history segments of a data directory, without modifying it.
//
// Replaying the Raft log seals some segments again, and the node may have stopped before it wrote their files. Only
// segments without a valid file are held in memory, so the length of the log limits the memory that they need.
type segmentFiles struct {
	dir     string            // "" if there are no files
	rebuilt map[uint64][]byte // those segments, compressed, by their number
}

// add is called with the segments that a replayed entry has sealed. It keeps those that have no valid file.
func (f *segmentFiles) add(sealed []cluster.SealedSegment) {
	for _, one := range sealed {
		if f.hasFile(one.Segment) {
			continue
		}

		if f.rebuilt == nil {
			f.rebuilt = make(map[uint64][]byte)
		}
		f.rebuilt[one.Number] = segment.Pack(one.Facts)
	}
}

func (f *segmentFiles) hasFile(of cluster.Segment) bool {
	if f.dir == "" {
		return false
	}
	_, _, err := history.ReadFile(f.dir, of)
	return err == nil
}

// writeTo writes the segments that sealed lists to the backup w. It returns notes on the files that were missing or
// damaged.
func (f *segmentFiles) writeTo(ctx context.Context, w *backup.Writer, sealed []cluster.Segment) ([]string, error) {
	var notes []string
	for _, one := range sealed {
		packed, note, err := f.read(one)
		if err == nil {
			err = errors.Join(ctx.Err(), w.Segment(one.Number, packed))
		}
		if err != nil {
			return nil, err
		}

		if note != "" {
			notes = append(notes, note)
		}
	}

	// The last note is always kept, because the history of a restored cluster begins after the last missing segment.
	if more := len(notes) - maxSegmentNotes; more > 1 {
		summary := fmt.Sprintf("%d more segments are missing or damaged", more)
		notes = append(notes[:maxSegmentNotes-1], summary, notes[len(notes)-1])
	}
	return notes, nil
}

// read returns the compressed facts of a segment, or nil if it is lost. note is "" unless its file is missing or
// damaged.
func (f *segmentFiles) read(of cluster.Segment) (packed []byte, note string, err error) {
	path := history.Path(f.dir, of)
	if packed := f.rebuilt[of.Number]; packed != nil {
		return packed, fmt.Sprintf("segment %s is missing or damaged; it was rebuilt from the Raft log", path), nil
	}

	packed, _, err = history.ReadFile(f.dir, of)
	switch {
	case err == nil:
		return packed, "", nil
	case errors.Is(err, fs.ErrPermission): // the file may be intact, so the backup must not silently omit it
		return nil, "", fmt.Errorf("history: %w", err)
	case errors.Is(err, fs.ErrNotExist):
		return nil, fmt.Sprintf("segment %s is missing; the backup omits it", path), nil
	}
	return nil, fmt.Sprintf("%v; the backup omits it", err), nil
}
