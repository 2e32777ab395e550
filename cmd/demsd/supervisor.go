package main

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"time"

	"dems/cluster"
	"dems/internal/program/crash"
	"dems/internal/wait"
)

const (
	// stopTimeout is how long a process may take to exit after SIGTERM before it is killed.
	stopTimeout = 15 * time.Second
	// minUptime is how long a process must have run to be restarted without a pause.
	minUptime = time.Second
	// minUptimeAfterFailure replaces minUptime if the process has failed (see isFailure). It is longer because a
	// process may run for a while before it hits the same failure again.
	minUptimeAfterFailure = 30 * time.Second
	// minRestartPause and maxRestartPause bound the pause before restarting a process that exited too early. The pause
	// doubles each time.
	minRestartPause = 100 * time.Millisecond
	maxRestartPause = 5 * time.Second
)

// lifelineVariable is set in the environment of supervised processes. It tells them that standard input is a lifeline:
// a pipe that closes when the supervisor dies.
const lifelineVariable = "DEMSD_LIFELINE"

// process is a process that a supervisor keeps running.
type process struct {
	name string
	dir  string          // its output is appended to the file named log in this directory
	args func() []string // returns the arguments; called at each start

	minThreads  int      // a lower bound for supervisor.threads
	environment []string // in addition to the supervisor's
}

// supervisor runs child processes of this binary, and restarts them when they exit.
type supervisor struct {
	executable string
	inherited  []*os.File // passed to every child, which thereby also holds dev's lock on the data directory
	threads    int        // GOMAXPROCS of every child, unless the environment sets it; 0 for Go's default
}

// threadsEach returns the GOMAXPROCS for each child, given the number of servers and the number of processors that they
// share. With Go's default, each process would have idle threads that spin looking for work, and take CPU time from the
// others. Each gets twice its even share, because at most half of the servers are busy at the same moment.
func threadsEach(servers, processors int) int {
	return min(max(2*processors/servers, 1), processors)
}

// failure describes a process that exited with an error status, crashed, or could not be started. A restart may not fix
// the cause, such as a damaged file or a port that is in use.
type failure struct {
	process string
	reason  string // its last line of output, or the cause of its crash
	status  int    // its exit status, or -1 if it has none
	times   int    // how often it has failed in a row
}

// keepRunning runs p, and restarts it whenever it exits, until the context starting is done. When ctx is done, it stops
// the process with SIGTERM, and kills it after stopTimeout. The contexts are separate so that, during a shutdown, nodes
// are no longer restarted, but keep running until the front ends have stopped.
//
// After each failure, keepRunning calls failed. If that returns an error, keepRunning returns it. It returns
// errRemovedWhileRunning if p is a node that was removed from its cluster.
func (s *supervisor) keepRunning(ctx, starting context.Context, p process, failed func(failure) error) error {
	var r restarts
	for starting.Err() == nil {
		started := time.Now()
		reason, err := s.runOnce(ctx, p)
		if ctx.Err() != nil {
			return nil
		}
		if exitStatus(err) == statusRemoved || wasRemoved(p.dir, cluster.NodeID(p.name)) {
			return errRemovedWhileRunning
		}

		r.ended(time.Since(started), isFailure(err))
		now := failure{p.name, cmp.Or(reason, fmt.Sprint(err)), exitStatus(err), r.failures}
		if isFailure(err) {
			if err := failed(now); err != nil {
				return err
			}
		}
		if now.times < 2 { // log only the first of several consecutive failures
			slog.Warn("process ended; starting it again",
				"process", p.name, "status", fmt.Sprint(err), "said", now.reason)
		}
		wait.For(starting, r.pause)
	}
	return nil
}

// isFailure reports whether err, the result of running a process, means that the process exited with an error status,
// crashed, or could not be started. Being killed by a signal from outside, as in a drill, is not a failure.
func isFailure(err error) bool {
	exit, ended := errors.AsType[*exec.ExitError](err)
	return err != nil && (!ended || exit.Exited() || isCrash(err))
}

// isCrash reports whether err, the result of running a process, means that it crashed. demsd terminates with
// crash.Signal after a panic or a fatal error. It gets SIGSEGV instead if Go's runtime itself faults meanwhile.
func isCrash(err error) bool {
	exit, ended := errors.AsType[*exec.ExitError](err)
	if !ended {
		return false
	}

	status, ok := exit.Sys().(syscall.WaitStatus)
	return ok && (status.Signal() == crash.Signal || status.Signal() == syscall.SIGSEGV)
}

// exitStatus returns the exit status in err, the result of running a process. It returns -1 if err has none.
func exitStatus(err error) int {
	if exit, ended := errors.AsType[*exec.ExitError](err); ended {
		return exit.ExitCode()
	}
	return -1
}

// restarts decides when a process is started again.
type restarts struct {
	pause    time.Duration // before the next start
	failures int           // consecutive failures
}

// ended records that the process exited after running for uptime, and computes the pause before its next start.
func (r *restarts) ended(uptime time.Duration, failed bool) {
	enough := minUptime
	if failed {
		enough = minUptimeAfterFailure
	}
	if uptime >= enough {
		*r = restarts{}
	} else {
		r.pause = min(max(2*r.pause, minRestartPause), maxRestartPause)
	}
	if failed {
		r.failures++
	} else {
		r.failures = 0
	}
}

// runOnce runs p until it exits. reason is its last line of output, or the cause if it crashed.
func (s *supervisor) runOnce(ctx context.Context, p process) (reason string, err error) {
	if err := os.MkdirAll(p.dir, 0o700); err != nil {
		return "", fmt.Errorf("directory of %s: %w", p.name, err)
	}
	log, err := os.OpenFile(filepath.Join(p.dir, "log"), os.O_CREATE|os.O_APPEND|os.O_RDWR, 0o644)
	if err != nil {
		return "", fmt.Errorf("log of %s: %w", p.name, err)
	}
	defer log.Close()
	before, err := log.Stat()
	if err != nil {
		return "", err
	}
	command, _, err := s.command(ctx, p)
	if err != nil {
		return "", err
	}
	command.Stdout, command.Stderr = log, log
	err = runChild(command)
	if isCrash(err) {
		return crashLine(log, before.Size()), err
	}
	return lastLine(log, before.Size()), err
}

// command returns the command that runs p, and the write end of its lifeline. The lifeline is a pipe to the child's
// standard input that only the supervisor holds open, so the kernel closes it if the supervisor dies for any reason.
// Waiting for the command also closes it.
func (s *supervisor) command(ctx context.Context, p process) (command *exec.Cmd, lifeline io.Closer, err error) {
	command = exec.CommandContext(ctx, s.executable, p.args()...)
	command.Cancel = func() error { return command.Process.Signal(syscall.SIGTERM) }
	command.WaitDelay = stopTimeout
	command.SysProcAttr = childAttributes()
	command.ExtraFiles = s.inherited

	command.Env = append(os.Environ(), lifelineVariable+"=stdin")
	command.Env = append(command.Env, p.environment...)
	if s.threads > 0 && os.Getenv("GOMAXPROCS") == "" {
		command.Env = append(command.Env, "GOMAXPROCS="+strconv.Itoa(max(s.threads, p.minThreads)))
	}
	lifeline, err = command.StdinPipe()
	return command, lifeline, err
}

// exitWithSupervisor makes a supervised process exit when its lifeline closes. That replaces the parent-death signal on
// systems other than Linux. As with that signal, there is no orderly shutdown, because the next demsd dev may already
// be waiting for the lock on the data directory.
func exitWithSupervisor() {
	if os.Getenv(lifelineVariable) == "" {
		return
	}

	go func() { // runs until the process exits
		_, _ = io.Copy(io.Discard, os.Stdin) // a read error counts as a closed lifeline
		slog.Error("demsd dev has exited, so this process is exiting too")
		flushLog()
		os.Exit(statusFailed)
	}()
}

// lastLine returns the last line that was written to file after offset, without the prefix "demsd: ". It reads at most
// the last 4 KiB.
func lastLine(file *os.File, offset int64) string {
	const most = 4096
	info, err := file.Stat()
	if err != nil {
		return ""
	}
	data, err := io.ReadAll(io.NewSectionReader(file, max(offset, info.Size()-most), most))
	if err != nil {
		return ""
	}
	data = bytes.TrimSpace(data)
	return strings.TrimPrefix(string(data[bytes.LastIndexByte(data, '\n')+1:]), "demsd: ")
}

// crashCause matches the line with which Go begins the report of a crash.
var crashCause = regexp.MustCompile(`^(panic|fatal error|SIG[A-Z]+): `)

// crashLine returns the first line in file after offset that matches crashCause, or "".
func crashLine(file *os.File, offset int64) string {
	lines := bufio.NewReader(io.NewSectionReader(file, offset, math.MaxInt64-offset))
	for {
		line, _, err := lines.ReadLine()
		if err != nil {
			return ""
		}
		if crashCause.Match(line) {
			return string(line)
		}
	}
}
