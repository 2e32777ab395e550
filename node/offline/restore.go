package offline

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"

	"dems"
	"dems/backup"
	"dems/internal/feature"
	"dems/node/internal/history"
	"dems/node/storage"
)

// readBuffer is how many bytes of a backup are read from the disk at once.
const readBuffer = 1 << 20

// Restore fills dir, the data directory for a node of a new cluster, from a backup, and describes what it has restored.
// dir must be empty or not exist. Restoring is atomic: even after an error, a node never starts with only part of the
// backup. If cities is not empty, it must match the cities of the backup.
//
// Restore reads the backup twice, because it checks everything, as a starting node does, before it writes anything. It
// needs enough memory for the whole state.
func Restore(ctx context.Context, from io.ReadSeeker, cities dems.Cities, dir string) (backup.Contents, error) {
	source, err := rewind(ctx, from)
	if err != nil {
		return backup.Contents{}, err
	}

	contents, err := backup.Inspect(source)
	if err != nil {
		return backup.Contents{}, err
	}
	return RestoreInspected(ctx, from, contents, cities, dir)
}

// RestoreInspected is like Restore, but skips the check of the backup, and therefore needs little memory.
// contents must be the result of backup.Inspect or backup.InspectAny for the same backup, and contents.Newer must be
// false. InspectAny doesn't check the state's invariants, so with its result a node may later refuse to start in dir.
func RestoreInspected(ctx context.Context, from io.ReadSeeker, contents backup.Contents, cities dems.Cities,
	dir string) (backup.Contents, error) {
	head := &contents.Head
	if len(cities) > 0 && cities.String() != head.Cities.String() {
		return backup.Contents{}, fmt.Errorf("the backup is of a cluster with the cities %s, not %s: a restore cannot "+
			"change the cities", head.Cities, cities)
	}

	restoration, err := storage.BeginRestore(ctx, dir, head.ID, head.Cities)
	if err != nil {
		return backup.Contents{}, err
	}
	if err := fill(ctx, restoration, dir, from, &contents); err != nil {
		return backup.Contents{}, errors.Join(err, restoration.Abort())
	}
	return contents, restoration.Finish()
}

// rewind returns a buffered reader for the backup in from, starting at its first byte.
func rewind(ctx context.Context, from io.ReadSeeker) (io.Reader, error) {
	if _, err := from.Seek(0, io.SeekStart); err != nil {
		return nil, fmt.Errorf("read backup: %w", err)
	}
	return bufio.NewReaderSize(&interruptible{ctx, from}, readBuffer), nil
}

// fill copies the state and the history from the backup to the data directory. It sets contents.Coverage to how much of
// the history the backup contained.
func fill(ctx context.Context, restoration *storage.Restoration, dir string, from io.ReadSeeker,
	contents *backup.Contents) error {
	source, err := rewind(ctx, from)
	if err != nil {
		return err
	}
	r, err := backup.NewReader(source)
	if err != nil {
		return err
	}
	again := r.Head()
	if err := again.Describes(contents.Head.ID, contents.Head.Logs); err != nil {
		return fmt.Errorf("the backup was changed while it was restored: %w", err)
	}
	err = restoration.State(func(w io.Writer) error {
		_, err := io.Copy(w, r.State())
		return err
	})
	if err != nil {
		return err
	}

	contents.Coverage, err = r.History(&contents.History, func(part *backup.Part) error {
		switch {
		case part.Packed != nil:
			return history.WriteFile(dir, part.Segment, part.Packed)
		case part.Void:
			return restoration.DropRecords(part.City)
		}
		return restoration.Records(part.City, part.Lines)
	})

	// If the backup lacks part of the history, the directory records that, and the first leader of the restored cluster
	// removes that part from the state. Feature level 1 has no way to do so, and the cluster reports the records as
	// lost instead.
	if err != nil || contents.Coverage.IsWhole() || !feature.Has(contents.Level, feature.History) {
		return err
	}
	return restoration.Lack(storage.Lacks{KeepFrom: contents.Coverage.KeepFrom, Logs: contents.Coverage.LostLogs})
}

// interruptible is a reader that fails once its context has ended.
type interruptible struct {
	ctx  context.Context
	from io.Reader
}

func (r *interruptible) Read(data []byte) (int, error) {
	if err := r.ctx.Err(); err != nil {
		return 0, err
	}
	return r.from.Read(data)
}
