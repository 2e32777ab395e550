package main

import (
	"net/http"
	"net/http/httptest"
	"os/exec"
	"syscall"
	"testing"

	"dems/internal/program/crash"
)

// TestCrashIsNoUsageError matters for the relay, which systemd does not restart after exitUsage.
func TestCrashIsNoUsageError(t *testing.T) {
	running := make(chan *exec.Cmd, 1)
	frontEnd := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		select {
		case command := <-running:
			if err := command.Process.Signal(syscall.SIGBUS); err != nil {
				t.Error(err)
			}
		case <-r.Context().Done():
		}
		<-r.Context().Done()
	}))
	defer frontEnd.Close()

	command := exec.CommandContext(t.Context(), "demsctl", "--endpoint", frontEnd.URL, "changes", "--follow")
	command.Dir = t.TempDir()
	if err := command.Start(); err != nil {
		t.Fatal(err)
	}
	running <- command

	err := command.Wait()
	// Rarely, a process that is crashing dies of SIGSEGV before it can raise crash.Signal. systemd restarts it after either.
	if signal := command.ProcessState.Sys().(syscall.WaitStatus).Signal(); signal != crash.Signal && signal != syscall.SIGSEGV {
		t.Errorf("it ended with %v, want %v", err, crash.Signal)
	}
}
