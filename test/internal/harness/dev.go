//go:build linux

package harness

import (
	"bufio"
	"io"
	"os"
	"os/exec"
	"runtime"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"
)

const (
	ReadyDeadline = 60 * time.Second
	StopDeadline  = 30 * time.Second
)

// DevCluster is a running `demsd dev` with its children.
type DevCluster struct {
	Cluster
	command *exec.Cmd
	stderr  string // its file
	ended   chan struct{}
	status  error // valid once ended is closed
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
	c := &DevCluster{Cluster: NewCluster(t, dataDir, size), ended: make(chan struct{})}
	c.program = program
	c.command = exec.Command(program, "dev", "--data-dir", dataDir, "--listen", "127.0.0.1:0", "--nodes", strconv.Itoa(size))
	c.command.Env = append(os.Environ(), environment...)
	stderr, err := os.CreateTemp(t.TempDir(), "stderr-")
	if err != nil {
		t.Fatal(err)
	}
	defer stderr.Close()
	c.stderr, c.command.Stderr = stderr.Name(), stderr
	stdout, err := c.command.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	ready := make(chan string, 1)
	go c.keep(stdout, ready) // ends when the process does; close waits for it
	t.Cleanup(c.Close)
	select {
	case c.URL = <-ready:
	case <-time.After(ReadyDeadline):
	}
	if c.URL == "" {
		t.Fatalf("no ready line; the process wrote:\n%s", c.Errors())
	}
	return c
}

// keep runs the process. Its thread lives as long as the process, because the kernel kills the
// process when the thread that started it ends. So no process remains when the tests are killed.
func (c *DevCluster) keep(stdout io.Reader, ready chan<- string) {
	defer close(c.ended)
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	c.command.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if c.status = c.command.Start(); c.status != nil {
		close(ready)
		return
	}
	ReadReadyLine(stdout, ready)
	c.status = c.command.Wait()
}

// ReadReadyLine sends the URL of the ready line, "" if there is none, and reads on to the end.
func ReadReadyLine(stdout io.Reader, ready chan<- string) {
	lines := bufio.NewScanner(stdout)
	for lines.Scan() {
		if url, found := strings.CutPrefix(lines.Text(), "ready: "); found {
			ready <- url
			break
		}
	}
	close(ready)
	_, _ = io.Copy(io.Discard, stdout)
}

// Stop stops the cluster with a signal and returns the exit error.
func (c *DevCluster) Stop(signal syscall.Signal) error {
	c.T.Helper()
	if err := c.command.Process.Signal(signal); err != nil {
		c.T.Fatal(err)
	}
	select {
	case <-c.ended:
	case <-time.After(StopDeadline):
		c.T.Fatalf("still running %v after %v:\n%s", StopDeadline, signal, c.Errors())
	}
	return c.status
}

// PowerLoss kills every process at once. It suspends the parent first, so that the parent cannot
// restart its children.
func (c *DevCluster) PowerLoss() {
	c.T.Helper()
	if err := c.command.Process.Signal(syscall.SIGSTOP); err != nil {
		c.T.Fatal(err)
	}
	for _, pid := range c.Running() {
		if pid != c.command.Process.Pid {
			_ = syscall.Kill(pid, syscall.SIGKILL) // it may have ended by itself
		}
	}
	if err := c.command.Process.Kill(); err != nil {
		c.T.Fatal(err)
	}
	<-c.ended
	c.ExpectNothingRuns()
}

// Close ends the processes that still run, and prints all logs if the test failed.
func (c *DevCluster) Close() {
	select {
	case <-c.ended:
	default:
		_ = c.command.Process.Signal(syscall.SIGTERM)
		select {
		case <-c.ended:
		case <-time.After(StopDeadline):
			c.T.Errorf("still running %v after SIGTERM", StopDeadline)
			c.PowerLoss()
		}
	}
	if !c.T.Failed() {
		return
	}
	c.T.Logf("demsd dev:\n%s", c.Errors())
	c.ShowLogs()
}

// Errors returns the end of what the parent wrote to standard error.
func (c *DevCluster) Errors() string { return Tail(c.stderr) }
