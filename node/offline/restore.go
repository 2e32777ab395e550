package offline

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"

	"dems"
	"dems/backup"
	"dems/fsm"
	"dems/internal/feature"
	"dems/internal/stored/segment"
	"dems/node/internal/history"
	"dems/node/storage"
)

// readBuffer is how many bytes of a backup are read from the disk at once.
const readBuffer = 1 << 20

// Restore fills dir, the data directory for a node of a new cluster, with exactly the state and the history of a backup,
// and describes what it has restored. It is backup.Inspect, Unpack and Finish, without Amend. It needs enough memory for
// the whole state.
func Restore(ctx context.Context, from io.ReadSeeker, cities dems.Cities, dir string) (backup.Contents, error) {
	source, err := rewind(ctx, from)
	if err != nil {
		return backup.Contents{}, err
	}

	contents, err := backup.Inspect(source)
	if err != nil {
		return backup.Contents{}, err
	}
	unpacked, err := Unpack(ctx, from, contents, cities, dir)
	if err != nil {
		return backup.Contents{}, err
	}
	return unpacked.Contents, unpacked.Finish()
}

// Unpacked is a data directory that holds a backup, but in which no node can start yet. The caller must call Finish or
// Abort. Restoring is atomic: even after an error, a node never starts with only part of the backup.
type Unpacked struct {
	Contents backup.Contents

	restoration *storage.Restoration
	dir         string
	from        io.ReadSeeker
}

// Finish makes the directory available for a node to start with.
func (u *Unpacked) Finish() error { return u.restoration.Finish() }

// Abort deletes what was written.
func (u *Unpacked) Abort() error { return u.restoration.Abort() }

// Unpack copies the backup in from into dir, which must be empty or not exist. If cities is not empty, it must match the
// cities of the backup. It needs little memory.
//
// contents must be the result of backup.Inspect or backup.InspectAny for the same backup, and contents.Newer must be
// false. InspectAny doesn't check the state's invariants, so with its result a node may later refuse to start in dir.
func Unpack(ctx context.Context, from io.ReadSeeker, contents backup.Contents, cities dems.Cities, dir string) (*Unpacked, error) {
	head := &contents.Head
	if len(cities) > 0 && cities.String() != head.Cities.String() {
		return nil, fmt.Errorf("the backup is of a cluster with the cities %s, not %s: a restore cannot "+
			"change the cities", head.Cities, cities)
	}

	restoration, err := storage.BeginRestore(ctx, dir, head.ID, head.Cities)
	if err != nil {
		return nil, err
	}
	if err := fill(ctx, restoration, dir, from, &contents); err != nil {
		return nil, errors.Join(err, restoration.Abort())
	}
	return &Unpacked{Contents: contents, restoration: restoration, dir: dir, from: from}, nil
}

// Amendment says how Amend changes a backup's state.
type Amendment struct {
	Later    fsm.CarryOver // normally that of the backup's header
	Replaced Replaced      // shows additional revocations and erasures
	Seed     [16]byte      // see fsm.Machine.Amend; it must be the same for all initial nodes of a cluster
}

// Amended is the result of Amend.
type Amended struct {
	Carried   fsm.CarryOver // what was applied
	IsChanged bool          // the directory no longer has exactly the backup's state
}

// Amend applies later revocations and erasures to the unpacked state, and skips ticket numbers if the new cluster
// wouldn't. The erased contacts are then in no file of the directory. If there may be anything to do, it needs enough
// memory for the whole state.
func (u *Unpacked) Amend(ctx context.Context, amendment Amendment) (Amended, error) {
	if amendment.Later.IsEmpty() && amendment.Replaced.isEmpty() && fsm.SkipsNumbersItself(u.Contents.Level) {
		return Amended{}, nil
	}

	machine, err := u.loadState(ctx)
	if err != nil {
		return Amended{}, err
	}
	carried := machine.Outstanding(amendment.Later.With(amendment.Replaced.missedBy(machine)))
	applied, err := machine.Amend(carried, amendment.Seed)
	if err != nil || machine.BackupID() == u.Contents.Head.ID {
		return Amended{}, err
	}
	if err := cmp.Or(machine.CheckInvariants(), ctx.Err()); err != nil {
		return Amended{}, err
	}

	for _, sealed := range applied.Sealed {
		if err := history.WriteFile(u.dir, sealed.Segment, segment.Pack(sealed.Facts)); err != nil {
			return Amended{}, err
		}
	}
	err = u.restoration.ReplaceState(machine.BackupID(), func(w io.Writer) error {
		_, err := machine.Snapshot().WriteTo(w)
		return err
	})
	return Amended{Carried: carried, IsChanged: true}, err
}

func (u *Unpacked) loadState(ctx context.Context) (*fsm.Machine, error) {
	source, err := rewind(ctx, u.from)
	if err != nil {
		return nil, err
	}
	r, err := backup.NewReader(source)
	if err != nil {
		return nil, err
	}
	machine, err := readState(r)
	if err != nil {
		return nil, err
	}
	return machine, u.Contents.Head.Describes(machine.BackupID(), machine.Logs())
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
