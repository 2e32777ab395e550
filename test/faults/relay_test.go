//go:build linux

package faults

import (
	"encoding/json"
	"fmt"
	"maps"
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

	// The relay is killed before the response to every 7th request, and after the response to every 5th. Each kill may
	// repeat one request. The first change is the new event, and the others are the bookings.
	var ids, accepted []string // without repeats
	for requests, kills := 1, 0; len(accepted) < 1+bookings; requests++ {
		if requests > len(accepted)+kills+1 {
			t.Fatalf("%d requests for %d changes, after %d kills", requests, len(accepted), kills)
		}

		hook := next()
		if requests == 1 {
			expectCursorInUse(t, command)
		}

		killsBeforeResponse, killsAfterResponse := requests%7 == 0, requests%5 == 0
		if !killsBeforeResponse {
			close(hook.Accept)
			if !slices.Contains(ids, hook.ID) {
				ids, accepted = append(ids, hook.ID), append(accepted, hook.Body)
				if len(accepted) == 1+bookings/2 { // the relay has caught up
					book(bookings/2, bookings)
				}
			}
		}
		if killsBeforeResponse || killsAfterResponse {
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

// TestWebhookIDsDoNotRepeatAfterARollback rolls back a server's whole disk, which also has the relay's cursor.
func TestWebhookIDsDoNotRepeatAfterARollback(t *testing.T) {
	t.Parallel()
	const sales = 10 // more than the entries that a restart and the accepted loss add
	s := startCopyingServer(t, 1)
	url, next := harness.ReceiveWebhooks(t)
	secret := filepath.Join(s.disk, "secret")
	harness.MustSucceed(t, os.WriteFile(secret, []byte(harness.RelaySecret+"\n"), 0o600))
	command := []string{harness.Demsctl(), "changes", "--follow", "--post", url, "--cursor", filepath.Join(s.disk, "cursor"),
		"--secret-file", secret, "--op", "bookEvent"}

	// sellAndRelay returns the webhook ID of each new sale, by its position in the change feed.
	sellAndRelay := func(count int) map[string]string {
		relay := harness.StartChild(t, t.TempDir(), s.environment, command...)
		defer relay.Kill()
		ids := map[string]string{}
		for range count {
			for customer := s.sell(); ; { // the relay may first send an earlier sale
				hook := next()
				close(hook.Accept)
				var change struct{ ID, CustomerID string }
				harness.MustSucceed(t, json.Unmarshal([]byte(hook.Body), &change))
				if change.CustomerID == customer {
					ids[change.ID] = hook.ID
					break
				}
			}
		}
		return ids
	}

	sellAndRelay(1)
	s.whileStopped(takeDiskSnapshot)
	lost := sellAndRelay(sales)
	s.sellAndAwaitCopy()
	s.whileStopped(putBackDiskSnapshot)
	s.awaitProblem("sales_stopped")
	s.Demsctl("cluster", "accept-loss", "--yes")

	lostIDs, reusesPosition := slices.Collect(maps.Values(lost)), false
	for position, id := range sellAndRelay(sales) {
		reusesPosition = reusesPosition || lost[position] != ""
		if slices.Contains(lostIDs, id) {
			t.Errorf("the new sale at %s has the webhook ID %s of a lost one", position, id)
		}
	}
	if !reusesPosition {
		t.Errorf("no new sale has the position of a lost one, so this test proves nothing: %v", lost)
	}
}

// TestTokenOfARelayIsAnnounced checks that the cluster status warns of a manager's token that expires within two weeks
// if a relay uses it, but not if a person does. A token that expired long ago is listed, but does not fail the check.
func TestTokenOfARelayIsAnnounced(t *testing.T) {
	t.Parallel()
	c, folder := harness.StartProcesses(t, 1), t.TempDir()
	signer, err := access.LoadSigner(c.TokenKey())
	harness.MustSucceed(t, err)

	// changesAs reads the change feed with a token that expires in daysLeft days.
	const lifetimeDays = int(dems.MaxTokenLifetime / (24 * time.Hour))
	changesAs := func(user string, daysLeft int, flags ...string) harness.Outcome {
		id, _ := dems.ParseUserID(user)
		issued, token := time.Now().AddDate(0, 0, daysLeft-lifetimeDays), ""
		synctest.Test(t, func(t *testing.T) { // its fake clock starts in 2000, so sleeping backdates the token
			time.Sleep(time.Until(issued))
			token, err = signer.Sign(access.UserIdentity(id), dems.MaxTokenLifetime)
			harness.MustSucceed(t, err)
		})
		return harness.RunProgram(t, "env", append([]string{"DEMS_TOKEN=" + token, harness.Demsctl(), "changes", "--endpoint", c.URL}, flags...)...)
	}

	// expect checks a command, and then the cluster status, which must never mention the person maria.
	type exitStatuses struct{ command, check int }
	expect := func(command harness.Outcome, want exitStatuses, wantTexts ...string) {
		t.Helper()
		check := c.Try("cluster", "status", "--check")
		if command.Status != want.command || check.Status != want.check || strings.Contains(check.Stdout, "maria") {
			t.Fatalf("%v\nand then: %v", command, check)
		}
		harness.MustSucceed(t, checkContains(check.Stdout, wantTexts...))
	}

	secret := filepath.Join(folder, "secret")
	harness.MustSucceed(t, os.WriteFile(secret, []byte(harness.RelaySecret+"\n"), 0o600))
	url, _ := harness.ReceiveWebhooks(t)
	asRelay := []string{"--post", url, "--cursor", filepath.Join(folder, "cursor"), "--secret-file", secret}

	expect(changesAs("TORM:maria", 5), exitStatuses{command: exitOK, check: exitOK})
	expect(changesAs("TORS:web", -30), exitStatuses{command: exitFailed, check: exitOK}, "token_expired", "TORS:web")
	expect(changesAs("TORM:relay", 5, asRelay...), exitStatuses{command: exitOK, check: exitFailed}, "token_ending", "TORM:relay")
	expect(changesAs("TORM:relay", 80, asRelay...), exitStatuses{command: exitOK, check: exitOK}) // a new token clears the warning
}

func expectCursorInUse(t *testing.T, command []string) {
	t.Helper()
	second := harness.RunProgram(t, command[0], command[1:]...)
	if second.Status != 2 || !strings.Contains(second.Stderr, "in use by another demsctl") {
		t.Errorf("a second relay: %v", second)
	}
}
