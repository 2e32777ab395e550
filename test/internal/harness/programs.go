//go:build linux

package harness

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"dems/test/planted"
	"dems/test/testscale"
)

// Programs is the folder with demsd and demsctl, built once for all tests.
var Programs string

// Main builds the programs, runs the tests and exits. Every package that uses the harness calls it
// from TestMain. Servers inherit LongElectionTimeout, except at full scale, which measures the defaults.
func Main(m *testing.M) { MainWith(m, testscale.Of(LongElectionTimeout, DefaultElectionTimeout)) }

// MainWith is like Main, but servers inherit electionTimeout at either scale.
func MainWith(m *testing.M, electionTimeout string) {
	status, err := buildAndRun(m, electionTimeout)
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		status = 1
	}
	os.Exit(status)
}

func buildAndRun(m *testing.M, electionTimeout string) (status int, err error) {
	if Programs, err = os.MkdirTemp("", "dems-programs-"); err != nil {
		return 1, err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(Programs)) }()
	if err := os.Chmod(Programs, 0o755); err != nil { // one test runs demsd as another user
		return 1, err
	}
	if err := Build(Programs, "dems/cmd/demsd", "dems/cmd/demsctl"); err != nil {
		return 1, err
	}
	name, value, _ := strings.Cut(electionTimeout, "=")
	if err := os.Setenv(name, value); err != nil {
		return 1, err
	}
	return m.Run(), nil
}

// Demsd and Demsctl return the paths of the programs under test.
func Demsd() string   { return filepath.Join(Programs, "demsd") }
func Demsctl() string { return filepath.Join(Programs, "demsctl") }

// Demsmirror returns the path of demsmirror. Few tests need it, so it is built into Programs at its first use.
func Demsmirror(t testing.TB) string {
	t.Helper()
	MustSucceed(t, buildDemsmirror())
	return filepath.Join(Programs, "demsmirror")
}

var buildDemsmirror = sync.OnceValue(func() error { return Build(Programs, "dems/cmd/demsmirror") })

// editedBuilds has, for each list of edits, a function that builds its demsd once.
var editedBuilds sync.Map

// DemsdWith returns a demsd whose source has some edits. Tests with the same edits share one build.
func DemsdWith(t testing.TB, edits ...planted.Edit) string {
	t.Helper()
	once := sync.OnceValues(func() (string, error) { return buildEdited(edits) })
	build, _ := editedBuilds.LoadOrStore(fmt.Sprintf("%q", edits), once)
	program, err := build.(func() (string, error))()
	MustSucceed(t, err)
	return program
}

func buildEdited(edits []planted.Edit) (string, error) {
	folder, err := os.MkdirTemp(Programs, "edited-")
	if err != nil {
		return "", err
	}
	overlay, err := planted.Overlay(folder, edits)
	if err != nil {
		return "", err
	}
	program := filepath.Join(folder, "demsd")
	return program, build(".", nil, program, "-overlay", overlay, "dems/cmd/demsd")
}

// Outcome is the result of a program that has ended.
type Outcome struct {
	Status         int
	Stdout, Stderr string
}

func (o Outcome) String() string {
	return fmt.Sprintf("exit status %d\nstandard output:\n%s\nstandard error:\n%s", o.Status, o.Stdout, o.Stderr)
}

// ProgramDeadline bounds a program that is expected to end by itself.
const ProgramDeadline = time.Minute

// OutputDeadline bounds reading the rest of the output after a program has exited, in case a child still has the pipe open.
// On a busy machine, the test itself can take more than a second to get to it.
const OutputDeadline = 30 * time.Second

// RunProgram runs a program to its end.
func RunProgram(t *testing.T, path string, args ...string) Outcome {
	t.Helper()
	return RunCommand(t, func(ctx context.Context) *exec.Cmd { return exec.CommandContext(ctx, path, args...) })
}

// RunDemsctl runs demsctl to its end, with the key that signs the tokens of a cluster.
func RunDemsctl(t *testing.T, key string, args ...string) Outcome {
	t.Helper()
	return RunCommand(t, demsctlWithKey(key, args...))
}

func demsctlWithKey(key string, args ...string) func(context.Context) *exec.Cmd {
	return func(ctx context.Context) *exec.Cmd {
		command := exec.CommandContext(ctx, Demsctl(), args...)
		command.Env = append(os.Environ(), "DEMS_KEY="+key)
		return command
	}
}

// RunCommand runs a command to its end.
func RunCommand(t *testing.T, make func(context.Context) *exec.Cmd) Outcome {
	t.Helper()
	return runCommandWithin(t, ProgramDeadline, make)
}

func runCommandWithin(t *testing.T, deadline time.Duration, make func(context.Context) *exec.Cmd) Outcome {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), deadline)
	defer cancel()
	var stdout, stderr bytes.Buffer
	command := make(ctx)
	command.Stdout, command.Stderr = &stdout, &stderr
	command.WaitDelay = OutputDeadline
	err := command.Run()
	if ctx.Err() != nil {
		t.Fatalf("%s did not end by itself\n%s%s", strings.Join(command.Args, " "), stdout.String(), stderr.String())
	}
	if _, exited := errors.AsType[*exec.ExitError](err); err != nil && !exited {
		t.Fatal(err)
	}
	return Outcome{command.ProcessState.ExitCode(), stdout.String(), stderr.String()}
}

// Eventually calls a condition until it returns nil, and fails the test if that takes too long.
func Eventually(t *testing.T, within time.Duration, what string, condition func() error) {
	t.Helper()
	began := time.Now()
	for {
		waited := time.Since(began) // measured first, so that a stall during the check can't fail the test
		err := condition()
		if err == nil {
			return
		}
		if waited >= within {
			t.Fatalf("%s: not within %v: %v", what, within, err)
		}
		time.Sleep(min(pauseAfter(waited), within-time.Since(began)))
	}
}

// pauseAfter returns the pause before Eventually checks again, when it has already waited for so long. At the short scale
// the pause grows, because many conditions start a process or ask every node. At full scale, waits are measured.
func pauseAfter(waited time.Duration) time.Duration {
	if testscale.Full {
		return 10 * time.Millisecond
	}
	return min(25*time.Millisecond+waited/10, 200*time.Millisecond)
}

// MustSucceed ends the test on an error.
func MustSucceed(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// RunTool runs a program that has to succeed, and returns what it wrote to standard output.
func RunTool(t *testing.T, folder, name string, arguments ...string) string {
	t.Helper()
	var stdout, stderr strings.Builder
	command := exec.Command(name, arguments...)
	command.Dir = folder
	command.Stdout, command.Stderr = &stdout, &stderr
	command.WaitDelay = OutputDeadline
	timer := time.AfterFunc(BuildDeadline, func() { _ = command.Process.Kill() })
	defer timer.Stop()
	if err := command.Run(); err != nil {
		t.Fatalf("%s: %v\n%s%s", strings.Join(command.Args, " "), err, stdout.String(), stderr.String())
	}
	return strings.TrimSpace(stdout.String())
}
