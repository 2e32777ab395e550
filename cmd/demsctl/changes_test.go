package main

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	standardwebhooks "github.com/standard-webhooks/standard-webhooks/libraries/go"

	"dems/cmd/internal/cli"
	"dems/internal/stored/bookmark"
)

const (
	testSecret = "whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw"

	someChanges = `{"id":"1.0","time":"2031-05-01T09:00:00Z","op":"addEvent","by":"TORM0001","eventID":"TORM100531",` +
		`"eventType":"seminar","capacity":1,"title":"<Zoë>","venue":null,"outcome":"updated","later":true}
{"id":"2.0","time":"2031-05-01T09:00:01Z","op":"expireHold","customerID":"MTLC0001","eventID":"TORM100531",` +
		`"eventType":"seminar","effects":[{"customerID":"MTLC0002","eventID":"TORM100531","eventType":"seminar",` +
		`"outcome":"held","reason":"waitlist","expires":"2031-05-01T09:05:01Z"}]}
{"id":"3.0","time":"2031-05-01T09:00:02Z","op":"removeEvent","by":"TORM0001","eventID":"TORM100531",` +
		`"eventType":"seminar","outcome":"removed",` +
		`"affected":[{"customerID":"MTLC0002","outcome":"rebooked","eventID":"TORA100531"}]}
`
)

// serveChanges returns the environment for a front end of a cluster that has someChanges, and after
// them others up to 9.0 that filters leave out. It passes every query to a function.
func serveChanges(t *testing.T, cluster string, asked func(query string)) func(string) string {
	server := httptest.NewServer(changesHandler(cluster, asked))
	t.Cleanup(server.Close)

	return func(name string) string { return map[string]string{"DEMS_ENDPOINTS": server.URL}[name] }
}

// changesHandler is the front end of serveChanges.
func changesHandler(cluster string, asked func(query string)) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, request *http.Request) {
		asked(request.URL.RawQuery)
		w.Header().Set("Content-Type", "application/x-ndjson")
		w.Header().Set("Dems-Cluster", cluster)
		w.Header().Set("Dems-Position", "9.0")

		lines := strings.SplitAfter(someChanges, "\n")
		after, _, _ := bookmark.Parse(request.URL.Query().Get("after"))
		fmt.Fprint(w, strings.Join(lines[min(after.Index, 3):], ""))
	})
}

func ignore(string) {}

const someCluster = "00112233445566778899aabbccddeeff"

// fileWith returns the path of a new file with a text.
func fileWith(t *testing.T, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func contentOf(t *testing.T, path string) string {
	t.Helper()
	data, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(data)
}

func TestChangesForPeopleAndPrograms(t *testing.T) {
	getenv := serveChanges(t, someCluster, ignore)

	want := `demsctl: warning: the cluster is newer than this demsctl, which does not show the fields later; use -o json to see them
1.0          2031-05-01T09:00:00Z  TORM0001  addEvent       seminar/TORM100531: updated, capacity 1, ` +
		`title <Zoë>, venue cleared
2.0          2031-05-01T09:00:01Z            expireHold     seminar/TORM100531 for MTLC0001
  MTLC0002 held seminar/TORM100531 until 2031-05-01T09:05:01Z (waitlist)
3.0          2031-05-01T09:00:02Z  TORM0001  removeEvent    seminar/TORM100531: removed
  MTLC0002 rebooked to seminar/TORA100531
`
	if got := wantRun(t, getenv, "", cli.ExitDone, "changes"); got != want {
		t.Errorf("got\n%swant\n%s", got, want)
	}

	place := filepath.Join(t.TempDir(), "cursor")
	for _, want := range []string{someChanges, ""} {
		if got := wantRun(t, getenv, "", cli.ExitDone, "changes", "-o", "json", "--cursor", place); got != want {
			t.Errorf("got\n%swant\n%s", got, want)
		}
	}
}

func TestFlagsOfChanges(t *testing.T) {
	queries := make(chan string, 1)
	getenv := serveChanges(t, someCluster, func(query string) { queries <- query })

	for flags, want := range map[string]string{
		"--after 0 --city tor --customer mtlc0001": "after=0&city=TOR&customerID=MTLC0001",
		"--after NOW --event seminar/TORM100531":   "after=now&eventID=TORM100531&eventType=seminar",
		"--after 2.10 --type 'Trade Shows'":        "after=2.10&eventType=tradeshow",
	} {
		wantRun(t, getenv, "", cli.ExitDone, splitWords("changes "+flags)...)
		if got := <-queries; got != want {
			t.Errorf("%s asks for %s, want %s", flags, got, want)
		}
	}

	for flags, want := range map[string]string{
		"--after 812":        "such as 812.17",
		"--after ''":         "--after is empty",
		"--secret-file a":    "specify the receiver's URL with --post",
		"--post 127.0.0.1:1": "--post requires --cursor",
		"--event seminar/TORM100531 --type conference":                                      "omit --type",
		"--post ftp://127.0.0.1/hidden --cursor a --secret-file " + fileWith(t, testSecret): "http or https",
	} {
		got := wantRun(t, getenv, "", cli.ExitUsage, splitWords("changes "+flags)...)
		if !strings.Contains(got, want) || strings.Contains(got, "hidden") {
			t.Errorf("%s: %s, want %q", flags, got, want)
		}
	}
}

// webhookReceiver verifies webhooks, and answers with the statuses that it is given, then with 204.
type webhookReceiver struct {
	url, cursor string
	statuses    chan int
	got         chan string // the ID, the body and the cursor at the time of each request
}

func newWebhookReceiver(t *testing.T, statuses ...int) *webhookReceiver {
	r := &webhookReceiver{cursor: fileWith(t, ""), statuses: make(chan int, len(statuses)), got: make(chan string, 20)}
	for _, status := range statuses {
		r.statuses <- status
	}
	close(r.statuses)

	verifier, _ := standardwebhooks.NewWebhook(testSecret)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, request *http.Request) {
		body, _ := io.ReadAll(request.Body)
		if err := verifier.Verify(body, request.Header); err != nil {
			t.Error(err)
		}
		r.got <- fmt.Sprintf("%s %s\n%s", request.Header.Get("webhook-id"), body, contentOf(t, r.cursor))

		w.WriteHeader(max(<-r.statuses, http.StatusNoContent))
	}))
	t.Cleanup(server.Close)

	r.url = server.URL + "/hidden?token=hidden"
	return r
}

func (r *webhookReceiver) relay(t *testing.T, more ...string) []string {
	secret := fileWith(t, testSecret+"\n")
	return append([]string{"changes", "--post", r.url, "--cursor", r.cursor, "--secret-file", secret}, more...)
}

// expect checks that the receiver has got the changes with these indexes, each while the cursor stood
// before it.
func (r *webhookReceiver) expect(t *testing.T, indexes ...int) {
	t.Helper()
	if len(r.got) != len(indexes) {
		t.Fatalf("%d requests, want %d", len(r.got), len(indexes))
	}

	for _, index := range indexes {
		want := fmt.Sprintf("%s_%d_0 %s", someCluster, index, strings.SplitAfter(someChanges, "\n")[index-1])
		want += []string{ // the relay computes the bookmark of each change that it has delivered
			"0.4294967295 " + someCluster,
			"1.0 " + someCluster + " # bookmark=1.0-00112233b6639168dccf",
			"2.0 " + someCluster + " # bookmark=2.0-0011223317d6e5d4c1cb",
		}[index-1] + "\n"
		if got := <-r.got; got != want {
			t.Errorf("got\n%swant\n%s", got, want)
		}
	}
}

func TestRelayRepeatsAChangeUntilItIsAccepted(t *testing.T) {
	r := newWebhookReceiver(t, 200, 500)
	said := wantRun(t, serveChanges(t, someCluster, ignore), "", cli.ExitDone, r.relay(t)...)

	r.expect(t, 1, 2, 2, 3)
	wantText(t, contentOf(t, r.cursor), "9.0 "+someCluster+"\n")
	wantText(t, said, "contains no position")
	wantText(t, said, "500 Internal Server Error; trying again in ")
	wantText(t, said, "has accepted the change 2.0")
	if strings.Contains(said, "hidden") || strings.Contains(said, testSecret[6:]) {
		t.Errorf("the relay has said a secret: %s", said)
	}
}

func TestRelayGoesOnWhereItStopped(t *testing.T) {
	getenv, r := serveChanges(t, someCluster, ignore), newWebhookReceiver(t, 200, 410)

	wantText(t, wantRun(t, getenv, "", cli.ExitRefused, r.relay(t, "--follow")...), "410 Gone")
	r.expect(t, 1, 2)

	restored := serveChanges(t, strings.Repeat("ab", 16), ignore)
	wantText(t, wantRun(t, restored, "", cli.ExitRefused, r.relay(t, "--follow")...), "belongs to the cluster "+someCluster)
	r.expect(t)

	wantText(t, wantRun(t, getenv, "", cli.ExitDone, r.relay(t, "--after", "0")...), "resuming after 1.0")
	r.expect(t, 2, 3)
}

func TestRelayKeepsItsPlaceBeforeTheFirstChange(t *testing.T) {
	queries := make(chan string, 2)
	getenv := serveChanges(t, someCluster, func(query string) { queries <- query })
	r := newWebhookReceiver(t, 410)

	wantRun(t, getenv, "", cli.ExitRefused, r.relay(t)...)
	r.expect(t, 1)
	<-queries

	restored := serveChanges(t, strings.Repeat("ab", 16), ignore)
	wantText(t, wantRun(t, restored, "", cli.ExitRefused, r.relay(t)...), "belongs to the cluster "+someCluster)

	wantRun(t, getenv, "", cli.ExitDone, r.relay(t)...)
	r.expect(t, 1, 2, 3)
	wantText(t, <-queries, "after=") // without it, a trimmed change would be skipped
}

func TestFollowingEndsWellWhenInterrupted(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	getenv := serveChanges(t, someCluster, func(query string) {
		if strings.Contains(query, "wait=") {
			cancel()
		}
	})

	var output, complaints strings.Builder
	status := run(ctx, []string{"changes", "--follow", "-o", "json"}, nil, &output, &complaints, getenv)
	if status != cli.ExitDone || output.String() != someChanges || complaints.Len() > 0 {
		t.Errorf("exit status %d, output\n%s%s", status, output.String(), complaints.String())
	}
}
