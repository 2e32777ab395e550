//go:build linux

package harness

import (
	"os"
	"os/exec"
	"time"
)

const (
	// diskBytes is the size of each node's own disk. The file that holds the disk takes only the
	// space that is written.
	diskBytes = 4 << 30
	// LongestFreeze is the time after which a frozen disk thaws by itself.
	LongestFreeze = 15 * time.Second
	// ioctl numbers of linux/fs.h.
	FreezeFileSystem = 0xc0045877
	ThawFileSystem   = 0xc0045878
	// EXT4_IOC_SHUTDOWN, and its argument for writing neither data nor journal.
	ShutDownFileSystem = 0x8004587d
	WithoutFlush       = 2
)

// OnDisk are shell commands that mount $0 at $1 and then run the following program in their place.
// They run in their own mount namespace: the mount disappears when the program ends, even if it is
// killed. The options keep ext4 from making up for a missing sync.
var OnDisk = []string{
	"unshare", "--mount", "sh", "-c", `mount -o loop,noauto_da_alloc,commit=600 "$0" "$1" && shift && exec "$@"`,
}

// MakeDisk makes a file that holds an empty file system.
func MakeDisk(image string) error {
	file, err := os.Create(image)
	if err != nil {
		return err
	}
	if err := file.Truncate(diskBytes); err != nil {
		return err
	}
	if err := file.Close(); err != nil {
		return err
	}
	return exec.Command("mkfs.ext4", "-q", image).Run()
}

// WatchClosely reports whether a condition became true in time. It looks every millisecond.
func WatchClosely(within time.Duration, condition func() bool) bool {
	deadline, tick := time.Now().Add(within), time.Tick(time.Millisecond)
	for {
		late := time.Now().After(deadline)
		if met := condition(); met || late {
			return met
		}
		<-tick
	}
}
