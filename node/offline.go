package node

import (
	"context"
	"errors"
	"io"
	"time"

	"dems"
	"dems/backup"
	"dems/cluster"
	"dems/internal/stored/pointintime"
	"dems/node/internal/offline"
)

// Recovered describes a backup that Recover has written.
type Recovered struct {
	Head             backup.Head
	LastOperation    time.Time // the latest time of any operation in the Raft log; zero if there was none
	Events, Bookings int
	Notes            []string      // for the operator: what was rebuilt or left out, and which file it concerns
	Level            cluster.Level // the feature level that a cluster restored from the backup will have
}

// Recover writes a backup of dir, the data directory of a stopped node. The state in the backup results from the newest
// Raft snapshot and the log entries after it. No majority has confirmed that state: later operations may be missing,
// and the last ones may never have been acknowledged.
//
// Recover works around the following problems, and describes each in Recovered.Notes:
//
//   - City logs and history segments that are missing or damaged are left out.
//   - If a bug has oversold an event or a category, its capacity is raised.
//   - Damage to other files is tolerated if no log entry is lost.
//   - If the Raft log is intact, but older than the other files, the entries that it lacks are left out.
//
// For any other bug, and for damage that has destroyed log entries, the error is an *Obstacle. The error wraps
// storage.ErrInUse if the node is running, and storage.ErrNoData if the directory is empty.
//
// Recover changes nothing in dir, and checks the state before it writes anything. It needs enough memory for the whole
// state. It leaves a goroutine behind only if applying an entry hangs.
func Recover(ctx context.Context, dir string, to io.Writer) (Recovered, error) {
	return RecoverBefore(ctx, dir, 0, to)
}

// Obstacle is the error of Recover when a bug or damage prevents it from using the whole Raft log. RecoverBefore may
// still be able to recover the state before the entry concerned.
type Obstacle struct {
	Before   uint64   // the index to pass to RecoverBefore; 0 if no index would help
	Cause    string   // the explanation for the operator
	IsBreach bool     // the entry did not fail, but left a state that violates an invariant
	MayRecur bool     // the entry failed in background work, which a later entry may trigger again
	LeftOut  []string // describes the writes from Before on, which RecoverBefore would leave out
	IsDamage bool     // the cause is a damaged file that has lost the entry, and not a bug

	IsHang       bool // the entry took too long, because of a bug or a slow machine
	IsUnanswered bool // the directory proves that its node returned no result for any entry from Before on
}

func (o *Obstacle) Error() string { return o.Cause }

// RecoverBefore is like Recover, but leaves out the entries from index before on, and describes them in
// Recovered.Notes. If before is 0, it leaves out nothing.
func RecoverBefore(ctx context.Context, dir string, before uint64, to io.Writer) (Recovered, error) {
	recovered, err := offline.Recover(ctx, dir, before, to)
	return Recovered(recovered), exportObstacle(err)
}

// RecoverFrom implements demsd recover. It is like RecoverBefore, but can also stop at a time, and can replay the files
// of demsctl snapshot follow onto a backup instead of reading a data directory.
func RecoverFrom(ctx context.Context, request pointintime.Request, to io.Writer) (Recovered, pointintime.Details, error) {
	recovered, details, err := offline.RecoverFrom(ctx, request, to)
	return Recovered(recovered), details, exportObstacle(err)
}

func exportObstacle(err error) error {
	if obstacle, found := errors.AsType[*offline.Obstacle](err); found {
		return (*Obstacle)(obstacle)
	}
	return err
}

// Restore fills dir, the data directory for a node of a new cluster, from a backup, and returns the backup's head. dir
// must be empty or not exist. Restoring is atomic: even after an error, a node never starts with only part of the
// backup. If cities is not empty, it must match the cities of the backup. The cluster keeps the backup's feature level.
//
// Restore reads the backup twice, because it checks everything, as a starting node does, before it writes anything. It
// needs enough memory for the whole state.
func Restore(ctx context.Context, from io.ReadSeeker, cities dems.Cities, dir string) (backup.Head, error) {
	contents, err := RestoreContents(ctx, from, cities, dir)
	return contents.Head, err
}

// RestoreContents is like Restore, but also describes the history that the restored cluster will have.
func RestoreContents(ctx context.Context, from io.ReadSeeker, cities dems.Cities, dir string) (backup.Contents, error) {
	return offline.Restore(ctx, from, cities, dir)
}

// RestoreInspected is like RestoreContents, but skips the check of the backup, and therefore needs little memory.
// contents must be the result of backup.Inspect or backup.InspectAny for the same backup, and contents.Newer must be
// false. InspectAny doesn't check the state's invariants, so with its result a node may later refuse to start in dir.
func RestoreInspected(ctx context.Context, from io.ReadSeeker, contents backup.Contents, cities dems.Cities,
	dir string) (backup.Contents, error) {
	return offline.RestoreInspected(ctx, from, contents, cities, dir)
}
