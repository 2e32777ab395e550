package host

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"

	"dems/internal/stored/durable"
)

// makeKeys creates any missing keys for this machine's node and front end, and makes the files readable for both
// services.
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

// installFile writes the file with the path name, with the narrowest access that works. The CA's directory is only for
// root, the ACME files belong to the services' user, and the services' group can read everything else.
func (h *Host) installFile(name string, content []byte) error {
	path := h.Root + name
	if err := durable.MakeFolder(filepath.Dir(path)); err != nil {
		return err
	}
	if err := durable.Write(path, 0o600, content); err != nil {
		return err
	}

	switch filepath.Dir(name) {
	case authorityDir:
		return nil
	case acmeDir:
		return h.chownToServiceUser(filepath.Dir(path), path)
	}
	for ; strings.HasPrefix(name, configDir+"/"); name = filepath.Dir(name) {
		if err := h.allowServiceGroup(h.Root + name); err != nil {
			return err
		}
	}
	return nil
}

// allowServiceGroup makes the file or directory at path readable for the group that the services run as. It takes the
// group from pkiDir, whose ownership the Debian package sets.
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

// chownToServiceUser changes the owner of paths to the user that the services run as. It takes the user from the
// directory of membersFile, whose ownership the Debian package sets.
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

// KeyDirs returns the directories with the CA and with the servers' certificates. root is as in Host.Root. ok reports
// whether the machine was set up with demsd setup or demsd join.
func KeyDirs(root string) (authority, pki string, ok bool) {
	return root + authorityDir, root + pkiDir, exists(root + authorityDir)
}
