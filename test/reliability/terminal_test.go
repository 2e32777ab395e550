//go:build linux

package reliability

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"strings"
	"testing"
	"time"

	"dems/test/internal/harness"
)

// terminal runs scripts as root.
type terminal struct {
	t           *testing.T
	environment []string
	shell       []string // the command that starts bash
	prelude     string   // comes before each script
}

func rootEnvironment() []string {
	return []string{"PATH=/usr/sbin:/usr/bin", "HOME=/root", "USER=root"}
}

// try runs a script in a new shell, up to its first failure.
func (s *terminal) try(script string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), 3*time.Minute)
	defer cancel()
	shell := exec.CommandContext(ctx, s.shell[0], s.shell[1:]...)
	shell.Args = append(shell.Args, "-e", "-o", "pipefail", "-c", s.prelude+script)
	shell.Env, shell.WaitDelay = s.environment, harness.OutputDeadline

	output, err := shell.CombinedOutput()
	if err != nil {
		err = fmt.Errorf("%s\n%w\n%s", script, errors.Join(err, ctx.Err()), output)
	}
	return string(output), err
}

// run expects a script to succeed, and to print some texts.
func (s *terminal) run(script string, texts ...string) string {
	s.t.Helper()
	output, err := s.try(script)
	harness.MustSucceed(s.t, err)
	for _, text := range texts {
		if !strings.Contains(output, text) {
			s.t.Fatalf("%s\nprints no %q:\n%s", script, text, output)
		}
	}
	return output
}

// expectFailure expects a script to fail, and to print all of causes.
func (s *terminal) expectFailure(script string, causes ...string) {
	s.t.Helper()
	output, err := s.try(script)
	for _, cause := range causes {
		if err == nil || !strings.Contains(output, cause) {
			s.t.Fatalf("%s\nshould fail with %q:\n%s", script, cause, output)
		}
	}
	s.t.Log(output)
}

// await repeats a script until it succeeds, for up to two minutes. SECONDS is bash's time since its start.
func (s *terminal) await(script string) {
	s.t.Helper()
	s.run("until " + script + "; do sleep 0.5; ((SECONDS < 120)); done")
}

// expectUnchanged expects a script to print the same before and after some work.
func (s *terminal) expectUnchanged(script string, work func()) {
	s.t.Helper()
	before := s.run(script)
	work()
	if after := s.run(script); after != before {
		s.t.Fatalf("%s\nprinted:\n%s\nand now:\n%s", script, before, after)
	}
}
