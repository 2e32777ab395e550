package main

import (
	"context"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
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

func TestCrashIsNoUsageError(t *testing.T) {
	t.Setenv(panicVariable, "1")
	eachRole(t, func(t *testing.T, role string, s *lonelyServer) {
		if err := s.Process.Signal(syscall.SIGUSR2); err != nil {
			t.Fatal(err)
		}
		err := s.Wait()
		endedBy := s.ProcessState.Sys().(syscall.WaitStatus).Signal()
		if endedBy != crash.Signal || !strings.Contains(readText(s.log), "panic: on purpose") {
			t.Errorf("it ended with %v, want %v", err, crash.Signal)
		}

		if err := exec.Command("demsd", role, "--wrong").Run(); exitStatus(err) != statusUsage {
			t.Errorf("a wrong flag ends it with %v", err)
		}
	})
}

// TestUnitsRestartAfterASignal checks the systemd units. systemd restarts a service unless the unit lists its exit
// status or signal as an exception.
func TestUnitsRestartAfterASignal(t *testing.T) {
	onlyStatuses := regexp.MustCompile(`(?m)^RestartPreventExitStatus=(\d ?)+$`)
	for _, name := range []string{"node", "frontend", "relay"} {
		unit := readText("../../packaging/dems-" + name + ".service")
		if !strings.Contains(unit, "\nRestart=always\n") || !onlyStatuses.MatchString(unit) {
			t.Errorf("the unit of the %s does not restart it after a crash", name)
		}
	}
}

func TestSupervisorRestartsAfterACrash(t *testing.T) {
	d := newTestDev(t)
	d.level = "info"
	prepare(t, d)
	d.nodes = 1
	p := d.nodeProcess("n1", planLayout(t, d))

	ctx, stop := context.WithCancel(processContext(t))
	failures, ended := make(chan failure, 1), make(chan error)
	go func() {
		ended <- (&supervisor{executable: "demsd"}).keepRunning(ctx, ctx, p, func(f failure) error {
			select {
			case failures <- f:
			default:
			}
			return nil
		})
	}()
	defer func() {
		stop()
		if err := <-ended; err != nil {
			t.Error(err)
		}
	}()

	pid := func() int {
		number, _ := strconv.Atoi(strings.TrimSpace(readText(filepath.Join(p.dir, "pid"))))
		return number
	}
	await(t, "the node runs", func() bool { return pid() > 0 })
	first := pid()
	if err := syscall.Kill(first, syscall.SIGBUS); err != nil {
		t.Fatal(err)
	}

	await(t, "the node runs again", func() bool { return pid() > 0 && pid() != first })
	if len(failures) == 0 {
		t.Fatal("the crash does not count as a failure")
	}
	if f := <-failures; f.reason != "SIGBUS: bus error" {
		t.Errorf("the cause of the crash is %q", f.reason)
	}
}
