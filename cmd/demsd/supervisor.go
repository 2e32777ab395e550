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
	// stopTimeout is how long a process may take to end after SIGTERM before it is killed.
	stopTimeout = 15 * time.Second
	// minUptime is how long a process has to run for its next start not to be delayed.
	minUptime = time.Second
	// minUptimeAfterFailure is the same for a process that fails, which may take a while to do so.
	minUptimeAfterFailure = 30 * time.Second
	// minRestartPause and maxRestartPause bound the pause before a process that ended too early is
	// started again. The pause doubles each time.
	minRestartPause = 100 * time.Millisecond
	maxRestartPause = 5 * time.Second
)

// lifelineVariable is set in the environment of supervised processes.
const lifelineVariable = "DEMSD_LIFELINE"

// process is a process that a supervisor keeps running.
type process struct {
	name string
	dir  string          // gets its log, as a file named log
	args func() []string // for the next start

	minThreads  int      // it gets so many, even if its share is less
	environment []string // in addition to the supervisor's
}

// supervisor starts processes of this program again when they die.
type supervisor struct {
	executable string
	inherited  []*os.File // open in every process
	threads    int        // GOMAXPROCS of every process, unless the environment has one; 0: Go's default
}

// threadsEach returns how many threads each of some servers runs at once if they share the processors.
// Idle threads look for work, and so take the processors from the other servers. At most half of
// the servers are busy at the same moment.
func threadsEach(servers, processors int) int {
	return min(max(2*processors/servers, 1), processors)
}

// failure is the end of a process that exited by itself with an error, crashed, or could not be
// started. A restart may not mend what it found: a damaged file, a port in use.
type failure struct {
	process string
	reason  string // its last line, or the cause of its crash
	status  int    // with which it exited, -1 if it did not
	times   int    // how often it has failed in a row
}

// keepRunning runs a process until ctx ends, and then ends it: SIGTERM first. A process that dies is
// started again until starting ends. After a failure keep calls failed, and returns its error.
// It returns errRemovedWhileRunning for a node that was removed from its cluster.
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
		if now.times < 2 { // the same again and again is no news
			slog.Warn("process ended; starting it again",
				"process", p.name, "status", fmt.Sprint(err), "said", now.reason)
		}
		wait.For(starting, r.pause)
	}
	return nil
}

// isFailure reports whether the error of a process is a failure. A crash is one, and a signal that
// killed it is none.
func isFailure(err error) bool {
	exit, ended := errors.AsType[*exec.ExitError](err)
	return err != nil && (!ended || exit.Exited() || isCrash(err))
}

// isCrash reports whether a process with this error has crashed.
func isCrash(err error) bool {
	exit, ended := errors.AsType[*exec.ExitError](err)
	if !ended {
		return false
	}

	status, ok := exit.Sys().(syscall.WaitStatus)
	return ok && status.Signal() == crash.Signal
}

// exitStatus returns the status that a process with this error exited with, -1 if it did not.
func exitStatus(err error) int {
	if exit, ended := errors.AsType[*exec.ExitError](err); ended {
		return exit.ExitCode()
	}
	return -1
}

// restarts decides when a process is started again.
type restarts struct {
	pause    time.Duration // before the next start
	failures int           // in a row
}

// ended records the end of a process.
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

// runOnce runs a process until it ends, and returns the last line that it wrote to standard error,
// or the cause of its crash.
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

// command returns the command of a process, and its lifeline: a pipe to its standard input that only
// the supervisor holds open. The kernel closes it however the supervisor dies. Waiting for the command
// closes it, too.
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

// exitWithSupervisor ends a supervised process when its lifeline closes. Only Linux has a signal for
// the death of a parent. The process ends at once, as by that signal, because the next demsd dev waits
// for the data folder.
func exitWithSupervisor() {
	if os.Getenv(lifelineVariable) == "" {
		return
	}

	go func() { // ends with the process
		_, _ = io.Copy(io.Discard, os.Stdin) // a broken lifeline counts as closed
		slog.Error("demsd dev has exited, so this process is exiting too")
		flushLog()
		os.Exit(statusFailed)
	}()
}

// lastLine returns the last line of what was written to a file after an offset, at most 4 KiB of
// it.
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

// crashLine returns the cause of a crash that was reported in a file after an offset, or "".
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
