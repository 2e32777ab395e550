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
	"testing/synctest"
	"time"

	"dems"
	"dems/access"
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

// A manager's token is announced if a relay uses it, but not if a person does. An old token raises no alarm.
func TestTokenOfARelayIsAnnounced(t *testing.T) {
	t.Parallel()
	c, folder := harness.StartProcesses(t, 1), t.TempDir()
	signer, err := access.LoadSigner(c.TokenKey())
	harness.MustSucceed(t, err)

	changesAs := func(user string, daysLeft int, flags ...string) harness.Outcome {
		id, _ := dems.ParseUserID(user)
		issued, token := time.Now().AddDate(0, 0, daysLeft-90), ""
		synctest.Test(t, func(t *testing.T) { // its clock begins in the past
			time.Sleep(time.Until(issued))
			token, err = signer.Sign(access.UserIdentity(id), dems.MaxTokenLifetime)
			harness.MustSucceed(t, err)
		})
		return harness.RunProgram(t, "env", append([]string{"DEMS_TOKEN=" + token, harness.Demsctl(), "changes", "--endpoint", c.URL}, flags...)...)
	}
	expect := func(command harness.Outcome, wantCommand, wantCheck int, want ...string) {
		t.Helper()
		check := c.Try("cluster", "status", "--check")
		if command.Status != wantCommand || check.Status != wantCheck || strings.Contains(check.Stdout, "maria") {
			t.Fatalf("%v\nand then: %v", command, check)
		}
		harness.MustSucceed(t, lacking(check.Stdout, want...))
	}

	secret := filepath.Join(folder, "secret")
	harness.MustSucceed(t, os.WriteFile(secret, []byte(harness.RelaySecret+"\n"), 0o600))
	url, _ := harness.ReceiveWebhooks(t)
	asRelay := []string{"--post", url, "--cursor", filepath.Join(folder, "cursor"), "--secret-file", secret}

	expect(changesAs("TORM:maria", 5), 0, 0)
	expect(changesAs("TORS:web", -30), 1, 0, "token_expired", "TORS:web")
	expect(changesAs("TORM:relay", 5, asRelay...), 0, 1, "token_ending", "TORM:relay")
	expect(changesAs("TORM:relay", 80, asRelay...), 0, 0)
}

func expectCursorInUse(t *testing.T, command []string) {
	t.Helper()
	second := harness.RunProgram(t, command[0], command[1:]...)
	if second.Status != 2 || !strings.Contains(second.Stderr, "in use by another demsctl") {
		t.Errorf("a second relay: %v", second)
	}
}
