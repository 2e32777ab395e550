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

// maxSegmentNotes is how many missing or damaged segments a recovery names one by one.
const maxSegmentNotes = 10

// segmentFiles reads the sealed segments of a data folder without changing it.
//
// A segment that the Raft log seals again may never have been written. Only such segments are held in
// memory, so the length of the log bounds them.
type segmentFiles struct {
	dir     string
	rebuilt map[uint64][]byte // packed, by number
}

// add takes the segments that an entry of the Raft log has sealed.
func (f *segmentFiles) add(sealed []cluster.SealedSegment) {
	for _, one := range sealed {
		if _, _, err := history.ReadFile(f.dir, one.Segment); err == nil {
			continue
		}

		if f.rebuilt == nil {
			f.rebuilt = make(map[uint64][]byte)
		}
		f.rebuilt[one.Number] = segment.Pack(one.Facts)
	}
}

// writeTo writes segments into a backup. It returns notes that name the files that it has done without.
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

	if more := len(notes) - maxSegmentNotes; more > 1 { // the last one decides where the history begins
		summary := fmt.Sprintf("%d more segments are missing or damaged", more)
		notes = append(notes[:maxSegmentNotes-1], summary, notes[len(notes)-1])
	}
	return notes, nil
}

// read returns a packed segment, or nil if it is lost.
func (f *segmentFiles) read(of cluster.Segment) (packed []byte, note string, err error) {
	path := history.Path(f.dir, of)
	if packed := f.rebuilt[of.Number]; packed != nil {
		return packed, fmt.Sprintf("segment %s is missing or damaged; it was rebuilt from the Raft log", path), nil
	}

	packed, _, err = history.ReadFile(f.dir, of)
	switch {
	case err == nil:
		return packed, "", nil
	case errors.Is(err, fs.ErrPermission): // the file may be intact
		return nil, "", fmt.Errorf("history: %w", err)
	case errors.Is(err, fs.ErrNotExist):
		return nil, fmt.Sprintf("segment %s is missing; the backup omits it", path), nil
	}
	return nil, fmt.Sprintf("%v; the backup omits it", err), nil
}
