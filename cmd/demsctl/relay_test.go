package main

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"dems/cmd/internal/cli"
	"dems/test/cutproxy"
)

// removal returns a change that cancels so many bookings.
func removal(bookings int) string {
	affected := make([]string, bookings)
	for i := range affected {
		affected[i] = fmt.Sprintf(`{"customerID":"MTLC%04d","outcome":"cancelled"}`, i)
	}
	return `{"id":"1.0","time":"2031-05-01T09:00:00Z","op":"removeEvent","by":"TORM0001","eventID":"TORM100531",` +
		`"eventType":"seminar","outcome":"removed","affected":[` + strings.Join(affected, ",") + "]}\n"
}

// serveRemoval returns the environment for a front end that has a removal and a small change after it.
func serveRemoval(t *testing.T, bookings int) func(string) string {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/x-ndjson")
		w.Header().Set("Dems-Cluster", someCluster)
		w.Header().Set("Dems-Position", "2.0")
		fmt.Fprint(w, removal(bookings), strings.SplitAfter(someChanges, "\n")[1])
	}))
	t.Cleanup(server.Close)

	return func(name string) string { return map[string]string{"DEMS_ENDPOINTS": server.URL}[name] }
}

// relayTo starts a receiver, and returns the arguments of a relay to it and the path of its cursor.
func relayTo(t *testing.T, status func(id string, body []byte) int) (arguments []string, cursor string) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, request *http.Request) {
		body, _ := io.ReadAll(request.Body)
		w.WriteHeader(status(strings.TrimPrefix(request.Header.Get("webhook-id"), someCluster), body))
	}))
	t.Cleanup(server.Close)

	cursor = filepath.Join(t.TempDir(), "cursor")
	return []string{"changes", "--post", server.URL, "--cursor", cursor, "--secret-file", fileWith(t, testSecret)}, cursor
}

// TestLargeChangeGoesInParts stops the relay within the change. Its next run finds a receiver without a limit,
// and has to finish the same parts.
func TestLargeChangeGoesInParts(t *testing.T) {
	const bookings = 3000

	for name, test := range map[string]struct {
		limit int
		flags []string
	}{
		"after a 413":       {limit: 100_000},
		"after several 413": {limit: 10_000},
		"by the flag":       {limit: 30_000, flags: []string{"--part-bytes", "30000"}},
	} {
		t.Run(name, func(t *testing.T) {
			ctx, stop := context.WithCancel(t.Context())
			defer stop()
			accepted, refusals := make(chan [2]string, 100), make(chan string, 100)

			arguments, _ := relayTo(t, func(id string, body []byte) int {
				isFirstRun := ctx.Err() == nil
				switch {
				case isFirstRun && len(body) > test.limit:
					if refusals <- id; len(refusals) == 5 {
						stop()
					}
					return http.StatusRequestEntityTooLarge
				case isFirstRun && len(accepted) == 2:
					stop()
					return http.StatusServiceUnavailable
				}
				accepted <- [2]string{id, string(body)}
				return http.StatusNoContent
			})

			getenv := serveRemoval(t, bookings)
			run(ctx, slices.Concat(arguments, test.flags), nil, io.Discard, io.Discard, getenv)
			if len(accepted) != 2 || test.flags != nil && len(refusals) > 0 {
				t.Fatalf("%d messages were accepted and %d refused", len(accepted), len(refusals))
			}

			wantRun(t, getenv, "", cli.ExitDone, arguments...)
			expectParts(t, accepted, bookings)
		})
	}
}

// expectParts checks that messages are the parts of a removal, each once, and then the next change.
func expectParts(t *testing.T, messages chan [2]string, bookings int) {
	t.Helper()
	var affected []string
	parts := len(messages) - 1

	for number := 1; number <= parts; number++ {
		message := <-messages
		var part struct {
			ID, Op      string
			Part, Parts int
			Affected    []json.RawMessage
		}
		err := json.Unmarshal([]byte(message[1]), &part)

		got := fmt.Sprintln(message[0], part.ID, part.Op, part.Part, part.Parts, err)
		if want := fmt.Sprintf("_1_0_part%dof%d 1.0 removeEvent %[1]d %[2]d <nil>\n", number, parts); got != want {
			t.Fatalf("got %swant %s", got, want)
		}
		for _, one := range part.Affected {
			affected = append(affected, string(one))
		}
	}

	if !strings.HasSuffix(removal(bookings), "["+strings.Join(affected, ",")+"]}\n") {
		t.Errorf("the parts have %d of %d bookings, or not in order", len(affected), bookings)
	}
	if last := <-messages; last[0] != "_2_0" {
		t.Errorf("%s follows the parts", last[0])
	}
}

func TestChangeThatCannotBeDividedIsRepeated(t *testing.T) {
	r := newWebhookReceiver(t, http.StatusRequestEntityTooLarge)
	wantText(t, wantRun(t, serveChanges(t, someCluster, ignore), "", cli.ExitDone, r.relay(t)...), "413")
	r.expect(t, 1, 1, 2, 3)
}

// fullLog is a log on a disk that is full. It passes each line to a function.
type fullLog func(line string)

func (f fullLog) Write(line []byte) (int, error) {
	f(string(line))
	return 0, io.ErrShortWrite
}

func TestRelayOutlastsAFullDisk(t *testing.T) {
	t.Parallel()
	ids, obstacles := make(chan string, 10), make(chan string, 1)
	arguments, cursor := relayTo(t, func(id string, _ []byte) int {
		ids <- id
		select {
		case obstacle := <-obstacles:
			if err := os.MkdirAll(filepath.Join(obstacle, "full"), 0o700); err != nil {
				t.Error(err)
			}
		default:
		}
		return http.StatusNoContent
	})
	obstacles <- cursor + ".tmp"

	sentMeanwhile := 0
	log := fullLog(func(line string) {
		if strings.Contains(line, "the cursor cannot be saved") {
			sentMeanwhile = len(ids)
			if err := os.RemoveAll(cursor + ".tmp"); err != nil {
				t.Error(err)
			}
		}
	})

	status := run(t.Context(), arguments, nil, log, log, serveChanges(t, someCluster, ignore))
	if status != cli.ExitDone || sentMeanwhile != 1 || len(ids) != 3 {
		t.Errorf("status %d after %d webhooks, %d of them without a saved cursor", status, len(ids), sentMeanwhile)
	}
	wantText(t, contentOf(t, cursor), "9.0 "+someCluster)
}

func TestCursorKeepsTheBookmark(t *testing.T) {
	const end = "9.0-00112233aabbccddeeff"
	afters := make(chan string, 1)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, request *http.Request) {
		after := request.URL.Query().Get("after")
		afters <- after
		w.Header().Set("Content-Type", "application/x-ndjson")
		w.Header().Set("Dems-Cluster", someCluster)
		w.Header().Set("Dems-Position", "9.0")
		w.Header().Set("Dems-Bookmark", end)
		if after < "9" {
			fmt.Fprint(w, strings.Join(strings.SplitAfter(someChanges, "\n")[after[0]-'0':], ""))
		}
	}))
	defer server.Close()
	getenv := func(name string) string { return map[string]string{"DEMS_ENDPOINTS": server.URL}[name] }

	asked := func() string {
		if len(afters) == 0 {
			t.Fatal("the front end was not asked")
		}
		return <-afters
	}

	r := newWebhookReceiver(t, 410, 200, 410)
	for _, step := range []struct {
		status int
		after  string
	}{
		{cli.ExitRefused, "0-00112233"}, // from the flag
		{cli.ExitRefused, "0-00112233"}, // from the cursor, although no change was accepted
		{cli.ExitDone, "1.0-00112233b6639168dccf"},
		{cli.ExitDone, end},
	} {
		wantRun(t, getenv, "", step.status, r.relay(t, "--after", "0-00112233")...)
		if got := asked(); got != step.after {
			t.Errorf("the relay asks after %s, want %s", got, step.after)
		}
	}

	saved := contentOf(t, r.cursor)
	if words, _, _ := strings.Cut(saved, " #"); words != "9.0 "+someCluster {
		t.Errorf("the cursor %q does not begin with the position and the cluster", saved)
	}

	for text, want := range map[string]string{strings.Replace(saved, "9.0", "2.0", 1): "2.0", end: end} {
		wantRun(t, getenv, "", cli.ExitDone, "changes", "--cursor", fileWith(t, text))
		if got := asked(); got != want {
			t.Errorf("%q asks after %s, want %s", text, got, want)
		}
	}
}

func TestFollowerOutlastsAnEmptyTokenFile(t *testing.T) {
	synctest.Test(t, followWithAnEmptyTokenFile)
}

func followWithAnEmptyTokenFile(t *testing.T) {
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	token := fileWith(t, "")
	renew := func(text string) {
		if err := os.WriteFile(token, []byte(text), 0o600); err != nil {
			t.Error(err)
		}
	}
	renew("first")

	frontEnd := changesHandler(someCluster, func(query string) {
		if strings.Contains(query, "after=9.0") {
			stop()
		} else {
			renew("")
		}
	})
	getenv := func(name string) string { return map[string]string{"DEMS_TOKEN_FILE": token}[name] }

	log := fullLog(func(line string) {
		if strings.Contains(line, "trying again every") {
			renew("second")
		}
	})
	p := &cli.Program{Stdout: io.Discard, Stderr: log, Getenv: getenv, Transport: &cutproxy.Proxy{FrontEnd: frontEnd}}
	if err := execute(p, ctx, newRoot(p), []string{"changes", "--follow"}); err != nil || ctx.Err() == nil {
		t.Errorf("the follower has ended with %v", err)
	}
}

func TestRelayFiltersByOwnTypeAndCustomer(t *testing.T) {
	getenv := managerEnvironment(t)
	wantRun(t, getenv, `type add play
event add play/TOR:hamlet --date 2031-01-15 --capacity 2
event add seminar/TOR:hamlet --date 2031-01-15 --capacity 2
book play/TOR:hamlet --customer TORC:a|b
book play/TOR:hamlet --customer TORC:A|b
book seminar/TOR:hamlet --customer TORC:a|b
event add play/TOR:hamlet --date 2031-01-22`, cli.ExitDone, "shell")

	bodies := make(chan string, 10)
	arguments, _ := relayTo(t, func(_ string, body []byte) int {
		bodies <- string(body)
		return http.StatusNoContent
	})
	wantRun(t, getenv, "", cli.ExitDone, append(arguments, "--type", "plays", "--customer", "TORC:a|b")...)

	if len(bodies) != 2 {
		t.Fatalf("%d changes are relayed, want the booking and the new date", len(bodies))
	}
	wantText(t, <-bodies, `"customerID":"TORC:a|b","eventID":"TOR:hamlet","eventType":"play"`)
	wantText(t, <-bodies, `"before":{"date":"2031-01-15"},"holders":["TORC:a|b"`)
}

func TestNewRelayStartsAtTheRestore(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, request *http.Request) {
		w.Header().Set("Content-Type", "application/x-ndjson")
		w.Header().Set("Dems-Cluster", someCluster)
		w.Header().Set("Dems-Position", "2.0")
		w.Header().Set("Dems-Restored", "1.5")
		if request.FormValue("after") != "1.5" {
			fmt.Fprint(w, removal(1))
		}
		fmt.Fprint(w, strings.SplitAfter(someChanges, "\n")[1])
	}))
	defer server.Close()
	getenv := func(name string) string { return map[string]string{"DEMS_ENDPOINTS": server.URL}[name] }

	for flags, wantFirst := range map[string]string{"": "_2_0", "--after 0": "_1_0"} {
		received := make(chan string, 2)
		arguments, _ := relayTo(t, func(id string, _ []byte) int {
			received <- id
			return http.StatusNoContent
		})
		wantRun(t, getenv, "", cli.ExitDone, append(arguments, strings.Fields(flags)...)...)
		close(received)
		if first := <-received; first != wantFirst {
			t.Errorf("with the flags %q, the first webhook is %q, want %q", flags, first, wantFirst)
		}
	}
}
