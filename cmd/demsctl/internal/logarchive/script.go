package logarchive

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"strings"
	"syscall"
	"time"
)

// maxOutputBytes is how much of a script's output its error shows.
const maxOutputBytes = 1 << 10

// RunScript runs a shell command with arguments. When ctx is done, it kills the shell and the programs that it started.
// The output appears only in the error, because a command that runs every two seconds would flood the log.
func RunScript(ctx context.Context, script string, arguments ...string) error {
	var output tail
	return runScript(ctx, &output, &output, script, arguments)
}

// ReadScript is like RunScript, but returns the standard output.
func ReadScript(ctx context.Context, script string, arguments ...string) (string, error) {
	var printed strings.Builder
	err := runScript(ctx, &printed, new(tail), script, arguments)
	return printed.String(), err
}

func runScript(ctx context.Context, stdout io.Writer, stderr *tail, script string, arguments []string) error {
	shell := exec.CommandContext(ctx, "/bin/sh", append([]string{"-ec", script, "sh"}, arguments...)...)
	shell.Stdout = stdout
	shell.Stderr = stderr
	shell.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	shell.Cancel = func() error { return syscall.Kill(-shell.Process.Pid, syscall.SIGKILL) }
	// A successful command may leave a process behind that keeps the output open, such as a shared SSH connection.
	shell.WaitDelay = time.Second

	if err := shell.Run(); err != nil && !errors.Is(err, exec.ErrWaitDelay) {
		return fmt.Errorf("%w: %s", cmp.Or(context.Cause(ctx), err), cmp.Or(string(bytes.TrimSpace(*stderr)), "no output"))
	}
	return nil
}

// tail keeps the last maxOutputBytes that were written to it.
type tail []byte

func (t *tail) Write(data []byte) (int, error) {
	all := append(*t, data...)
	*t = all[max(0, len(all)-maxOutputBytes):]
	return len(data), nil
}
