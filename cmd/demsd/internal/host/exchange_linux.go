package host

import "golang.org/x/sys/unix"

// exchangeNames atomically swaps the directories a and b.
func exchangeNames(a, b string) error {
	return unix.Renameat2(unix.AT_FDCWD, a, unix.AT_FDCWD, b, unix.RENAME_EXCHANGE)
}

// isMountPoint reports whether dir is a mount point, which cannot be renamed. It returns false if that is unknown.
func isMountPoint(dir string) bool {
	var info unix.Statx_t
	return unix.Statx(unix.AT_FDCWD, dir, 0, 0, &info) == nil && info.Attributes&unix.STATX_ATTR_MOUNT_ROOT != 0
}
