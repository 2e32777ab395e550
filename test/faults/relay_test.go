//go:build linux

package faults

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"dems/test/internal/harness"
)

// TestKilledRelayLosesNothing kills a relay before and after the receiver's answers, while it catches up
// and while it follows.
func TestKilledRelayLosesNothing(t *testing.T) {
	t.Parallel()
	const bookings = 30
	c, folder := harness.StartDev(t, t.TempDir()), t.TempDir()
	book := func(from, to int) {
		var lines []string
		for number := from; number < to; number++ {
			lines = append(lines, fmt.Sprintf("book seminar/TORM100531 --customer TORC%04d", number))
		}
		c.Script(harness.Demsctl(), lines...)
	}
	c.Script(harness.Demsctl(), "event add seminar/TORM100531 --capacity 99")
	book(0, bookings/2)

	url, next := harness.ReceiveWebhooks(t)
	secret := filepath.Join(folder, "secret")
	harness.MustSucceed(t, os.WriteFile(secret, []byte(harness.RelaySecret+"\n"), 0o600))
	command := []string{harness.Demsctl(), "changes", "--follow", "--endpoint", c.URL, "--timeout", "1m",
		"--post", url, "--cursor", filepath.Join(folder, "cursor"), "--secret-file", secret}
	relay := harness.StartChild(t, folder, nil, command...)
	t.Cleanup(func() { _ = relay.End(syscall.SIGKILL) })

	var ids, accepted []string // of each change once
	for requests, kills := 1, 0; len(accepted) < 1+bookings; requests++ {
		if requests > len(accepted)+kills+1 {
			t.Fatalf("%d requests for %d changes, after %d kills", requests, len(accepted), kills)
		}

		hook := next()
		if requests == 1 {
			expectCursorInUse(t, command)
		}

		if requests%7 != 0 {
			close(hook.Accept)
			if !slices.Contains(ids, hook.ID) {
				ids, accepted = append(ids, hook.ID), append(accepted, hook.Body)
				if len(accepted) == 1+bookings/2 {
					book(bookings/2, bookings)
				}
			}
		}
		if requests%7 == 0 || requests%5 == 0 {
			harness.MustSucceed(t, relay.End(syscall.SIGKILL))
			relay = harness.StartChild(t, folder, nil, command...)
			kills++
		}
	}

	all := harness.RunProgram(t, harness.Demsctl(), "changes", "--endpoint", c.URL, "-o", "json")
	if want := strings.Split(strings.TrimSpace(all.Stdout), "\n"); !slices.Equal(accepted, want) {
		t.Errorf("the receiver has\n%s\nand the cluster\n%v", strings.Join(accepted, "\n"), all)
	}
}

func expectCursorInUse(t *testing.T, command []string) {
	t.Helper()
	second := harness.RunProgram(t, command[0], command[1:]...)
	if second.Status != 2 || !strings.Contains(second.Stderr, "in use by another demsctl") {
		t.Errorf("a second relay: %v", second)
	}
}
