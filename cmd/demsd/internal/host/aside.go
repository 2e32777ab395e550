package host

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"dems/internal/feature"
	"dems/internal/stored/durable"
	"dems/node/storage"
)

// holdsCluster reports whether dir has the data of a cluster at feature level 2 or higher, or is damaged. It is not
// enough that dir contains files, because a node that has only waited to join creates some too.
func holdsCluster(dir string) bool {
	level, err := storage.StoredLevel(dir)
	return err != nil || feature.Has(level, feature.Topology)
}

// holdsData is like holdsCluster, but also returns true if the Raft log in dir contains operations. That covers a
// cluster at level 1, and a directory that has lost its node.json.
func holdsData(ctx context.Context, dir string) bool {
	_, err := os.Stat(filepath.Join(dir, "raft.db"))
	return holdsCluster(dir) || err == nil && storage.HoldsOperations(ctx, dir)
}

// setDataAside resets the data directory dir, so that a node with any ID and any cities can use it. The node must be
// stopped. If dir holds data, setDataAside moves it aside, and returns the new path as former. Otherwise former is "".
func (h *Host) setDataAside(ctx context.Context, dir string) (former string, err error) {
	if !holdsData(ctx, dir) {
		// There is nothing to keep. node.json ties the directory to a node ID and cities, and the front ends listed in
		// frontends.json would be reported as down in the node's next cluster.
		return "", errors.Join(os.RemoveAll(filepath.Join(dir, "frontends.json")), os.RemoveAll(filepath.Join(dir, "node.json")))
	}

	dir, spare, err := makeSpare(dir)
	if err != nil {
		return "", err
	}
	if err := h.stopAndExchange(ctx, dir, spare); err != nil {
		return "", errors.Join(err, os.Remove(spare))
	}
	former = keepFormer(dir, spare)
	fmt.Fprintf(h.Out, "  The previous data is kept in %s.\n", former)
	return former, durable.SyncFolder(filepath.Dir(dir))
}

// makeSpare creates spare, an empty directory beside dir that can later be swapped with it. target is dir with symbolic
// links resolved. Each spare has a new random name, because a restore that was killed after the swap leaves the
// previous data in its spare.
func makeSpare(dir string) (target, spare string, err error) {
	if isMountPoint(dir) {
		return "", "", mountPointError(dir)
	}
	target = realPath(dir)
	spare, err = os.MkdirTemp(filepath.Dir(target), filepath.Base(target)+".restore-")
	return target, spare, err
}

func realPath(dir string) string {
	if target, err := filepath.EvalSymlinks(dir); err == nil {
		return target
	}
	return dir
}

func mountPointError(dir string) error {
	return fmt.Errorf("%s is a mount point, so it cannot be moved aside: first move the data into a directory on "+
		"that disk.\n"+
		"The commands are under \"If the data is on its own disk\" in "+
		"/usr/share/doc/dems/docs/operating/restore.md", dir)
}

// asideName returns an unused path of the form PATH.before-TIME, for moving the content of path aside.
func asideName(path string) string {
	first := path + ".before-" + time.Now().UTC().Format("2006-01-02T150405Z")
	name := first
	for number := 2; exists(name); number++ {
		name = fmt.Sprint(first, "-", number)
	}
	return name
}

// keepFormer is called after dir and spare were swapped, so spare holds the previous data. It renames spare to
// asideName(dir), and returns the resulting path. If spare is empty, it removes it and returns "".
func keepFormer(dir, spare string) string {
	if os.Remove(spare) == nil {
		return ""
	}

	// Make root the owner, so that the front end cannot read the previous data. The front end runs as the same user as
	// the node, and its systemd unit hides only the current data directory.
	_ = os.Chown(spare, os.Geteuid(), -1) // an error here is no reason to fail a completed restore

	former := asideName(dir)
	if os.Rename(spare, former) != nil {
		return spare // the data is just as safe under its temporary name
	}
	return former
}

// setKeysAside moves the ACME account, all certificates and all keys into new directories that only root can read. The
// services must be stopped. The CA is moved last, so that after an interruption, the next run still detects the
// previous keys and finishes moving them.
func (h *Host) setKeysAside(c *config) error {
	for _, dir := range []string{h.acmeFolder(c), h.Root + pkiDir, h.Root + authorityDir} {
		entries, err := os.ReadDir(dir)
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		if len(entries) == 0 {
			continue
		}

		former := asideName(dir)
		err = durable.MakeFolder(former)
		for _, entry := range entries {
			err = errors.Join(err, os.Rename(filepath.Join(dir, entry.Name()), filepath.Join(former, entry.Name())))
		}
		if err := errors.Join(err, durable.SyncFolder(former), durable.SyncFolder(dir)); err != nil {
			return err
		}
		fmt.Fprintf(h.Out, "  The previous keys are kept in %s.\n", former)
	}
	return nil
}

// describeLeftovers returns a sentence about each directory that an earlier restore or join has left beside dir.
func describeLeftovers(dir string) (lines []string) {
	for _, path := range storage.MovedAside(dir) {
		lastUsed := storage.LastUsed(path)
		if lastUsed.IsZero() {
			lines = append(lines, path+" is left over from an interrupted restore. It contains no log, so no node "+
				"has ever used it.")
			continue
		}
		lines = append(lines, fmt.Sprintf("%s contains the data that this server had until %s. It may include "+
			"sales that are not in any backup.",
			path, lastUsed.UTC().Format(time.RFC3339)))
	}
	return lines
}
