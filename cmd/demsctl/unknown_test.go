package main

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"dems/cluster"
	"dems/cmd/internal/cli"
)

const (
	newerOrder = `{"id":"1.0", "time":"2031-05-01T09:00:00Z","op":"putQuote","by":"TORX:shop","outcome":"ordered",` +
		`"items":[{"eventID":"TOR#hamlet"}],"effects":[{"customerID":"TORC#alice","reason":"lottery"}]}`
	newerExport = `{"kind":"order","name":"play"}
{"kind":"event","op":"addEvent","eventID":"TORM100531","eventType":"seminar","capacity":3,"capacityFollows":true,"sold":true,"booked":2}
{"kind":"booking","op":"bookEvent","customerID":"TORC0001","eventID":"TORM100531","eventType":"seminar"}
{"kind":"booking","op":"bookEvent","customerID":"TORC#alice","eventID":"TOR#hamlet","eventType":"play"}
{"kind":"booking","op":"bookEvent","customerID":"TORC#bob","eventID":"MTL#lear","eventType":"play"}
`
	newerEvent = `{"eventID":"TOR#hamlet","eventType":"play","date":"2031-05-10","slot":"evening","capacity":3}`
)

// serveNewer returns the environment for a front end of a later version. It gives the answer for a
// path, and refuses other requests with an unknown code and the status that their key names, or 404.
func serveNewer(t *testing.T, answers map[string]string) func(string) string {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, request *http.Request) {
		body, found := answers[request.URL.Path]
		if !found {
			status, _ := strconv.Atoi(request.Header.Get("Idempotency-Key"))
			w.Header().Set("Content-Type", "application/problem+json")
			w.WriteHeader(cmp.Or(status, http.StatusNotFound))
			io.WriteString(w, `{"code":"too_many_rows","detail":"Take fewer."}`)
			return
		}

		wanted, _, _ := strings.Cut(request.Header.Get("Accept"), ",")
		w.Header().Set("Content-Type", wanted)
		w.Header().Set("Dems-Cluster", someCluster)
		w.Header().Set("Dems-Position", "2.0")
		w.Header().Set("Dems-Sequence", "812")
		io.WriteString(w, body)
	}))
	t.Cleanup(server.Close)

	variables := map[string]string{"DEMS_ENDPOINTS": server.URL, "DEMS_LOG_DIR": t.TempDir(), "DEMS_USER": "TORM0001"}
	return func(name string) string { return variables[name] }
}

func TestNewerAnswersAreShown(t *testing.T) {
	getenv := serveNewer(t, map[string]string{
		"/v1/changes":   newerOrder + "\n",
		"/v1/export":    newerExport,
		"/v1/events":    `{"events":[` + newerEvent + `]}`,
		"/v1/registry":  `{}`,
		"/v1/incidents": `{"incidents":[{"sequence":7,"kind":"key-rotation","detail":"Done."}]}`,
		"/v1/cluster":   `{"level":99,"nodes":[{"id":"n1","state":"resting","problems":[{"code":"hot"}],"zone":"a"}]}`,

		"/v1/customers/TORC0001/bookings":        `{"bookings":[` + newerEvent + `]}`,
		"/v1/events/seminar/TORM100531":          `{"event":{"eventID":"TORM100531","capacity":3,"sold":true}}`,
		"/v1/events/seminar/TORM100531/bookings": `{"bookings":[{"customerID":"TORC#alice","seats":2}]}`,
	})

	for _, test := range []struct {
		command string
		status  int
		want    []string
	}{
		{"changes", 0, []string{"TORX:shop  putQuote       " + newerOrder}},
		{"changes -o json", 0, []string{newerOrder + "\n"}},
		{"event list", 0, []string{"play/TOR#hamlet        2031-05-10 evening"}},
		{"schedule --customer TORC0001", 0, []string{"play/TOR#hamlet", "does not recognise TOR#hamlet;"}},
		{"schedule --customer TORC0001 --ics", 0, []string{"left play/TOR#hamlet out of the calendar"}},
		{"incidents", 0, []string{"7  key-rotation"}},
		{"cluster status", 0, []string{"resting", "n1: hot", "Level: 99"}},

		{"export events", 0, []string{"TORM100531", "the kinds order;", "the fields sold;"}},
		{"export events seminar/TORM100531", 0, []string{"TORM100531", "the fields sold;"}},
		{"export events -o json", 0, []string{`{"capacity":3,"eventID":"TORM100531","eventType":"seminar","op":"addEvent","sold":true}`}},
		{"export bookings", cli.ExitUsage, []string{"TORC0001", "is missing 1 of 2 rows", "TOR#hamlet"}},
		{"export bookings seminar/TORM100531", cli.ExitUsage, []string{"is missing 1 of 1 rows", "TORC#alice"}},
		{"export bookings -o json", 0, []string{`"seminar"}` + "\n" + `{"customerID":"TORC#alice","eventID":"TOR#hamlet"`}},
	} {
		output := wantRun(t, getenv, "", test.status, strings.Fields(test.command)...)
		for _, want := range test.want {
			wantText(t, output, want)
		}
	}
}

func TestFollowedIncidentsKeepWhatIsNewer(t *testing.T) {
	const incident = `{"sequence":7,"kind":"key-rotation","key":"k2"}`
	ctx, stop := context.WithCancel(t.Context())
	defer stop()

	output := &watcher{written: func(string) { stop() }}
	getenv := serveNewer(t, map[string]string{"/v1/incidents": `{"incidents":[` + incident + `]}`})
	run(ctx, strings.Fields("incidents --follow -o json"), nil, output, io.Discard, getenv)
	wantText(t, output.text.String(), incident+"\n")
}

func TestUnknownCodeKeepsItsName(t *testing.T) {
	getenv := serveNewer(t, nil)
	for status, want := range map[string]int{"400": cli.ExitUsage, "403": cli.ExitRefused, "409": cli.ExitRefused} {
		output := wantRun(t, getenv, "", want, "book", "seminar/TORM100531", "--customer", "TORC0001",
			"--idempotency-key", status)
		wantText(t, output, "demsctl: too_many_rows: Take fewer.")
	}
}

func TestRelayPassesOnNewerChanges(t *testing.T) {
	const holders = 200
	moved := `{"id":"2.0","time":"2031-05-01T09:00:00Z","op":"moveEvent","days":[1,2],"holders":[` +
		strings.Repeat(`"TORC#alice",`, holders-1) + `"TORC#bob"]}`

	bodies := make(chan []byte, holders)
	arguments, cursor := relayTo(t, func(_ string, body []byte) int {
		if len(body) > 1000 {
			return http.StatusRequestEntityTooLarge
		}
		bodies <- body
		return http.StatusNoContent
	})
	wantRun(t, serveNewer(t, map[string]string{"/v1/changes": newerOrder + "\n" + moved + "\n"}), "", 0, arguments...)
	close(bodies)

	if first := string(<-bodies); first != newerOrder {
		t.Errorf("the first change arrives as %s", first)
	}

	got := 0
	for body := range bodies {
		var part struct{ Days, Holders []any }
		if err := json.Unmarshal(body, &part); err != nil || len(part.Days) != 2 {
			t.Errorf("%s: %v", body, err)
		}
		got += len(part.Holders)
	}
	place, err := os.ReadFile(cursor)
	if got != holders || err != nil || !strings.HasPrefix(string(place), "2.0 ") {
		t.Errorf("%d holders; the cursor is %q, %v", got, place, err)
	}
}

func TestSnapshotSaveKeepsANewerBackup(t *testing.T) {
	newer := func(index uint64) string {
		head, cities := cluster.BackupID{Index: index}, "TOR=Toronto"
		data := append(fmt.Appendf(nil, "DEMSBACK\x05\x40\x00\x00\x00%c%s", len(cities), cities),
			cluster.Append(nil, &head, cluster.BackupIDFields)...)
		sum := sha256.Sum256(data)
		return string(data) + string(sum[:])
	}
	whole, file := newer(812), filepath.Join(t.TempDir(), "tonight")

	for _, wrong := range []string{whole[:len(whole)-1], strings.Replace(whole, "Tor", "Tar", 1), newer(811)} {
		wantRun(t, serveNewer(t, map[string]string{"/v1/snapshot": wrong}), "", cli.ExitUnavailable, "snapshot", "save", file)
		if left, _ := filepath.Glob(file + "*"); left != nil {
			t.Errorf("%v is kept", left)
		}
	}

	getenv := serveNewer(t, map[string]string{"/v1/snapshot": whole})
	output := wantRun(t, getenv, "", 0, "snapshot", "save", file, "-o", "json")
	wantText(t, output, "warning: the backup's format is newer than this demsctl")
	wantText(t, output, `"newer":true`)
	if kept, err := os.ReadFile(file); err != nil || string(kept) != whole {
		t.Errorf("%q, %v", kept, err)
	}
	wantText(t, wantRun(t, getenv, "", cli.ExitUsage, "snapshot", "verify", file), "newer")
}
