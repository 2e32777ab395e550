package main

import (
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"os/signal"
	"syscall"
	"testing"

	"dems/internal/program/crash"
)

// panicVariable makes a child process panic when it receives SIGUSR2. A fatal signal such as SIGBUS would not always end
// it with crash.Signal; see crash.BySignal.
const panicVariable = "TEST_PANIC_ON_SIGUSR2"

func init() {
	if os.Getenv(panicVariable) == "" {
		return
	}
	received := make(chan os.Signal, 1)
	signal.Notify(received, syscall.SIGUSR2)
	go func() {
		<-received
		panic("on purpose")
	}()
}

// TestCrashIsNoUsageError matters for the relay, which systemd does not restart after exitUsage.
func TestCrashIsNoUsageError(t *testing.T) {
	running := make(chan *exec.Cmd, 1)
	frontEnd := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		select {
		case command := <-running:
			if err := command.Process.Signal(syscall.SIGUSR2); err != nil {
				t.Error(err)
			}
		case <-r.Context().Done():
		}
		<-r.Context().Done()
	}))
	defer frontEnd.Close()

	command := exec.CommandContext(t.Context(), "demsctl", "--endpoint", frontEnd.URL, "changes", "--follow")
	command.Dir = t.TempDir()
	command.Env = append(os.Environ(), panicVariable+"=1")
	if err := command.Start(); err != nil {
		t.Fatal(err)
	}
	running <- command

	err := command.Wait()
	if command.ProcessState.Sys().(syscall.WaitStatus).Signal() != crash.Signal {
		t.Errorf("it ended with %v, want %v", err, crash.Signal)
	}
}
