//go:build linux

package harness

import (
	"context"
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"dems/drill/report"
)

// Advice returns the commands that `demsd dev` prints as advice on standard error.
func (c *DevCluster) Advice() string {
	var commands strings.Builder
	for line := range strings.Lines(c.Errors() + "\n") {
		if command, found := strings.CutPrefix(line, "  "); found {
			commands.WriteString(command)
		}
	}
	return commands.String()
}

// ExpectErrors checks that the parent wrote texts to standard error.
func (c *DevCluster) ExpectErrors(texts ...string) {
	c.T.Helper()
	for _, text := range texts {
		if said := c.Errors(); !strings.Contains(said, text) {
			c.T.Errorf("standard error does not say %q:\n%s", text, said)
		}
	}
}

// Follow runs commands in a shell.
func (c *DevCluster) Follow(commands string) {
	c.T.Helper()
	got := RunCommand(c.T, func(ctx context.Context) *exec.Cmd {
		command := exec.CommandContext(ctx, "sh", "-e", "-c", commands)
		command.Env = append(os.Environ(), "PATH="+Programs+":"+os.Getenv("PATH"))
		return command
	})
	if got.Status != 0 {
		c.T.Fatalf("%s\n%v", commands, got)
	}
}

// DrillWithin runs demsctl drill, and returns its report, or nil if there is none.
func (c *DevCluster) DrillWithin(deadline time.Duration, scenario string, more ...string) (Outcome, *report.Report) {
	c.T.Helper()
	keep := filepath.Join(c.T.TempDir(), "kept")
	arguments := append([]string{"drill", scenario, "--data-dir", c.DataDir, "--endpoint", c.URL,
		"--keep", keep, "-o", "json"}, more...)
	got := runCommandWithin(c.T, deadline, demsctlWithKey(c.TokenKey(), arguments...))
	if got.Stdout == "" {
		return got, nil
	}
	r := new(report.Report)
	if err := json.Unmarshal([]byte(got.Stdout), r); err != nil {
		c.T.Fatalf("%v: %v", err, got)
	}
	for _, name := range []string{"history.jsonl", "report.json", "report.html"} {
		if info, err := os.Stat(filepath.Join(keep, name)); err != nil || info.Size() == 0 || !slices.Contains(r.Kept, filepath.Join(keep, name)) {
			c.T.Errorf("kept %q: %v", r.Kept, err)
		}
	}
	return got, r
}

// Script runs lines in the shell of a demsctl, as a manager in Toronto, and returns the output.
func (c *Cluster) Script(program string, lines ...string) string {
	c.T.Helper()
	got := RunCommand(c.T, func(ctx context.Context) *exec.Cmd {
		command := exec.CommandContext(ctx, program,
			"--endpoint", c.URL, "--user", "TORM0001", "--log-dir", "none", "--timeout", "1m", "shell")
		command.Stdin = strings.NewReader(strings.Join(lines, "\n"))
		return command
	})

	if got.Status != 0 {
		c.T.Fatal(got)
	}
	return got.Stdout
}

// Demsctl runs demsctl, which has to succeed, and returns its output.
func (c *Cluster) Demsctl(args ...string) string {
	c.T.Helper()
	got := c.Try(args...)
	if got.Status != 0 {
		c.T.Fatalf("demsctl %v: %v", args, got)
	}
	return got.Stdout
}
