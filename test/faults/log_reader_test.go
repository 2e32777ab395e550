//go:build linux

package faults

import (
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"syscall"
	"testing"

	"dems/test/internal/harness"
	"dems/test/testport"
)

// stalledPipe creates a named pipe that is full, and whose reader never reads. Writes to it block until closeReader is
// called, and fail from then on.
func stalledPipe(t *testing.T) (path string, closeReader func()) {
	path = filepath.Join(t.TempDir(), "pipe")
	harness.MustSucceed(t, syscall.Mkfifo(path, 0o600))
	pipe, err := syscall.Open(path, syscall.O_RDWR|syscall.O_NONBLOCK|syscall.O_CLOEXEC, 0)
	harness.MustSucceed(t, err)

	for err == nil { // until the pipe is full
		_, err = syscall.Write(pipe, []byte(strings.Repeat("\n", os.Getpagesize())))
	}
	closeReader = sync.OnceFunc(func() { _ = syscall.Close(pipe) })
	t.Cleanup(closeReader)
	return path, closeReader
}

// loggingTo returns a demsd whose output goes to a file.
func loggingTo(t *testing.T, path string) string {
	program := filepath.Join(t.TempDir(), "demsd")
	script := fmt.Appendf(nil, "#!/bin/sh\nexec %q \"$@\" > %q 2>&1\n", harness.Demsd(), path)
	harness.MustSucceed(t, os.WriteFile(program, script, 0o700))
	return program
}

// TestReaderOfTheLogStallsAndLeaves shows that the servers keep working when their output blocks, and when it is
// closed.
func TestReaderOfTheLogStallsAndLeaves(t *testing.T) {
	t.Parallel()
	pipe, closeReader := stalledPipe(t)
	c := &harness.ProcessCluster{Cluster: harness.NewCluster(t, t.TempDir(), 3), Programs: map[string]string{}}
	for _, name := range c.Processes() {
		c.Programs[name] = loggingTo(t, pipe)
	}
	c.StartAll()

	expectSeats := c.SellSeats()
	c.Restart(c.Leader())
	c.WaitHealthy(harness.ReadyDeadline)

	// A manager's forbidden requests cause audit lines, until the buffer for the output overflows.
	manager := c.NewUserClient("TORM0001", 1)
	counted := regexp.MustCompile(`(?s)\ndems_frontend_audit_lost_total [1-9].*\ndems_log_lines_dropped_total [1-9]`)
	harness.Eventually(t, harness.ReadyDeadline, "dropped lines are counted", func() error {
		for range 1000 {
			manager.Ask(t.Context(), http.MethodGet, c.URL+"/v1/snapshot", "")
		}
		if _, metrics, _ := c.Get("/metrics"); !counted.Match(metrics) {
			return errors.New("the metrics have none")
		}
		return nil
	})

	closeReader()
	c.Lead(c.Follower()) // makes the nodes log to the closed pipe
	expectSeats(&c.Cluster)
}

func TestDevWithAStalledReader(t *testing.T) {
	t.Parallel()
	pipe, _ := stalledPipe(t)
	c, address := harness.NewCluster(t, t.TempDir(), 1), testport.Address(t)
	c.URL = "http://" + address
	dev := harness.StartChild(t, t.TempDir(), nil, loggingTo(t, pipe), "dev", "--nodes", "1",
		"--data-dir", c.DataDir, "--listen", address)
	defer func() { harness.MustSucceed(t, dev.End(syscall.SIGTERM)) }()
	c.WaitHealthy(harness.ReadyDeadline)

	expectSeats := c.SellSeats()
	c.WaitRestarted("n1", c.Signal("n1", syscall.SIGKILL), harness.ReadyDeadline)
	c.WaitHealthy(harness.ReadyDeadline)
	expectSeats(&c)
}
