//go:build linux

package machine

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
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"dems/test/internal/harness"
)

// canMount reports whether the tests can mount disks on this machine. They need to be root, outside
// most containers.
var canMount = sync.OnceValue(func() bool {
	folder, err := os.MkdirTemp("", "dems-disk-")
	if err != nil {
		return false
	}
	defer os.RemoveAll(folder)
	image := filepath.Join(folder, "image")
	return harness.MakeDisk(image) == nil && exec.Command(harness.OnDisk[0], append(harness.OnDisk[1:], image, folder, "true")...).Run() == nil
})

// mountPoint is the data folder of a running node, as that node sees it.
func mountPoint(c *harness.ProcessCluster, name string) string {
	return filepath.Join("/proc", strconv.Itoa(c.Child(name).Command.Process.Pid), "root", c.DataDir, name)
}

// loopDevice returns the folder in /sys of the device that has a node's image, "" if none has.
func loopDevice(c *harness.ProcessCluster, name string) string {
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
func mountedDisk(c *harness.ProcessCluster, name string) (*os.File, error) {
	device := loopDevice(c, name)
	if device == "" {
		return nil, errors.New("no loop device has the image")
	}
	want, err := os.ReadFile(filepath.Join(device, "dev"))
	if err != nil {
		return nil, err
	}

	disk, err := os.Open(mountPoint(c, name))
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

// openDisk waits for mountedDisk.
func openDisk(c *harness.ProcessCluster, name string) (disk *os.File) {
	c.T.Helper()
	var err error
	harness.WatchClosely(harness.ReadyDeadline, func() bool {
		disk, err = mountedDisk(c, name)
		return err == nil || c.Child(name).HasEnded()
	})
	if err != nil {
		c.T.Fatalf("disk of %s: %v", name, err)
	}
	return disk
}

// waitFlushes chooses a moment among a node's writes: it returns when the disk has been flushed that
// many more times, or after two seconds.
func waitFlushes(c *harness.ProcessCluster, name string, more int) {
	c.T.Helper()
	harness.MustSucceed(c.T, openDisk(c, name).Close())
	statistics := filepath.Join(loopDevice(c, name), "stat")
	flushes := func() int {
		const column = 15 // see Documentation/block/stat.rst of Linux
		line, err := os.ReadFile(statistics)
		harness.MustSucceed(c.T, err)
		count, err := strconv.Atoi(strings.Fields(string(line))[column])
		harness.MustSucceed(c.T, err)
		return count
	}

	before := flushes()
	harness.WatchClosely(2*time.Second, func() bool { return flushes() >= before+more })
	c.T.Logf("%s has flushed %d times, %d wanted", name, flushes()-before, more)
}

// cutPower ends processes at one moment. Their disks lose all that the kernel has not written yet.
func cutPower(c *harness.ProcessCluster, names ...string) {
	c.T.Helper()
	disks, attachments := map[string]*os.File{}, map[string]string{}
	for _, name := range names {
		if _, isNode := c.Addresses[name]; isNode {
			disks[name] = openDisk(c, name)
			attachments[name] = filepath.Join(loopDevice(c, name), "loop", "backing_file")
		}
	}

	// The open disks keep the file systems mounted. Unmounting them now would sync them.
	for _, name := range names {
		harness.MustSucceed(c.T, c.Child(name).Command.Process.Kill())
	}
	for _, disk := range disks {
		harness.MustSucceed(c.T, unix.IoctlSetPointerInt(int(disk.Fd()), harness.ShutDownFileSystem, harness.WithoutFlush))
	}
	for _, name := range names {
		c.Kill(name)
	}

	// As long as the device exists, mount would use it again, with its cache.
	for name, disk := range disks {
		harness.MustSucceed(c.T, disk.Close())
		detached := func() bool {
			// Without the node's namespace, the path lacks the mount point of the image's file system.
			path, err := os.ReadFile(attachments[name])
			return err != nil || !strings.HasSuffix(c.Image(name)+"\n", string(path))
		}
		if !harness.WatchClosely(harness.StopDeadline, detached) {
			c.T.Fatalf("the disk of %s is still in use", name)
		}
	}
}

// freeze makes every write to a node's disk wait, until thaw is called or longestFreeze has passed.
func freeze(c *harness.ProcessCluster, name string) (thaw func()) {
	c.T.Helper()
	disk, err := mountedDisk(c, name)
	if err != nil {
		c.T.Errorf("disk of %s: %v", name, err)
		return func() {}
	}
	request := func(number uintptr) {
		if _, _, errno := syscall.Syscall(syscall.SYS_IOCTL, disk.Fd(), number, 0); errno != 0 {
			c.T.Errorf("disk of %s: ioctl %x: %v", name, number, errno)
		}
	}
	request(harness.FreezeFileSystem)
	thaw = sync.OnceFunc(func() {
		request(harness.ThawFileSystem)
		_ = disk.Close()
	})
	time.AfterFunc(harness.LongestFreeze, thaw) // also if the test fails: a frozen file system outlives its mount
	c.T.Cleanup(thaw)
	return thaw
}

// slowDisk makes most writes of a node wait while meanwhile runs.
func slowDisk(c *harness.ProcessCluster, name string, meanwhile func()) {
	c.T.Helper()
	done := make(chan struct{})
	var freezing sync.WaitGroup
	freezing.Go(func() {
		ticker := time.NewTicker(20 * time.Millisecond)
		defer ticker.Stop()
		for thaw := func() {}; ; {
			select {
			case <-done:
				thaw()
				return
			case <-ticker.C:
			}
			thaw()
			thaw = freeze(c, name)
		}
	})
	meanwhile()
	close(done)
	freezing.Wait()
}

// TestDiskHangs freezes the leader's disk while 16 clients write: the leader gives up leadership,
// and no request fails.
func TestDiskHangs(t *testing.T) {
	if !canMount() {
		t.Skip("a disk that hangs takes a file system that can be frozen, and this machine lets the test mount none")
	}
	c := harness.StartOnDisks(t, 3)
	o := c.Outages()
	o.OfLeader(harness.Scale(1, 5), func(leader string) {
		begin := time.Now()
		thaw := freeze(c, leader)
		c.WaitLed(leader)
		t.Logf("%s: another leads after %v", leader, harness.Rounded(time.Since(begin)))
		o.Settle()
		thaw()
		c.WaitHealthy(30 * time.Second)
	})
	const claimed = 2 * time.Second
	o.Expect("leader's disk hangs", claimed, claimed, claimed)
}
