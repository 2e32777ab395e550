//go:build linux

package harness

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

const (
	// diskBytes is the size of each node's own disk. The file that holds the disk takes only the
	// space that is written.
	diskBytes = 4 << 30
	// longestFreeze is the time after which a frozen disk thaws by itself.
	longestFreeze = 15 * time.Second
	// ioctl numbers of linux/fs.h.
	freezeFileSystem = 0xc0045877
	thawFileSystem   = 0xc0045878
	// EXT4_IOC_SHUTDOWN, and its argument for writing neither data nor journal.
	shutDownFileSystem = 0x8004587d
	withoutFlush       = 2
)

// onDisk are shell commands that mount $0 at $1 and then run the following program in their place.
// They run in their own mount namespace: the mount disappears when the program ends, even if it is
// killed. The options keep ext4 from making up for a missing sync.
var onDisk = []string{
	"unshare", "--mount", "sh", "-c", `mount -o loop,noauto_da_alloc,commit=600 "$0" "$1" && shift && exec "$@"`,
}

// makeDisk makes a file that holds an empty file system.
func makeDisk(image string) error {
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

// PollUntil reports whether a condition became true in time. It looks every millisecond.
func PollUntil(within time.Duration, condition func() bool) bool {
	deadline, tick := time.Now().Add(within), time.Tick(time.Millisecond)
	for {
		late := time.Now().After(deadline)
		if met := condition(); met || late {
			return met
		}
		<-tick
	}
}

// CanMount reports whether the tests can mount disks on this machine. They need to be root, outside
// most containers.
var CanMount = sync.OnceValue(func() bool {
	folder, err := os.MkdirTemp("", "dems-disk-")
	if err != nil {
		return false
	}
	defer os.RemoveAll(folder)
	image := filepath.Join(folder, "image")
	return makeDisk(image) == nil && exec.Command(onDisk[0], append(onDisk[1:], image, folder, "true")...).Run() == nil
})

// MountPoint is the data folder of a running node, as that node sees it.
func (c *ProcessCluster) MountPoint(name string) string {
	return filepath.Join("/proc", strconv.Itoa(c.Child(name).Command.Process.Pid), "root", c.DataDir, name)
}

// loopDevice returns the folder in /sys of the device that has a node's image, "" if none has.
func (c *ProcessCluster) loopDevice(name string) string {
	image, _ := os.Stat(c.Image(name))
	devices, _ := filepath.Glob("/sys/block/loop*")
	for _, device := range devices {
		path, _ := os.ReadFile(filepath.Join(device, "loop", "backing_file")) // an unused device has none
		backing, err := os.Stat(strings.TrimSpace(string(path)))
		if err == nil && os.SameFile(image, backing) {
			return device
		}
	}
	return ""
}

// mountedDisk opens the file system in a node's image, and no other. Until the node has mounted it,
// the same path leads to a file system of the machine, which must never be frozen or shut down.
func (c *ProcessCluster) mountedDisk(name string) (*os.File, error) {
	device := c.loopDevice(name)
	if device == "" {
		return nil, errors.New("no loop device has the image")
	}
	want, err := os.ReadFile(filepath.Join(device, "dev"))
	if err != nil {
		return nil, err
	}

	disk, err := os.Open(c.MountPoint(name))
	if err != nil {
		return nil, err
	}
	var status unix.Stat_t
	err = unix.Fstat(int(disk.Fd()), &status)
	got := fmt.Sprintf("%d:%d\n", unix.Major(status.Dev), unix.Minor(status.Dev))
	if err != nil || got != string(want) {
		return nil, errors.Join(fmt.Errorf("%s is not on %s", disk.Name(), device), err, disk.Close())
	}
	return disk, nil
}

// OpenDisk waits for mountedDisk.
func (c *ProcessCluster) OpenDisk(name string) (disk *os.File) {
	c.T.Helper()
	var err error
	PollUntil(ReadyDeadline, func() bool {
		disk, err = c.mountedDisk(name)
		return err == nil || c.Child(name).HasEnded()
	})
	if err != nil {
		c.T.Fatalf("disk of %s: %v", name, err)
	}
	return disk
}

// WaitFlushes chooses a moment among a node's writes: it returns when the disk has been flushed that
// many more times, or after two seconds.
func (c *ProcessCluster) WaitFlushes(name string, more int) {
	c.T.Helper()
	MustSucceed(c.T, c.OpenDisk(name).Close())
	statistics := filepath.Join(c.loopDevice(name), "stat")
	flushes := func() int {
		const column = 15 // see Documentation/block/stat.rst of Linux
		line, err := os.ReadFile(statistics)
		MustSucceed(c.T, err)
		count, err := strconv.Atoi(strings.Fields(string(line))[column])
		MustSucceed(c.T, err)
		return count
	}

	before := flushes()
	PollUntil(2*time.Second, func() bool { return flushes() >= before+more })
	c.T.Logf("%s has flushed %d times, %d wanted", name, flushes()-before, more)
}

// CutPower ends processes at one moment. Their disks lose all that the kernel has not written yet.
func (c *ProcessCluster) CutPower(names ...string) {
	c.T.Helper()
	disks, attachments := map[string]*os.File{}, map[string]string{}
	for _, name := range names {
		if _, isNode := c.Addresses[name]; isNode {
			disks[name] = c.OpenDisk(name)
			attachments[name] = filepath.Join(c.loopDevice(name), "loop", "backing_file")
		}
	}

	// The open disks keep the file systems mounted. Unmounting them now would sync them.
	for _, name := range names {
		MustSucceed(c.T, c.Child(name).Command.Process.Kill())
	}
	for _, disk := range disks {
		MustSucceed(c.T, unix.IoctlSetPointerInt(int(disk.Fd()), shutDownFileSystem, withoutFlush))
	}
	for _, name := range names {
		c.Kill(name)
	}

	// As long as the device exists, mount would use it again, with its cache.
	for name, disk := range disks {
		MustSucceed(c.T, disk.Close())
		detached := func() bool {
			// Without the node's namespace, the path lacks the mount point of the image's file system.
			path, err := os.ReadFile(attachments[name])
			return err != nil || !strings.HasSuffix(c.Image(name)+"\n", string(path))
		}
		if !PollUntil(StopDeadline, detached) {
			c.T.Fatalf("the disk of %s is still in use", name)
		}
	}
}

// Freeze makes every write to a node's disk wait, until thaw is called or longestFreeze has passed.
func (c *ProcessCluster) Freeze(name string) (thaw func()) {
	c.T.Helper()
	disk, err := c.mountedDisk(name)
	if err != nil {
		c.T.Errorf("disk of %s: %v", name, err)
		return func() {}
	}
	request := func(number uintptr) {
		if _, _, errno := syscall.Syscall(syscall.SYS_IOCTL, disk.Fd(), number, 0); errno != 0 {
			c.T.Errorf("disk of %s: ioctl %x: %v", name, number, errno)
		}
	}
	request(freezeFileSystem)
	thaw = sync.OnceFunc(func() {
		request(thawFileSystem)
		_ = disk.Close()
	})
	time.AfterFunc(longestFreeze, thaw) // also if the test fails: a frozen file system outlives its mount
	c.T.Cleanup(thaw)
	return thaw
}

// SlowDisk makes most writes of a node wait while meanwhile runs.
func (c *ProcessCluster) SlowDisk(name string, meanwhile func()) {
	c.T.Helper()
	c.SlowDiskBy(name, 20*time.Millisecond, meanwhile)
}

// SlowDiskBy is like SlowDisk, but the disk accepts writes only once per interval.
func (c *ProcessCluster) SlowDiskBy(name string, interval time.Duration, meanwhile func()) {
	c.T.Helper()
	done := make(chan struct{})
	var freezing sync.WaitGroup
	freezing.Go(func() {
		ticker := time.NewTicker(interval)
		defer ticker.Stop()
		for thaw := func() {}; ; {
			select {
			case <-done:
				thaw()
				return
			case <-ticker.C:
			}
			thaw()
			thaw = c.Freeze(name)
		}
	})
	meanwhile()
	close(done)
	freezing.Wait()
}
