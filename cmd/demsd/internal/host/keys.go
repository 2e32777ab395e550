package host

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
)

// makeKeys makes the missing keys of this machine's node and front end, and lets those read them.
func (h *Host) makeKeys(c *config) error {
	dir := h.Root + pkiDir
	if err := h.MakeKeys(h.Root+authorityDir, dir, string(c.nodeID()), c.frontEndID()); err != nil {
		return err
	}

	entries, err := os.ReadDir(dir)
	for _, entry := range entries {
		if entry.Type().IsRegular() {
			err = errors.Join(err, h.allowServiceGroup(filepath.Join(dir, entry.Name())))
		}
	}
	return err
}

// allowServiceGroup lets the servers' group read a file or a folder. The package has given pkiDir to that group.
func (h *Host) allowServiceGroup(path string) error {
	var model syscall.Stat_t
	info, err := os.Stat(path)
	if err := errors.Join(err, syscall.Stat(h.Root+pkiDir, &model)); err != nil {
		return err
	}

	mode := fs.FileMode(0o640)
	if info.IsDir() {
		mode = 0o750
	}
	return errors.Join(os.Chown(path, -1, int(model.Gid)), os.Chmod(path, mode))
}

// chownToServiceUser gives files to the servers' user. The package has given the folder of membersFile to that user.
func (h *Host) chownToServiceUser(paths ...string) error {
	var model syscall.Stat_t
	err := syscall.Stat(filepath.Dir(h.Root+membersFile), &model)
	for _, path := range paths {
		if err == nil {
			err = os.Lchown(path, int(model.Uid), int(model.Gid))
		}
	}
	return err
}

// KeyDirs returns the directories with the CA and with the servers' certificates, if the machine at root was set up or
// has joined a cluster.
func KeyDirs(root string) (authority, pki string, ok bool) {
	return root + authorityDir, root + pkiDir, exists(root + authorityDir)
}
