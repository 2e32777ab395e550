//go:build linux

package harness

import (
	"context"
	"os"
	"os/exec"
	"strconv"
	"syscall"
	"testing"
	"time"

	"dems/test/internal/launch"
)

const (
	ReadyDeadline = 60 * time.Second
	StopDeadline  = launch.StopDeadline
)

// DevCluster is a running `demsd dev` with its children.
type DevCluster struct {
	Cluster
	parent *Child
	stderr string // its file
}

// StartDev starts a development cluster of three nodes, with additional environment variables, and
// waits for its ready line. The cluster ends with the test.
func StartDev(t *testing.T, dataDir string, environment ...string) *DevCluster {
	t.Helper()
	return StartDevOf(t, 3, dataDir, environment...)
}

// StartDevOf starts a development cluster of that many nodes.
func StartDevOf(t *testing.T, size int, dataDir string, environment ...string) *DevCluster {
	t.Helper()
	return StartDevWith(t, Demsd(), size, dataDir, environment...)
}

// StartDevWith starts a development cluster of another demsd.
func StartDevWith(t *testing.T, program string, size int, dataDir string, environment ...string) *DevCluster {
	t.Helper()
	c := &DevCluster{Cluster: NewCluster(t, dataDir, size)}
	c.program = program
	command := exec.Command(program, "dev", "--data-dir", dataDir, "--listen", "127.0.0.1:0", "--nodes", strconv.Itoa(size))
	command.Env = append(os.Environ(), environment...)
	stderr, err := os.CreateTemp(t.TempDir(), "stderr-")
	MustSucceed(t, err)
	defer stderr.Close()
	c.stderr, command.Stderr = stderr.Name(), stderr

	ctx, cancel := context.WithTimeout(t.Context(), ReadyDeadline)
	defer cancel()
	c.parent, c.URL, err = launch.Ready(ctx, command)
	if err != nil {
		c.ShowLogs()
		t.Fatalf("%v; the process wrote:\n%s", err, c.Errors())
	}
	t.Cleanup(c.Close)
	return c
}

// Stop stops the cluster with a signal and returns the exit error.
func (c *DevCluster) Stop(signal syscall.Signal) error {
	c.T.Helper()
	MustSucceed(c.T, c.parent.Command.Process.Signal(signal))
	select {
	case <-c.parent.Ended:
	case <-time.After(StopDeadline):
		c.T.Fatalf("still running %v after %v:\n%s", StopDeadline, signal, c.Errors())
	}
	return c.parent.Status
}

// PowerLoss kills every process at once. It suspends the parent first, so that the parent cannot
// restart its children.
func (c *DevCluster) PowerLoss() {
	c.T.Helper()
	MustSucceed(c.T, c.parent.Command.Process.Signal(syscall.SIGSTOP))
	for _, pid := range c.Running() {
		if pid != c.parent.Command.Process.Pid {
			_ = syscall.Kill(pid, syscall.SIGKILL) // it may have ended by itself
		}
	}
	c.parent.Kill()
	c.ExpectNothingRuns()
}

// Close ends the processes that still run, and prints all logs if the test failed.
func (c *DevCluster) Close() {
	if err := c.parent.End(syscall.SIGTERM); err != nil {
		c.T.Error(err)
	}
	if !c.T.Failed() {
		return
	}
	c.T.Logf("demsd dev:\n%s", c.Errors())
	c.ShowLogs()
}

// Errors returns the end of what the parent wrote to standard error.
func (c *DevCluster) Errors() string { return Tail(c.stderr) }
