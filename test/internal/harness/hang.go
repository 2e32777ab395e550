//go:build linux

package harness

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"testing"
	"time"
)

// WaitDown waits until the front end reports that a node does not answer.
func (c *Cluster) WaitDown(name string) {
	c.T.Helper()
	c.waitStatus(20*time.Second, name+" counts as down", func(status ClusterStatus) bool {
		return slices.ContainsFunc(status.Nodes, func(n nodeStatus) bool { return n.ID == name && n.State != "healthy" })
	})
}

// Suspend stops a child without ending it, until resume is called or the test ends.
func (c *Cluster) Suspend(name string) (resume func()) {
	c.T.Helper()
	pid := c.Signal(name, syscall.SIGSTOP)
	resume = func() {
		if c.owns(pid) {
			_ = syscall.Kill(pid, syscall.SIGCONT) // it may have ended
		}
	}
	c.T.Cleanup(resume)

	awaitStop(c.T, pid)
	return resume
}

// awaitStop waits until all threads of a process have stopped. They run on for a moment after the signal.
func awaitStop(t *testing.T, pid int) {
	t.Helper()
	Eventually(t, 20*time.Second, "the process stops", func() error {
		threads, err := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/status", pid))
		for _, thread := range threads {
			status, _ := os.ReadFile(thread) // empty if the thread has ended
			if len(status) > 0 && !bytes.Contains(status, []byte("State:\tT")) {
				return fmt.Errorf("%s says that it runs", thread)
			}
		}
		return err
	})
}

// ExpectPage waits until a page of the front end has a status.
func (c *Cluster) ExpectPage(path string, want int) {
	c.T.Helper()
	Eventually(c.T, 20*time.Second, path, func() error {
		status, body, err := c.Get(path)
		if err == nil && status != want {
			err = fmt.Errorf("status %d: %s", status, body)
		}
		return err
	})
}
