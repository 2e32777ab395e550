package main

import (
	"bufio"
	"context"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/rogpeppe/go-internal/testscript"

	"dems/internal/wait"
)

// TestMain puts demsd on the PATH of the tests.
func TestMain(m *testing.M) {
	testscript.Main(m, map[string]func(){"demsd": main, "demsd-without-dns": mainWithoutDNS})
}

// processContext returns a context that kills child processes which a failing test would otherwise wait for forever.
func processContext(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	t.Cleanup(cancel)
	return ctx
}

// TestServersEndWithTheirSupervisor starts servers as macOS does: without a parent-death signal.
func TestServersEndWithTheirSupervisor(t *testing.T) {
	ctx := processContext(t)
	d := newTestDev(t)
	d.level = "info"
	prepare(t, d)

	d.nodes = 1
	l := planLayout(t, d)
	s := &supervisor{executable: "demsd"}

	for _, p := range []process{d.nodeProcess("n1", l), d.frontEndProcess(0, "127.0.0.1:0", l)} {
		command, lifeline, err := s.command(ctx, p)
		if err != nil {
			t.Fatal(err)
		}
		var log strings.Builder
		command.Stderr = &log
		command.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
		if err := command.Start(); err != nil {
			t.Fatal(err)
		}

		running := wait.While(ctx, os.ErrNotExist, time.Minute, func() error {
			_, err := os.Stat(filepath.Join(p.dir, "pid"))
			return err
		})
		lifeline.Close()

		err = command.Wait()
		if running != nil || exitStatus(err) != statusFailed || !strings.Contains(log.String(), "dev has exited") {
			t.Errorf("%s: start: %v; end: %v\n%s", p.name, running, err, &log)
		}
	}
}

// startDev runs a development cluster of one node, and returns when it is ready.
func startDev(t *testing.T, arguments ...string) *exec.Cmd {
	t.Helper()

	arguments = append([]string{"dev", "--nodes", "1", "--listen", "127.0.0.1:0"}, arguments...)
	command := exec.CommandContext(processContext(t), "demsd", arguments...)
	command.Cancel = func() error { return command.Process.Signal(syscall.SIGTERM) }
	command.Stderr = t.Output()
	output, err := command.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}

	if err := command.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = command.Wait() })

	line, err := bufio.NewReader(output).ReadString('\n')
	if !strings.HasPrefix(line, "ready: ") {
		t.Fatalf("dev printed %q, %v", line, err)
	}
	return command
}

func TestClosedTerminalEndsDevInOrder(t *testing.T) {
	// Under nohup, SIGHUP is ignored, and dev would inherit that. Handling the signal here restores the default for
	// children.
	_, stop := signal.NotifyContext(t.Context(), syscall.SIGHUP)
	defer stop()

	folder := t.TempDir()
	command := startDev(t, "--data-dir", folder)

	if err := command.Process.Signal(syscall.SIGHUP); err != nil {
		t.Fatal(err)
	}
	if err := command.Wait(); err != nil {
		t.Errorf("dev ended with %v", err)
	}

	for _, server := range []string{"n1", "fe1"} {
		if _, err := os.Stat(filepath.Join(folder, server, "pid")); err == nil {
			t.Errorf("%s has left its pid file", server)
		}
	}
}

func TestServersShareTheProcessors(t *testing.T) {
	for _, c := range []struct{ servers, processors, want int }{
		{4, 1, 1}, {4, 2, 1}, {4, 8, 4}, {18, 8, 1}, {2, 8, 8}, {1, 8, 8},
	} {
		if got := threadsEach(c.servers, c.processors); got != c.want {
			t.Errorf("%d servers on %d processors get %d threads, want %d", c.servers, c.processors, got, c.want)
		}
	}

	for own, want := range map[string]string{"": "GOMAXPROCS=3", "7": "GOMAXPROCS=7"} {
		t.Setenv("GOMAXPROCS", own)
		s := &supervisor{executable: "demsd", threads: 3}
		command, lifeline, err := s.command(t.Context(), process{args: func() []string { return nil }})
		if err != nil {
			t.Fatal(err)
		}
		lifeline.Close()

		if !slices.Contains(command.Environ(), want) {
			t.Errorf("with GOMAXPROCS=%s, a server lacks %s", own, want)
		}
	}
}
