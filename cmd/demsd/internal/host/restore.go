package host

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
	"dems/node/storage"
)

// Restored describes a server that runs with the data of a backup.
type Restored struct {
	Dir     string
	Former  string   // the folder with the data from before; "" if there was none
	Revived []string // subjects whose revocation is undone, if the server could still name them
}

// Restore gives the node a new data folder, which fill makes from a backup. The services run on until that folder
// is complete. If the result is nil, the node has the data that it had. Otherwise an error is about the front end.
func (h *Host) Restore(ctx context.Context, fill func(dir string) error) (*Restored, error) {
	lock, err := h.take()
	if err != nil {
		return nil, err
	}
	defer lock.Close()

	c, err := h.readConfig()
	if err != nil {
		return nil, err
	}
	dir, err := h.loneFolder(c)
	if err != nil {
		return nil, unchanged(err)
	}

	// The name is new, because a restore that was killed may have left the former data under such a name.
	spare, err := os.MkdirTemp(filepath.Dir(dir), filepath.Base(dir)+".restore-")
	if err != nil {
		return nil, unchanged(err)
	}
	if err := fill(spare); err != nil {
		return nil, unchanged(errors.Join(err, os.RemoveAll(spare)))
	}

	revoked := h.formerRevocations(ctx, c)
	if err := h.switchFolder(ctx, c, dir, spare); err != nil {
		return nil, err
	}

	restored := &Restored{Dir: dir, Former: keepFormer(dir, spare)}
	if err := h.systemctl(context.WithoutCancel(ctx), "start", frontEndUnit); err != nil {
		return restored, err
	}
	restored.Revived, err = h.revived(ctx, c, revoked)
	return restored, err
}

// loneFolder returns the real path of the data folder, if the cluster has no other node.
func (h *Host) loneFolder(c *config) (string, error) {
	if c.node == "" {
		return "", errors.New("this server is not set up: run demsd setup first")
	}

	dir := h.dataFolder(c)
	topology, _ := storage.StoredTopology(dir) // damage is a reason to restore
	if !c.hasOneNode() || len(topology.Nodes(cluster.Joined)) > 1 {
		return "", errors.New("this node is one of several, which have to be restored together: " +
			"see docs/operating/backup-and-recovery.md")
	}

	if isMountPoint(dir) {
		return "", fmt.Errorf("%s is a mount point, which cannot be set aside: first move the data into a folder on that disk.\n"+
			`The commands are under "Data on its own disk" in /usr/share/doc/dems/docs/operating/backup-and-recovery.md`, dir)
	}

	target, err := filepath.EvalSymlinks(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return dir, nil
	}
	return target, err
}

// switchFolder restarts the node with the data of spare, which gets the former data. If that fails, it goes back.
// The front end is stopped meanwhile, so going back loses no sale.
func (h *Host) switchFolder(ctx context.Context, c *config, dir, spare string) error {
	steady := context.WithoutCancel(ctx) // an interruption must not leave the services stopped
	running := slices.DeleteFunc([]string{nodeUnit, frontEndUnit}, func(unit string) bool { return !h.isActive(steady, unit) })

	err := h.stopAndExchange(steady, dir, spare)
	if err == nil {
		if err = durable.SyncFolder(filepath.Dir(dir)); err == nil {
			err = h.startNode(ctx, c)
		}
		if err == nil {
			return nil
		}
		if stuck := h.stopAndExchange(steady, dir, spare); stuck != nil {
			return fmt.Errorf("%w\nThe former data is in %s, and could not be put back: %w", err, spare, stuck)
		}
	}

	// Until the names are on the disk, a power cut could give the node the folder that is being deleted.
	if durable.SyncFolder(filepath.Dir(dir)) == nil {
		err = errors.Join(err, os.RemoveAll(spare))
	}
	for _, unit := range running {
		err = errors.Join(err, h.systemctl(steady, "start", unit))
	}
	return unchanged(err)
}

// stopAndExchange stops the services, and swaps two folders or neither. With two renames, a power cut between them
// would leave no folder, and the node would begin an empty box office.
func (h *Host) stopAndExchange(ctx context.Context, dir, spare string) error {
	if err := h.systemctl(ctx, "stop", frontEndUnit, nodeUnit); err != nil {
		return err
	}
	if err := durable.MakeFolder(dir); err != nil {
		return err
	}

	lock, err := storage.Lock(ctx, dir) // somebody may run a node by hand
	if err != nil {
		return err
	}
	defer lock.Close()

	if err := copyOwner(dir, spare); err != nil {
		return err
	}
	if err := exchangeNames(dir, spare); err != nil {
		return fmt.Errorf("%s cannot be exchanged (%w): restore with --data-dir "+
			"as docs/operating/backup-and-recovery.md shows", dir, err)
	}
	return nil
}

// copyOwner gives a tree to the owner of a folder. If that is root, systemd passes it on when it starts the node.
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

// keepFormer names the folder with the former data by the time, and returns its path. It removes an empty one.
func keepFormer(dir, spare string) string {
	if os.Remove(spare) == nil {
		return ""
	}

	// The front end has the node's user, and its unit hides only the node's folder.
	_ = os.Chown(spare, os.Geteuid(), -1) // no reason to fail a restore that is done

	former := dir + ".before-" + time.Now().UTC().Format("2006-01-02T150405Z")
	if os.Rename(spare, former) != nil {
		return spare // the data is as safe there
	}
	return former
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

// revived waits for the front end, and returns the subjects of the former revocations that the cluster lacks now.
func (h *Host) revived(ctx context.Context, c *config, former []cluster.Revocation) (subjects []string, err error) {
	api, err := h.connect(c, bySocket)
	if err != nil {
		return nil, err
	}
	defer api.Close()

	var list *client.RevocationList
	err = h.await(ctx, frontEndUnit, func(ctx context.Context) (err error) {
		list, err = api.Revocations(ctx)
		return err
	})
	if err != nil {
		return nil, err
	}

	for _, old := range former {
		covers := func(r cluster.Revocation) bool { return r.Subject == old.Subject && !r.Before.Before(old.Before) }
		if !slices.ContainsFunc(list.Revocations, covers) {
			subjects = append(subjects, old.Subject)
		}
	}
	return subjects, nil
}
