package host

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"dems/internal/feature"
	"dems/internal/stored/durable"
	"dems/node/storage"
)

// holdsCluster reports whether dir has a cluster's data, or is damaged. A node that has only waited leaves files, too.
func holdsCluster(dir string) bool {
	level, err := storage.StoredLevel(dir)
	return err != nil || feature.Has(level, feature.Topology)
}

// holdsData is holdsCluster that also finds the operations of a cluster at level 1, and of a folder without node.json.
func holdsData(ctx context.Context, dir string) bool {
	_, err := os.Stat(filepath.Join(dir, "raft.db"))
	return holdsCluster(dir) || err == nil && storage.HoldsOperations(ctx, dir)
}

// setDataAside leaves a stopped node with a folder that any ID and any cities can have. It returns where the former
// data is, or "".
func (h *Host) setDataAside(ctx context.Context, dir string) (former string, err error) {
	if !holdsData(ctx, dir) {
		// The front ends that the node remembers would be reported as dead in its next cluster.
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

// makeSpare returns the real path of dir, and a new folder beside it. A restore that was killed may have left the
// former data under a like name.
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

// asideName returns a new name for what path has held until now.
func asideName(path string) string {
	first := path + ".before-" + time.Now().UTC().Format("2006-01-02T150405Z")
	name := first
	for number := 2; exists(name); number++ {
		name = fmt.Sprint(first, "-", number)
	}
	return name
}

// keepFormer names the folder with the former data by the time, and returns its path. It removes an empty one.
func keepFormer(dir, spare string) string {
	if os.Remove(spare) == nil {
		return ""
	}

	// The front end has the node's user, and its unit hides only the node's folder.
	_ = os.Chown(spare, os.Geteuid(), -1) // no reason to fail a restore that is done

	former := asideName(dir)
	if os.Rename(spare, former) != nil {
		return spare // the data is as safe there
	}
	return former
}

// setKeysAside moves the ACME account, all certificates and all keys of stopped services into folders for root alone.
// The authority goes last, so a repetition still finds that the keys are the former ones.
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

// describeLeftovers returns a line for each folder that an earlier restore or join has left beside dir.
func describeLeftovers(dir string) (lines []string) {
	entries, _ := os.ReadDir(filepath.Dir(dir)) // the restore itself reports that
	for _, entry := range entries {
		path := filepath.Join(filepath.Dir(dir), entry.Name())
		if !strings.HasPrefix(path, dir+".restore-") && !strings.HasPrefix(path, dir+".before-") {
			continue
		}

		log, err := os.Stat(filepath.Join(path, "raft.db"))
		if err != nil {
			lines = append(lines, path+" is left over from an interrupted restore. It contains no log, so no node "+
				"has ever used it.")
			continue
		}
		lines = append(lines, fmt.Sprintf("%s contains the data that this server had until %s. It may include "+
			"sales that are not in any backup.",
			path, log.ModTime().UTC().Format(time.RFC3339)))
	}
	return lines
}
