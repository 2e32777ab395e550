// Package rotation keeps a folder of backups: it names them by time and cluster, and thins them out, by age (rule.go)
// and to leave room for a node on the same disk (room.go). It never replaces a backup, and never deletes one of another
// cluster. It starts no goroutine.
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
	"dems/internal/stored/durable"
)

// unfinished begins the name of a backup that is being saved.
const unfinished = ".dems-unfinished"

// Source is the part of a client that saves backups.
type Source interface {
	ClusterStatus(context.Context) (*client.ClusterView, error)
	SaveBackup(context.Context, string, client.SaveOptions) (*client.BackupView, error)
}

// Rotation saves one backup into a folder, and thins out the older ones.
type Rotation struct {
	Source Source
	Dir    string
	// Shortage says in a sentence that the folder has too little room, or is "". The caller passes on that of the last
	// rotation, and Run updates it. A shortage lasts until the disk has room for all that the rule keeps.
	Shortage string

	// Run sets these if it has saved a backup, also if it fails afterwards.

	Path  string
	View  *client.BackupView
	Doubt string // why the backup takes the place of no sound one, as in "it lacks history"; "" if it is sound

	space   func(dir string) space // nil: spaceOf
	cluster cluster.ID
	latest  time.Time // later backups have a wrong date
	size    uint64    // of the next backup, as far as it is known
	hasLost bool      // a backup that the rule keeps was deleted for room
}

// errNoRoom means that a backup would stop the sales of a node on the same disk.
var errNoRoom = errors.New("no space left for a backup")

// Run makes the folder if necessary. It deletes nothing unless the cluster has told its ID.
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

	// The node has grown since the last rotation, and goes on while a backup is saved or fails.
	err = r.demandRoom()
	if err == nil {
		err = r.save(ctx)
	}
	err = errors.Join(err, r.thin())
	return errors.Join(err, r.assess(errors.Is(err, errNoRoom)))
}

// take locks a folder until the result is closed, and removes what a killed process has left there.
func take(dir string) (*os.File, error) {
	if err := durable.MakeFolder(dir); err != nil {
		return nil, err
	}
	folder, err := os.Open(dir)
	if err != nil {
		return nil, err
	}

	// Some network file systems cannot lock a folder. A backup matters more than the lock.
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

// estimate takes the size of this cluster's last backup for that of the next.
func (r *Rotation) estimate() error {
	files, err := r.own()
	if len(files) > 0 {
		r.size = files[len(files)-1].bytes
	}
	return err
}

// makeRoom deletes backups until the disk has the free bytes that goal returns. If it cannot, it deletes none.
func (r *Rotation) makeRoom(goal func(space, uint64) uint64) (isMade bool, err error) {
	disk := r.space(r.Dir)
	wanted := goal(disk, r.size)
	if disk.all == 0 || disk.free >= wanted {
		return true, nil
	}

	files, err := r.own()
	if err != nil {
		return false, err
	}
	if len(files) > 0 && files[len(files)-1].isDoubtful {
		// Nothing else has the latest sales, so it stays. It must not displace a sound one, so its room is borrowed.
		wanted = max(wanted-files[len(files)-1].bytes, disk.leastFor(r.size), disk.free)
	}

	chosen, areEnough := victims(files, wanted-disk.free)
	if !areEnough {
		return false, nil
	}
	for _, f := range chosen {
		r.hasLost = r.hasLost || f.worth != surplus
		if err := f.remove(); err != nil {
			return false, err
		}
	}
	return true, nil
}

// demandRoom makes room for a backup, or returns errNoRoom.
func (r *Rotation) demandRoom() error {
	isMade, err := r.makeRoom(space.wantedFor)
	if err != nil || isMade {
		return err
	}

	disk := r.space(r.Dir)
	return fmt.Errorf("%w in %s: %d MiB are free, and %d are needed beside those of the last seven days and of other "+
		"clusters; enlarge the disk, or move some backups away", errNoRoom, r.Dir, disk.free>>20,
		disk.wantedFor(r.size)>>20+1)
}

func (r *Rotation) save(ctx context.Context) error {
	began, temporary := time.Now(), filepath.Join(r.Dir, unfinished)
	view, err := r.receive(ctx, temporary)
	if err != nil {
		return err
	}
	defer os.Remove(temporary)

	// A front end that has just started does not know the ID yet.
	status, err := r.Source.ClusterStatus(ctx)
	if err != nil {
		return err
	}
	if !r.cluster.IsZero() && status.ID != r.cluster {
		return errors.New("the cluster's ID has changed during the backup, so nothing was saved: try again")
	}
	r.cluster, r.size = status.ID, uint64(view.Bytes)

	path, doubt := r.freeName(began), doubtOf(view, status)
	if doubt != "" { // the rename makes the mark durable, too
		if err := os.WriteFile(markOf(path), nil, 0o600); err != nil {
			return err
		}
	}
	if err := durable.Rename(temporary, path); err != nil {
		return err
	}
	r.Path, r.View, r.Doubt = path, view, doubt
	return nil
}

// receive saves a backup at path. If it is much larger than expected, it gives up before the node has to.
func (r *Rotation) receive(ctx context.Context, path string) (*client.BackupView, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()

	var failure error
	watch := func(bytes int64) {
		written, disk := uint64(bytes), r.space(r.Dir)
		if failure != nil || disk.all == 0 || disk.free >= disk.leastFor(written) {
			return
		}

		r.size = max(r.size, written)
		if failure = r.demandRoom(); failure != nil {
			cancel()
		}
	}

	view, err := r.Source.SaveBackup(ctx, path, client.SaveOptions{Progress: watch})
	if err != nil && failure != nil {
		return nil, failure
	}
	return view, err
}

// freeName returns the path for a backup of some time, or of the next second that has none.
func (r *Rotation) freeName(at time.Time) string {
	for r.latest = at; ; r.latest = r.latest.Add(time.Second) {
		path := filepath.Join(r.Dir, nameOf(r.latest, r.cluster))
		if _, err := os.Lstat(path); err != nil {
			return path
		}
	}
}

// doubtOf returns Rotation.Doubt. Nodes give no backup of a broken state, but those of version 0.6.0 do.
func doubtOf(view *client.BackupView, status *client.ClusterView) string {
	isBroken := func(node cluster.NodeView) bool { return node.Problems.Has(cluster.BrokenState) }
	switch {
	case view.Newer:
		return "it is newer than this demsctl"
	case slices.ContainsFunc(status.Nodes, isBroken):
		return "its state may be broken"
	case !view.History.IsWhole():
		return "it lacks history"
	}
	return ""
}

// thin applies the rule after a sound backup, and in any case leaves room for the node.
func (r *Rotation) thin() error {
	if r.Path != "" && r.Doubt == "" {
		files, err := r.own()
		if err == nil {
			_, err = removeSurplus(files)
		}
		if err != nil {
			return err
		}
	}

	isMade, err := r.makeRoom(space.wantedFor)
	if err == nil && !isMade { // it cannot grow for long, but it may at least sell now
		_, err = r.makeRoom(space.leastFor)
	}
	return err
}

// assess updates Shortage.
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
