// Package rotation manages a directory of backups. It names them by time and cluster, and prunes them by age
// (rule.go) and to leave room for a node on the same disk (room.go, futile.go). It never overwrites a backup, and
// deletes one of another cluster only if that is an ancestor (ancestors.go). It also prunes the log archive that
// continues them (log.go), and the copies of both (copies.go, vault.go). No goroutine outlives a call.
//
// A backup is doubtful if it may be damaged or incomplete, and sound otherwise. The help calls these unreliable and
// reliable.
package rotation

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"dems/client"
	"dems/cluster"
	"dems/internal/stored/backupjob"
	"dems/internal/stored/durable"
	"dems/internal/trouble"
)

// unfinished is the prefix of the temporary files of a backup that is being saved.
const unfinished = ".dems-unfinished"

// Source is the part of a client that saves backups.
type Source interface {
	ClusterStatus(context.Context) (*client.ClusterView, error)
	SaveBackup(context.Context, string, client.SaveOptions) (*client.BackupView, error)
	MeasureBackup(context.Context) (*client.BackupView, error)
}

// Rotation saves one backup in a directory, and prunes the older ones.
type Rotation struct {
	Source Source
	Dir    string
	LogDir string // the log archive, whose oldest hours are deleted before any backup; may be ""
	// Shortage is a message that reports a lack of disk space, or "". The caller sets it to the previous rotation's
	// value, and Run updates it. It clears once the disk has room for every backup that the retention rule keeps.
	Shortage string

	// Run sets these once it has saved a backup, even if it fails afterwards.

	Path  string
	View  *client.BackupView
	Doubt string // why the backup is doubtful, such as "it lacks history"; "" if it is sound
	// IsRolledBack is set if the backup lacks changes that the previous one has.
	IsRolledBack bool

	space   func(dir string) space // nil: spaceOf
	cluster cluster.ID
	latest  time.Time // the time in the new backup's name; see freeName
	size    uint64    // the expected size of the next backup, in bytes
	hasLost bool      // a backup or a log that the rule keeps was deleted for room

	isFutile    bool // deleting a backup during this rotation freed no space
	sparesSound bool // the next backup is known to be doubtful, so no sound one is deleted for it
}

// errNoRoom means that saving a backup would leave too little space for a node on the same disk to keep selling.
var errNoRoom = errors.New("no space left for a backup")

// Run saves a backup and prunes the directory, which it creates if necessary. It deletes no backup unless the cluster
// has reported its ID.
func (r *Rotation) Run(ctx context.Context) error {
	if r.space == nil {
		r.space = spaceOf
	}
	lock, err := take(r.Dir)
	if err != nil {
		return err
	}
	defer lock.Close()

	status, err := r.Source.ClusterStatus(ctx)
	if err != nil {
		return err
	}
	r.cluster = status.ID
	if err := r.estimate(); err != nil {
		return err
	}

	err = r.save(ctx)
	if errors.Is(err, errNoRoom) { // the backup may be much larger or much smaller than the last one
		if failure := r.measure(ctx, status); failure != nil {
			err = errors.Join(err, failure)
		} else {
			err = r.save(ctx)
		}
	}

	// Prune even if saving failed, because the node's data keeps growing and needs the space.
	err = errors.Join(err, r.thin(ctx))
	return errors.Join(err, r.assess(errors.Is(err, errNoRoom)))
}

// take creates dir if necessary, and locks it until the returned file is closed. It removes any unfinished backup
// that a killed process has left there.
func take(dir string) (*os.File, error) {
	if err := durable.MakeFolder(dir); err != nil {
		return nil, err
	}
	folder, err := os.Open(dir)
	if err != nil {
		return nil, err
	}

	// Some network file systems cannot lock a directory. A backup matters more than the lock.
	if err := syscall.Flock(int(folder.Fd()), syscall.LOCK_EX|syscall.LOCK_NB); errors.Is(err, syscall.EWOULDBLOCK) {
		return nil, errors.Join(fmt.Errorf("another backup is being saved into %s", dir), folder.Close())
	}

	left, _ := fs.Glob(os.DirFS(dir), unfinished+"*") // the pattern is valid
	for _, name := range left {
		if err := os.Remove(filepath.Join(dir, name)); err != nil {
			return nil, errors.Join(err, folder.Close())
		}
	}
	return folder, nil
}

// own returns the backups of this cluster, oldest first.
func (r *Rotation) own() ([]*file, error) {
	until := time.Now()
	if r.latest.After(until) {
		until = r.latest
	}
	files, err := list(r.Dir, until)
	return ofCluster(files, r.cluster.String()), err
}

// checked is like own, but also verifies the backups that have not been checked yet. Use it before deleting any.
func (r *Rotation) checked(ctx context.Context) ([]*file, error) {
	files, err := r.own()
	for _, f := range files {
		if !f.isChecked && ctx.Err() != nil {
			return nil, ctx.Err()
		}
		f.checkOnce()
	}
	return files, err
}

// estimate sets r.size to the size of this cluster's newest backup, if there is one.
func (r *Rotation) estimate() error {
	files, err := r.own()
	if len(files) > 0 {
		r.size = files[len(files)-1].bytes
	}
	return err
}

// measure downloads a backup without saving it, to find out how large the next one will be, and whether it will be
// doubtful.
func (r *Rotation) measure(ctx context.Context, status *client.ClusterView) error {
	view, err := r.Source.MeasureBackup(ctx)
	if err == nil {
		r.size, r.sparesSound = uint64(view.Bytes), doubtOf(view, status) != ""
	}
	return err
}

// makeRoom tries to reach the free space that goal returns for r.size. It deletes the oldest hours of the log archive
// first, and then backups. It deletes no backup if those that it may delete are too small in total. A disk of unknown
// size counts as having room.
func (r *Rotation) makeRoom(ctx context.Context, goal func(space, uint64) uint64) (isMade bool, err error) {
	disk := r.space(r.Dir)
	wanted := goal(disk, r.size)
	if disk.all == 0 || disk.free >= wanted {
		return true, nil
	}
	if err := r.shrinkLog(wanted); err != nil {
		return false, err
	}
	if disk = r.space(r.Dir); disk.free >= wanted {
		return true, nil
	}

	files, err := r.checked(ctx)
	if err != nil {
		return false, err
	}
	if len(files) > 0 && files[len(files)-1].isDoubtful {
		// The newest backup is doubtful, but is kept, because no other has the latest sales. To avoid deleting a sound one
		// for its sake, lower the goal by its size, but not below what the node needs to keep selling. disk.free keeps
		// wanted-disk.free from wrapping around.
		lowered := wanted - min(wanted, files[len(files)-1].bytes)
		wanted = max(lowered, disk.leastFor(r.size), disk.free)
	}

	chosen, areEnough := victims(files, wanted-disk.free)
	if !areEnough || r.sparesSound && slices.ContainsFunc(chosen, func(f *file) bool { return !f.isExpendable() }) {
		return false, nil
	}
	return r.removeForRoom(ctx, chosen)
}

// demandRoom makes room for a backup, or returns errNoRoom.
func (r *Rotation) demandRoom(ctx context.Context) error {
	isMade, err := r.makeRoom(ctx, space.wantedFor)
	if err != nil || isMade {
		return err
	}
	return r.noRoomFor(r.size)
}

func (r *Rotation) noRoomFor(size uint64) error {
	disk, kept := r.space(r.Dir), "the backups of the last seven days"
	if r.isDeletingFutile() {
		return fmt.Errorf("%w in %s: %d MiB are free, but %d are needed. Deleting a backup freed no space, so no "+
			"more will be deleted for a day. If file system snapshots are keeping deleted files, remove some of "+
			"those snapshots; otherwise enlarge the disk", errNoRoom, r.Dir, disk.free>>20, disk.wantedFor(size)>>20+1)
	}
	if r.sparesSound {
		kept = "the reliable backups (this one would not be reliable)"
	}
	return fmt.Errorf("%w in %s: %d MiB are free, but %d are needed in addition to %s and any backups of other "+
		"clusters; enlarge the disk, or move some backups elsewhere", errNoRoom, r.Dir, disk.free>>20, disk.wantedFor(size)>>20+1, kept)
}

// save makes room for a backup of the expected size, and saves it.
func (r *Rotation) save(ctx context.Context) error {
	if err := r.demandRoom(ctx); err != nil {
		return err
	}

	began, temporary := time.Now(), filepath.Join(r.Dir, unfinished)
	view, err := r.receive(ctx, temporary)
	if err != nil {
		return err
	}
	defer os.Remove(temporary)

	// Ask for the cluster ID again, because a front end that had just started may not have known it the first time.
	status, err := r.Source.ClusterStatus(ctx)
	if err != nil {
		return err
	}
	if !r.cluster.IsZero() && status.ID != r.cluster {
		return errors.New("the cluster ID changed during the backup, so nothing was saved: try again")
	}
	r.cluster, r.size = status.ID, uint64(view.Bytes)

	path, doubt := r.freeName(began), doubtOf(view, status)
	saved := file{path: path, isDoubtful: doubt != ""}
	if err := saved.writeMark(); err != nil { // the rename below syncs the directory, and so the mark too
		return err
	}
	isRolledBack := r.isBehindPrevious(view)
	if err := durable.Rename(temporary, path); err != nil {
		return err
	}
	r.IsRolledBack = isRolledBack
	r.Path = path
	r.View = view
	r.Doubt = doubt
	return nil
}

// isBehindPrevious reports whether view, a backup that is not in the directory yet, has a lower index than the newest
// one there. A backup includes every acknowledged write, so only a rollback can cause that. Older backups are not
// compared, or a loss that the operator has accepted would be reported every hour.
func (r *Rotation) isBehindPrevious(view *client.BackupView) bool {
	if view.Newer { // its index may be unknown
		return false
	}
	files, _ := r.own() // thin reports the error
	return len(files) > 0 && view.ID.Index < files[len(files)-1].index()
}

// Cluster returns the ID that the cluster has reported during Run, or zero.
func (r *Rotation) Cluster() cluster.ID { return r.cluster }

// receive saves a backup at path. It gives up with errNoRoom if the free space falls below what a node needs to keep
// selling. It deletes nothing to make room, because it cannot know how much is still to come.
func (r *Rotation) receive(ctx context.Context, path string) (*client.BackupView, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()

	var tooMany uint64 // the bytes received when space ran out, or 0
	watch := func(bytes int64) {
		if disk := r.space(r.Dir); disk.all != 0 && disk.free < disk.leastFor(uint64(bytes)) {
			tooMany = uint64(bytes)
			cancel()
		}
	}

	view, err := r.Source.SaveBackup(ctx, path, client.SaveOptions{Progress: watch})
	if err != nil && tooMany > 0 {
		return nil, r.noRoomFor(max(r.size, tooMany))
	}
	return view, err
}

// freeName returns an unused path for a backup taken at the time at, adding seconds while the name is taken. It
// records the time in r.latest, so that own includes the backup even if that time is in the future.
func (r *Rotation) freeName(at time.Time) string {
	for r.latest = at; ; r.latest = r.latest.Add(time.Second) {
		path := filepath.Join(r.Dir, backupjob.FileName(r.latest, r.cluster))
		if _, err := os.Lstat(path); err != nil {
			return path
		}
	}
}

// doubtOf returns why the backup in view is doubtful, or "" if it is sound. The node has checked the backup's
// invariants, but they don't cover every kind of damage, so no backup is sound while status shows a broken state.
func doubtOf(view *client.BackupView, status *client.ClusterView) string {
	switch {
	case view.Newer:
		return "it is newer than this demsctl"
	case trouble.IsStateBroken(status.Nodes):
		return "its data may be corrupt"
	case !view.History.IsWhole():
		return "it lacks history"
	}
	return ""
}

// thin applies the retention rule if a sound backup was just saved. In any case, it then tries to free space for the
// node.
func (r *Rotation) thin(ctx context.Context) error {
	if r.Path != "" && r.Doubt == "" {
		files, err := r.checked(ctx)
		if err == nil {
			_, err = removeSurplus(files)
		}
		if err == nil {
			_, err = thinAncestors(ctx, r.Dir, r.LogDir, soundKept(files), (*file).checkOnce)
		}
		if err != nil {
			return err
		}
	}

	isMade, err := r.makeRoom(ctx, space.wantedFor)
	if err == nil && !isMade { // there is no room for the node to grow, so free just enough for it to keep selling
		r.sparesSound = false
		_, err = r.makeRoom(ctx, space.leastFor)
	}
	return err
}

// assess updates Shortage. isFull means that the new backup did not fit.
func (r *Rotation) assess(isFull bool) error {
	if isFull {
		r.Shortage = "No new backup fits on the disk."
		return nil
	}
	if !r.hasLost && r.Shortage == "" {
		return nil
	}

	files, err := r.own()
	if err != nil {
		return err
	}

	disk, toCome := r.space(r.Dir), max(0, keptNewest+keptDays+keptMonths-len(files))
	hasRoomForAll := disk.all == 0 || disk.free >= disk.wantedFor(r.size)+uint64(toCome)*r.size
	switch {
	case hasRoomForAll:
		r.Shortage = ""
	case len(files) > 0:
		r.Shortage = fmt.Sprintf("The disk has no room for backups of %d hours, %d days and %d months. It keeps %d, "+
			"back to %s.", keptNewest, keptDays, keptMonths, len(files), files[0].at.Format(time.DateOnly))
	}
	return nil
}
