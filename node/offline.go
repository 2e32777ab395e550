package node

import (
	"context"
	"errors"
	"io"
	"time"

	"dems"
	"dems/backup"
	"dems/cluster"
	"dems/node/internal/offline"
)

// Recovered describes a backup that Recover has written.
type Recovered struct {
	Head             backup.Head
	LastOperation    time.Time // the latest time of any ordered operation; zero if there was none
	Events, Bookings int
	Notes            []string      // for the operator: what was rebuilt or left out, each with its file
	Level            cluster.Level // that a restored cluster has
}

// Recover writes a backup of the data folder of a stopped node: its newest snapshot and the entries
// that continue it. No majority has confirmed this state. Later operations may be missing, and the last
// ones may never have been acknowledged.
//
// The backup is without city logs and segments that are missing or damaged, and a note names each file. A capacity
// or a category that a bug has oversold is raised, with a note. Other bugs are an Obstacle, and so is damage that
// has cost entries. Notes name damage that has cost none, and the entries that an older Raft log lacks.
//
// Recover changes nothing in the folder, and leaves a goroutine behind only if an entry hangs.
// It checks the state before it writes
// anything, and takes as much memory as the state. The error wraps storage.ErrInUse if the node runs,
// and storage.ErrNoData if the folder is empty.
func Recover(ctx context.Context, dir string, to io.Writer) (Recovered, error) {
	return RecoverBefore(ctx, dir, 0, to)
}

// Obstacle is the error of Recover when a bug or damage keeps it from using the whole log.
type Obstacle struct {
	Before   uint64   // the index for RecoverBefore; 0 if none helps
	Cause    string   // for the operator
	IsBreach bool     // the entry was executed, and has broken the state; otherwise it fails
	MayRecur bool     // it fails outside a command, so a later entry may do the same work
	LeftOut  []string // describes the writes from that index on
	IsDamage bool     // no bug is the cause: a damaged file has lost the entry

	IsHang       bool // the entry takes too long, which a slow machine can cause, too
	IsUnanswered bool // the folder proves that its node has answered for no entry from Before on
}

func (o *Obstacle) Error() string { return o.Cause }

// RecoverBefore is Recover that leaves out the entries from an index on, unless that is 0. Notes describe them.
func RecoverBefore(ctx context.Context, dir string, before uint64, to io.Writer) (Recovered, error) {
	recovered, err := offline.Recover(ctx, dir, before, to)
	if obstacle, found := errors.AsType[*offline.Obstacle](err); found {
		err = (*Obstacle)(obstacle)
	}
	return Recovered(recovered), err
}

// Restore fills the data folder of a node of a new cluster from a backup, and returns the backup's
// head. The folder must be empty or not exist. After an error, a node can start with all of it or
// with nothing. If there are cities, they must be those of the backup. The cluster keeps the
// level of the backup.
//
// Restore reads the backup twice: it checks everything, as a starting node does, before it writes
// anything. It takes as much memory as the state.
func Restore(ctx context.Context, from io.ReadSeeker, cities dems.Cities, dir string) (backup.Head, error) {
	contents, err := RestoreContents(ctx, from, cities, dir)
	return contents.Head, err
}

// RestoreContents is Restore with a description of the history that the cluster will have.
func RestoreContents(ctx context.Context, from io.ReadSeeker, cities dems.Cities, dir string) (backup.Contents, error) {
	return offline.Restore(ctx, from, cities, dir)
}

// RestoreInspected is RestoreContents for a backup that the caller has checked, which needs little memory. contents is
// the result of backup.Inspect, or of backup.InspectAny unless that is Newer. The latter does not check the invariants,
// so a node may then refuse to start with the folder.
func RestoreInspected(ctx context.Context, from io.ReadSeeker, contents backup.Contents, cities dems.Cities,
	dir string) (backup.Contents, error) {
	return offline.RestoreInspected(ctx, from, contents, cities, dir)
}
