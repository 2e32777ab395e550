package logarchive

import (
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
)

func TestScriptReportsItsOutput(t *testing.T) {
	err := RunScript(t.Context(), `echo "no room for $1" >&2; false; true`, "an hour")
	if err == nil || !strings.Contains(err.Error(), "no room for an hour") {
		t.Errorf("%v, want the output", err)
	}
}

func TestScriptIsKilledWithItsChildren(t *testing.T) {
	held, never := filepath.Join(t.TempDir(), "held"), filepath.Join(t.TempDir(), "never")
	if err := errors.Join(syscall.Mkfifo(held, 0o600), syscall.Mkfifo(never, 0o600)); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancelCause(t.Context())
	done := make(chan error)
	go func() { done <- RunScript(ctx, `(read line <"$2") >"$1" & wait`, held, never) }()

	// Opening the pipe waits for the shell's child, and reading it waits until that child is dead.
	pipe, err := os.Open(held)
	cancel(errCopyTimeout)
	if err != nil {
		t.Fatal(err)
	}
	defer pipe.Close()
	if _, err := io.ReadAll(pipe); err != nil {
		t.Error(err)
	}
	if err := <-done; !errors.Is(err, errCopyTimeout) {
		t.Errorf("%v, want %v", err, errCopyTimeout)
	}
}
