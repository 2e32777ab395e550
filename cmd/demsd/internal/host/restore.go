package host

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"syscall"

	"dems/cluster"
	"dems/internal/stored/durable"
	"dems/node/storage"
)

// Restored describes a server after Restore or GoAlone. Dir is its data directory.
type Restored struct {
	Dir    string
	Former string // the directory with the previous data; "" if there was none

	Leftovers []string         // a sentence about each directory that earlier runs have left
	Others    []cluster.NodeID // the other members of the previous cluster
	Published []string         // the domain's addresses in DNS, if they still seem to include those of Others
}

// Filler creates the new data directory of a restore, in two steps.
type Filler interface {
	// Fill does most of the work in the empty directory dir, while the services may still be running.
	Fill(dir string) error
	// Finish completes that directory once the services have stopped, and the previous data in former can't change any
	// more. revoked has the revocations that the previous cluster last reported, in case former is lost or damaged.
	Finish(former string, revoked []cluster.Revocation) error
}

// FillFunc is a Filler that needs no second step.
type FillFunc func(dir string) error

// Fill implements Filler.
func (f FillFunc) Fill(dir string) error { return f(dir) }

// Finish implements Filler.
func (FillFunc) Finish(string, []cluster.Revocation) error { return nil }

// Restore replaces the node's data directory with a new one, into which filler restores a backup.
//
// If the first result is nil, the restore has failed, and the node keeps its previous data. If both results are not
// nil, the data was restored, and the error concerns the front end.
func (h *Host) Restore(ctx context.Context, othersStopped bool, filler Filler) (*Restored, error) {
	lock, err := h.lockMachine(ctx)
	if err != nil {
		return nil, err
	}
	defer lock.Close()

	c, err := h.readConfig()
	if err != nil {
		return nil, err
	}
	if err := h.checkOthersStopped(ctx, c, othersStopped); err != nil {
		return nil, unchanged(err)
	}
	return h.replaceFolder(ctx, c, filler)
}

// replaceFolder implements Restore, once the caller has locked the machine and checked that the other servers are
// stopped.
func (h *Host) replaceFolder(ctx context.Context, c *config, filler Filler) (*Restored, error) {
	others := h.membership(c).Others()
	restored := &Restored{
		Leftovers: describeLeftovers(realPath(h.dataFolder(c))), Others: slices.Sorted(maps.Keys(others)),
		Published: publishedWithOthers(ctx, c, others),
	}
	dir, spare, err := makeSpare(h.dataFolder(c))
	if err != nil {
		return nil, unchanged(err)
	}
	if err = filler.Fill(spare); err == nil {
		err = h.dropOtherNodes(c)
	}
	if err != nil {
		return nil, unchanged(errors.Join(err, os.RemoveAll(spare)))
	}

	var revoked []cluster.Revocation
	if len(restored.Others) == 0 { // with the other servers stopped, no majority could respond
		revoked = h.formerRevocations(ctx, c)
	}
	if err := h.switchFolder(ctx, c, dir, spare, func() error { return filler.Finish(dir, revoked) }); err != nil {
		return nil, err
	}

	restored.Dir, restored.Former = dir, keepFormer(dir, spare)
	if err := h.systemctl(context.WithoutCancel(ctx), "start", frontEndUnit); err != nil {
		return restored, err
	}
	if len(restored.Others) > 0 { // the operator may have disabled the services on all servers
		if err := h.systemctl(ctx, "enable", nodeUnit, frontEndUnit); err != nil {
			return restored, err
		}
	}
	return restored, h.awaitRestored(ctx, c)
}

// switchFolder stops the services, calls finish, swaps the directories dir and spare, and starts the node with the new
// data. If that fails, it swaps them back, deletes the new data, and restarts the services. The front end stays stopped
// in between, so swapping back cannot lose a write.
func (h *Host) switchFolder(ctx context.Context, c *config, dir, spare string, finish func() error) error {
	uninterruptible := context.WithoutCancel(ctx) // an interruption must not leave the services stopped
	resume, err := h.pause(ctx)
	if err == nil {
		err = finish()
	}
	if err == nil {
		err = h.stopAndExchange(uninterruptible, dir, spare)
	}
	if err == nil {
		if err = durable.SyncFolder(filepath.Dir(dir)); err == nil {
			err = h.startNode(ctx, c)
		}
		if err == nil {
			return nil
		}
		if stuck := h.stopAndExchange(uninterruptible, dir, spare); stuck != nil {
			return fmt.Errorf("%w\nThe previous data is in %s, and could not be moved back: %w", err, spare, stuck)
		}
	}

	// Delete spare only once the swap back is durable. Otherwise, after a power cut, dir could again be the directory
	// that was being deleted.
	if durable.SyncFolder(filepath.Dir(dir)) == nil {
		err = errors.Join(err, os.RemoveAll(spare))
	}
	return unchanged(errors.Join(err, resume()))
}

// stopAndExchange stops the services, and atomically swaps the directories dir and spare. With two renames instead, a
// power cut between them would leave no data directory.
func (h *Host) stopAndExchange(ctx context.Context, dir, spare string) error {
	if err := h.systemctl(ctx, "stop", frontEndUnit, nodeUnit); err != nil {
		return err
	}
	if err := durable.MakeFolder(dir); err != nil {
		return err
	}

	lock, err := storage.Lock(ctx, dir) // fails if a node was started manually on dir
	if err != nil {
		return err
	}
	defer lock.Close()

	if err := copyOwner(dir, spare); err != nil {
		return err
	}
	if err := exchangeNames(dir, spare); err != nil {
		return fmt.Errorf("%s cannot be swapped for the restored data (%w): restore with --data-dir, as described "+
			"in docs/operating/restore.md", dir, err)
	}
	return nil
}

// copyOwner gives the second directory, and everything in it, the same owner as the first. If that is root, systemd
// changes it to the services' user when it starts the node (StateDirectory).
func copyOwner(from, to string) error {
	var owner syscall.Stat_t
	if err := syscall.Stat(from, &owner); err != nil {
		return err
	}
	tree, err := os.OpenRoot(to)
	if err != nil {
		return err
	}
	defer tree.Close()

	return fs.WalkDir(tree.FS(), ".", func(path string, _ fs.DirEntry, err error) error {
		return errors.Join(err, tree.Lchown(path, int(owner.Uid), int(owner.Gid)))
	})
}

// formerRevocations returns the revocations of the running cluster, or none if it does not answer.
func (h *Host) formerRevocations(ctx context.Context, c *config) []cluster.Revocation {
	api, err := h.connect(c, bySocket)
	if err != nil {
		return nil
	}
	defer api.Close()

	list, err := api.Revocations(ctx)
	if err != nil {
		return nil
	}
	return list.Revocations
}

// awaitRestored waits until the front end reads from the restored cluster.
func (h *Host) awaitRestored(ctx context.Context, c *config) error {
	api, err := h.connect(c, bySocket)
	if err != nil {
		return err
	}
	defer api.Close()

	return h.await(ctx, frontEndUnit, func(ctx context.Context) error {
		_, err := api.Revocations(ctx)
		return err
	})
}

// SaveBackup runs the hourly backup job now, and waits for it.
func (h *Host) SaveBackup(ctx context.Context) error {
	if err := h.systemctl(ctx, "start", backupUnit); err != nil {
		return h.withLog(ctx, backupUnit, errBackup)
	}
	return nil
}
