// Package rotation keeps a folder of backups: it names them by time and cluster, and thins them out. It never
// replaces a backup, and never deletes one of another cluster. It starts no goroutine.
package rotation

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"dems/client"
	"dems/cluster"
	"dems/internal/stored/durable"
)

const (
	// timeLayout begins the name of a backup. It has no colon, which scp and some file systems would not take.
	timeLayout = "dems-2006-01-02T150405Z"
	// unfinished begins the name of a backup that is being saved.
	unfinished = ".dems-unfinished"
)

// periods is the rule of thinning: the last backup stays of each of so many seconds, days and months. Only periods
// with a backup count, so neither a long pause nor a wrong clock empties the folder.
var periods = map[string]int{time.DateTime: 48, time.DateOnly: 30, "2006-01": 12}

// Source is the part of a client that saves backups.
type Source interface {
	ClusterStatus(context.Context) (*client.ClusterView, error)
	SaveBackup(context.Context, string, client.SaveOptions) (*client.BackupView, error)
}

// Saved is a new backup.
type Saved struct {
	Path    string
	Cluster cluster.ID
	View    *client.BackupView
}

// Save saves a backup into a folder, which it makes if necessary.
func Save(ctx context.Context, source Source, dir string) (*Saved, error) {
	lock, err := take(dir)
	if err != nil {
		return nil, err
	}
	defer lock.Close()
	if err := checkRoom(dir); err != nil {
		return nil, err
	}

	before, err := source.ClusterStatus(ctx)
	if err != nil {
		return nil, err
	}
	began, temporary := time.Now(), filepath.Join(dir, unfinished)
	view, err := source.SaveBackup(ctx, temporary, client.SaveOptions{})
	if err != nil {
		return nil, err
	}
	defer os.Remove(temporary)

	// A front end that has just started does not know the ID yet.
	after, err := source.ClusterStatus(ctx)
	if err != nil {
		return nil, err
	}
	if !before.ID.IsZero() && after.ID != before.ID {
		return nil, errors.New("the cluster's ID has changed during the backup, so nothing was saved: try again")
	}

	path := freeName(dir, began, after.ID)
	return &Saved{path, after.ID, view}, durable.Rename(temporary, path)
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

// checkRoom refuses a backup that would reach into the reserve of a node on the same disk, and so stop its sales.
func checkRoom(dir string) error {
	var disk syscall.Statfs_t
	if err := syscall.Statfs(dir, &disk); err != nil || disk.Blocks == 0 {
		return nil // some network file systems do not know their size
	}

	var largest int64
	names, _ := fs.Glob(os.DirFS(dir), "dems-*.backup") // the pattern is valid
	for _, name := range names {
		if info, err := os.Stat(filepath.Join(dir, name)); err == nil {
			largest = max(largest, info.Size())
		}
	}

	const mostReserve = 512 << 20
	block := uint64(disk.Bsize)
	free, needed := uint64(disk.Bavail)*block, min(disk.Blocks*block/10, mostReserve)+2*uint64(largest)
	if free < needed {
		return fmt.Errorf("no space left for a backup in %s: %d MiB are free, and %d are needed", dir, free>>20, needed>>20)
	}
	return nil
}

func suffix(id cluster.ID) string { return "-" + id.String() + ".backup" }

// freeName returns the path for a backup of some time, or of the next second that has none.
func freeName(dir string, at time.Time, id cluster.ID) string {
	for ; ; at = at.Add(time.Second) {
		path := filepath.Join(dir, at.UTC().Format(timeLayout)+suffix(id))
		if _, err := os.Lstat(path); err != nil {
			return path
		}
	}
}

// MayThin reports whether the backup can take the place of earlier ones. Clusters without an ID cannot be told apart.
func (s *Saved) MayThin() bool {
	of := cluster.Topology{Cluster: s.Cluster}
	return of.HasID() && !s.View.Newer && s.View.History.IsWhole()
}

// Thin deletes the backups of the same cluster that the rule does not keep.
func (s *Saved) Thin() error {
	dir := filepath.Dir(s.Path)
	entries, err := os.ReadDir(dir)
	if err != nil || !s.MayThin() {
		return err
	}

	covered := map[string][]string{} // the periods that have their backup, by layout
	for _, entry := range slices.Backward(entries) {
		stamp, isOwn := strings.CutSuffix(entry.Name(), suffix(s.Cluster))
		at, err := time.Parse(timeLayout, stamp)
		if !isOwn || err != nil {
			continue
		}

		path := filepath.Join(dir, entry.Name())
		if path > s.Path {
			continue // a clock was or is wrong; if these counted, they would displace today's backups
		}

		stays := false
		for layout, most := range periods {
			if period := at.Format(layout); len(covered[layout]) < most && !slices.Contains(covered[layout], period) {
				covered[layout] = append(covered[layout], period)
				stays = true
			}
		}
		if stays {
			continue
		}
		if err := os.Remove(path); err != nil {
			return err
		}
	}
	return nil
}
