package main

import (
	"strings"
	"testing"

	"github.com/creack/pty"
)

func TestInvitationsAvoidTerminals(t *testing.T) {
	t.Setenv(rootVariable, t.TempDir())
	keyboard, terminal, err := pty.Open()
	if err != nil {
		t.Fatal(err)
	}
	defer keyboard.Close()
	defer terminal.Close()

	for _, command := range []string{"invite", "join"} {
		var said strings.Builder
		status := run(t.Context(), []string{command}, terminal, terminal, &said)
		if status != statusUsage || !strings.Contains(said.String(), joinLine) {
			t.Errorf("%s: status %d, %s", command, status, &said)
		}
	}
}
