package main

import (
	"encoding/pem"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"dems/cmd/internal/cli"
)

// wantRun runs demsctl with a standard input, checks the exit status, and returns all that it printed.
func wantRun(t *testing.T, getenv func(string) string, stdin string, status int, arguments ...string) string {
	t.Helper()

	var output strings.Builder
	got := run(t.Context(), arguments, strings.NewReader(stdin), &output, &output, getenv)
	if got != status {
		t.Errorf("%q: exit status %d, want %d\n%s", arguments, got, status, &output)
	}
	return output.String()
}

func wantText(t *testing.T, got, want string) {
	t.Helper()
	if !strings.Contains(got, want) {
		t.Errorf("%q is not in\n%s", want, got)
	}
}

func TestCAFile(t *testing.T) {
	frontEnd := newFrontEnd(t)
	server := httptest.NewTLSServer(frontEnd)
	defer server.Close()

	file := filepath.Join(t.TempDir(), "ca.crt")
	certificate := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})
	if err := os.WriteFile(file, append([]byte("\ufeff"), certificate...), 0o600); err != nil {
		t.Fatal(err)
	}

	getenv := environment(t, frontEnd, "DEMS_ENDPOINTS", server.URL)
	wantText(t, wantRun(t, getenv, "", cli.ExitUnavailable, "registry"), "pass its CA certificate with --ca-file")
	wantText(t, wantRun(t, getenv, "", cli.ExitDone, "registry", "--ca-file", file), "Toronto")
	wantText(t, wantRun(t, getenv, "", cli.ExitUsage, "registry", "--ca-file", os.DevNull), "contains no PEM certificate")
	wantText(t, wantRun(t, getenv, "", cli.ExitUsage, "registry", "--ca-file", file+".absent"), file+".absent")

	getenv = environment(t, frontEnd, "DEMS_ENDPOINTS", server.URL, "DEMS_CA_FILE", file)
	report := wantRun(t, getenv, "", cli.ExitDone, "bench", "--events=1", "--connections=1", "--operations=3", "--warmup=0")
	if !strings.HasPrefix(report, "3 operations") {
		t.Errorf("bench printed\n%s", report)
	}
}
