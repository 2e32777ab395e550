package node

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"

	"dems"
	"dems/backup"
	"dems/node/storage"
)

// readBuffer is how many bytes of a backup are read from the disk at once.
const readBuffer = 1 << 20

// Restore fills the data folder of a node of a new cluster from a backup, and returns the backup's
// head. The folder must be empty or not exist. After an error, a node can start with all of it or
// with nothing. If there are cities, they must be those of the backup. The cluster keeps the
// level of the backup.
//
// Restore reads the backup twice: it checks everything, as a starting node does, before it writes
// anything. It takes as much memory as the state.
func Restore(ctx context.Context, from io.ReadSeeker, cities dems.Cities, dir string) (backup.Head, error) {
	source, err := begin(ctx, from)
	if err != nil {
		return backup.Head{}, err
	}
	head, _, err := backup.Verify(source)
	if err == nil && len(cities) > 0 && cities.String() != head.Cities.String() {
		err = fmt.Errorf("the backup is of a cluster with the cities %s, not %s: "+
			"the cities of a cluster do not change in a restore", head.Cities, cities)
	}
	if err != nil {
		return backup.Head{}, err
	}
	restoration, err := storage.BeginRestore(ctx, dir, head.ID, head.Cities)
	if err != nil {
		return backup.Head{}, err
	}
	if err := fill(ctx, restoration, from, &head); err != nil {
		return backup.Head{}, errors.Join(err, restoration.Abort())
	}
	return head, restoration.Finish()
}

// begin returns a backup from its beginning on.
func begin(ctx context.Context, from io.ReadSeeker) (io.Reader, error) {
	if _, err := from.Seek(0, io.SeekStart); err != nil {
		return nil, fmt.Errorf("read backup: %w", err)
	}
	return bufio.NewReaderSize(&interruptible{ctx, from}, readBuffer), nil
}

func fill(ctx context.Context, restoration *storage.Restoration, from io.ReadSeeker, head *backup.Head) error {
	source, err := begin(ctx, from)
	if err != nil {
		return err
	}
	r, err := backup.NewReader(source)
	if err != nil {
		return err
	}
	again := r.Head()
	if err := again.Describes(head.ID, head.Logs); err != nil {
		return fmt.Errorf("the backup was changed while it was restored: %w", err)
	}
	err = restoration.State(func(w io.Writer) error {
		_, err := io.Copy(w, r.State())
		return err
	})
	if err != nil {
		return err
	}
	for {
		city, lines, err := r.Records()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err == nil {
			err = restoration.Records(city, lines)
		}
		if err != nil {
			return err
		}
	}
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
