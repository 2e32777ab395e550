//go:build linux

package test

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	standardwebhooks "github.com/standard-webhooks/standard-webhooks/libraries/go"

	"dems"
	"dems/client"
	"dems/test/conformance"
)

const relaySecret = "whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw"

// webhook is a verified request of a relay. It is answered when the test closes accept.
type webhook struct {
	id, body string
	accept   chan struct{}
}

// receiveWebhooks starts a receiver, and returns its URL and a function that waits for the next webhook.
func receiveWebhooks(t *testing.T) (url string, next func() webhook) {
	verifier, err := standardwebhooks.NewWebhook(relaySecret)
	mustSucceed(t, err)
	arrived := make(chan webhook)

	server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, request *http.Request) {
		body, err := io.ReadAll(request.Body)
		if err != nil { // the relay was killed
			panic(http.ErrAbortHandler)
		}
		if err := verifier.Verify(body, request.Header); err != nil {
			t.Errorf("%s: %v", body, err)
		}

		hook := webhook{request.Header.Get("webhook-id"), string(body), make(chan struct{})}
		select {
		case arrived <- hook:
		case <-request.Context().Done():
		}
		select {
		case <-hook.accept:
		case <-request.Context().Done():
		}
	}))
	t.Cleanup(server.Close)

	return server.URL, func() (hook webhook) {
		t.Helper()
		select {
		case hook = <-arrived:
		case <-time.After(readyDeadline):
			t.Fatal("no webhook arrives")
		}
		return hook
	}
}

// TestKilledRelayLosesNothing kills a relay before and after the receiver's answers, while it catches up
// and while it follows.
func TestKilledRelayLosesNothing(t *testing.T) {
	t.Parallel()
	const bookings = 30
	c, folder := startDev(t, t.TempDir()), t.TempDir()
	book := func(from, to int) {
		var lines []string
		for number := from; number < to; number++ {
			lines = append(lines, fmt.Sprintf("book seminar/TORM100531 --customer TORC%04d", number))
		}
		c.script(demsctl(), lines...)
	}
	c.script(demsctl(), "event add seminar/TORM100531 --capacity 99")
	book(0, bookings/2)

	url, next := receiveWebhooks(t)
	secret := filepath.Join(folder, "secret")
	mustSucceed(t, os.WriteFile(secret, []byte(relaySecret+"\n"), 0o600))
	command := []string{demsctl(), "changes", "--follow", "--endpoint", c.url, "--timeout", "1m",
		"--post", url, "--cursor", filepath.Join(folder, "cursor"), "--secret-file", secret}
	relay := startChild(t, folder, nil, command...)
	t.Cleanup(func() { _ = relay.end(syscall.SIGKILL) })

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
			close(hook.accept)
			if !slices.Contains(ids, hook.id) {
				ids, accepted = append(ids, hook.id), append(accepted, hook.body)
				if len(accepted) == 1+bookings/2 {
					book(bookings/2, bookings)
				}
			}
		}
		if requests%7 == 0 || requests%5 == 0 {
			mustSucceed(t, relay.end(syscall.SIGKILL))
			relay = startChild(t, folder, nil, command...)
			kills++
		}
	}

	all := runProgram(t, demsctl(), "changes", "--endpoint", c.url, "-o", "json")
	if want := strings.Split(strings.TrimSpace(all.stdout), "\n"); !slices.Equal(accepted, want) {
		t.Errorf("the receiver has\n%s\nand the cluster\n%v", strings.Join(accepted, "\n"), all)
	}
}

func expectCursorInUse(t *testing.T, command []string) {
	t.Helper()
	second := runProgram(t, command[0], command[1:]...)
	if second.status != 2 || !strings.Contains(second.stderr, "in use by another demsctl") {
		t.Errorf("a second relay: %v", second)
	}
}

// expectPackagedRelay starts the relay of a package, with the files and the role that the manual names, and waits
// for the webhook of a new event.
func (c *members) expectPackagedRelay(file string) {
	t, root := c.t, filepath.Join(c.dataDir, "relay")
	runTool(t, "", "dpkg-deb", "--extract", file, root)
	token := runTool(t, "", demsd(), "pki", "token", "--dir", c.pki(), "--user", "TORS:relay")

	files := filepath.Join(root, "etc/dems/relay")
	mustSucceed(t, os.MkdirAll(files, 0o700))
	mustSucceed(t, os.MkdirAll(filepath.Join(root, "var/lib/dems-relay"), 0o700))
	mustSucceed(t, os.WriteFile(filepath.Join(files, "secret"), []byte(relaySecret), 0o600))
	mustSucceed(t, os.WriteFile(filepath.Join(files, "token"), []byte(token), 0o600))

	c.must("TORM0001", conformance.Operation{
		"op": "addEvent", "eventID": "TORM100531", "eventType": "seminar", "capacity": 1,
	})
	url, next := receiveWebhooks(t)
	startUnit(t, root, "dems-relay", "=/etc/dems/relay", "="+files, "http://127.0.0.1:8080", c.url,
		"#DEMSCTL_POST=https://shop.example.org", "DEMSCTL_POST="+url)

	hook := next()
	close(hook.accept)
	change, err := client.ParseChange([]byte(hook.body))
	if err != nil || change.Op != dems.AddEvent {
		t.Errorf("the relay of the package sends %s: %v", hook.body, err)
	}
}
