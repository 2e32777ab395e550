package main

import (
	"encoding/csv"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"dems"
	"dems/client"
	"dems/cmd/internal/cli"
	"dems/test/fakecluster"
)

// mailDesk runs commands as a manager.
type mailDesk struct {
	*testing.T
	url    string
	getenv func(string) string
}

// newWaitingList returns a desk for seminar/TOR:a. TORC:1 has a ticket, TORC:2 has an offer, and TORC:3 waits.
func newWaitingList(t *testing.T) mailDesk {
	frontEnd := newMailFrontEnd(t)
	d := mailDesk{T: t, url: frontEnd.URL, getenv: environment(t, frontEnd, "DEMS_USER", "TORM2345")}
	for _, line := range []string{
		"mail start",
		"event add seminar/TOR:a --date 2099-12-31 --capacity 1 --venue 'East hall' --offer-seconds 3600 --seats-per-customer 2",
		"contact put TORC:1 --email ann@example.org",
		"contact put TORC:2 --name 'a;=1+1' --email bob@example.org",
		"contact put TORC:3 --name Cléo --email cleo@example.org",
		"book seminar/TOR:a --customer TORC:1",
		"event add seminar/TOR:a --capacity 2",
		"waitlist join seminar/TOR:a --customer TORC:2 --seats 2",
		"event add seminar/TOR:a --capacity 3",
		"waitlist join seminar/TOR:a --customer TORC:3",
	} {
		d.run(line)
	}
	return d
}

func (d mailDesk) run(line string) string {
	d.Helper()
	return wantRun(d.T, d.getenv, "", cli.ExitDone, splitWords(line)...)
}

func (d mailDesk) expect(line, says, omits string) {
	d.Helper()
	if got := d.run(line); !strings.Contains(got, says) || strings.Contains(got, omits) {
		d.Errorf("%s: want %q and not %q in:\n%s", line, says, omits, got)
	}
}

func TestPreviewsSayThatTheWaitingListIsNotToldAtLevel10(t *testing.T) {
	const untold = "2 guests on the waiting list"
	d := newWaitingList(t)

	d.expect("event add seminar/TOR:a --date 2099-12-30 --dry-run", untold, "nobody")
	d.expect("event add seminar/TOR:a --venue West --dry-run -o json", `"waiting":2`, `"recipients":0`)
	d.expect("mail write seminar/TOR:a --text Hello --dry-run", untold, "nobody")
	d.expect("mail write seminar/TOR:a --text Hello --yes", untold, "nobody")
	d.expect("event remove seminar/TOR:a --dry-run", "3 guests will get a message", untold)

	got := wantRun(t, d.getenv, "event,venue\nseminar/TOR:a,West\n", cli.ExitDone, "import", "-", "--dry-run")
	if !strings.Contains(got, untold) {
		t.Errorf("want %q in the preview of an import:\n%s", untold, got)
	}
}

func TestWaitingListIsToldFromLevel11On(t *testing.T) {
	const write, all, untold = "mail write seminar/TOR:a --text Hello", "3 guests will get a message", "will not be told"
	d := newWaitingList(t)
	wantRun(t, d.getenv, "", cli.ExitRefused, splitWords(write+" --include-waitlist --dry-run")...)
	d.run("cluster upgrade --yes")

	d.expect("event add seminar/TOR:a --date 2099-12-30 --dry-run", all, untold)
	d.expect(write+" --dry-run", "--include-waitlist", all)
	d.expect(write+" --include-waitlist --dry-run", all, "--include-waitlist")
	d.expect(write+" --include-waitlist --yes", "Queued: 3", untold)
	got := wantRun(t, d.getenv, "event,venue\nseminar/TOR:a,West\n", cli.ExitDone, "import", "-", "--dry-run")
	if !strings.Contains(got, all) || strings.Contains(got, untold) {
		t.Errorf("want %q in the preview of an import:\n%s", all, got)
	}

	d.run("event add seminar/TOR:a --venue West")
	d.expect("changes", "TORC:3 was on the waiting list", "does not show")
	d.expect("contact erase TORC:2", "Erased", "warning")
	d.expect("schedule --customer TORC:3 -o json", `"offer":true`, "position") // the offer has gone to the next in line
}

func TestPreviewsPromiseNoMessageAboutTheSpellingOfAVenue(t *testing.T) {
	d := newWaitingList(t)
	d.expect("event add seminar/TOR:a --venue 'east  HALL' --dry-run -o json", `"recipients":0`, "waiting")

	got := wantRun(t, d.getenv, "event,venue\nseminar/TOR:a,East Hall\n", cli.ExitDone, "import", "-", "--dry-run", "-o", "json")
	if !strings.Contains(got, `"updated":1`) || strings.Contains(got, `"mail"`) {
		t.Errorf("want an update without mail in:\n%s", got)
	}
}

func TestFinishedEventPromisesMessagesOnlyAboutAFutureDate(t *testing.T) {
	d := newWaitingList(t)
	d.run("event add seminar/TOR:next --date 2099-12-31 --capacity 9")
	d.run("event add seminar/TOR:a --date 2020-01-01")

	d.expect("event remove seminar/TOR:a --to seminar/TOR:next --dry-run", "moved to a future event", "nobody")
	d.expect("event add seminar/TOR:a --date 2099-12-31 --dry-run", "1 guest will get a message", "nobody")
}

func TestExportedWaitingListHasEveryPageAndTheOffers(t *testing.T) {
	d := newWaitingList(t)
	for _, line := range []string{ // TORC:4 holds a seat without having waited, and is in no row
		"waitlist leave seminar/TOR:a --customer TORC:3",
		"event add seminar/TOR:a --capacity 4",
		"hold seminar/TOR:a --customer TORC:4",
		"waitlist join seminar/TOR:a --customer TORC:3",
	} {
		d.run(line)
	}

	api, err := client.New(client.Config{Endpoints: []string{d.url}, User: dems.UserID{City: dems.City{'T', 'O', 'R'}, Role: dems.Manager, Number: 1}})
	if err != nil {
		t.Fatal(err)
	}
	event, _ := cli.ParseWholeEvent("seminar/TOR:a")
	for i := range dems.MaxPage {
		customer := dems.UserID{City: event.ID.City, Role: dems.Customer, Name: fmt.Sprint("late", i)}
		if _, err := api.Do(t.Context(), dems.Command{Op: dems.JoinWaitlist, Event: event, Customer: customer}); err != nil {
			t.Fatal(err)
		}
	}

	file := d.run("export waitlist seminar/TOR:a")
	rows, err := csv.NewReader(strings.NewReader(file)).ReadAll()
	const wantRows = 1 + 1 + dems.MaxPage + 1 // the header, TORC:3, the late guests, and the offer
	if err != nil || len(rows) != wantRows {
		t.Fatalf("got %d rows and %v, want %d", len(rows), err, wantRows)
	}
	first := rows[1][4:]
	if want := []string{"TORC:3", "waiting", "1", "", "1", "", "Cléo", "cleo@example.org"}; !slices.Equal(first, want) {
		t.Errorf("got the first guest %q, want %q", first, want)
	}
	offer := rows[len(rows)-1][4:]
	deadline := offer[3]
	if want := []string{"TORC:2", "pending", "", deadline, "2", "", "a;'=1+1", "bob@example.org"}; !slices.Equal(offer, want) || deadline == "" {
		t.Errorf("got the offer %q, want %q with a deadline", offer, want)
	}

	d.expect("export waitlist seminar/TOR:a --format xlsx", "xl/worksheets", "demsctl:")
	wantRun(t, d.getenv, "", cli.ExitUsage, splitWords("export waitlist seminar/TOR:a -o json")...)
	wantRun(t, d.getenv, "", cli.ExitRefused, splitWords("--user TORC:3 export waitlist seminar/TOR:a")...)
}

// newOperatorOf returns the environment for a front end that has the responses, by path and query.
func newOperatorOf(t *testing.T, responses map[string]string) mailDesk {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		_, _ = io.WriteString(w, responses[strings.TrimSuffix(r.URL.RequestURI(), "?")])
	}))
	t.Cleanup(server.Close)
	return mailDesk{T: t, getenv: environment(t, &fakecluster.FrontEnd{URL: server.URL})}
}

func TestUntoldSkipsEmptyPages(t *testing.T) {
	const (
		heading = "CUSTOMER"
		nothing = "no unsent messages"
		missed  = `{"customerID":"TORC:2","kind":"offer","eventType":"seminar","eventID":"TOR:a","state":"missed","since":"2099-01-01T00:00:00Z"}`
	)
	pages := map[string]string{
		"/v1/mail/unsent":         `{"messages":[],"next":"a"}`,
		"/v1/mail/unsent?after=a": `{"messages":[],"next":"b"}`,
		"/v1/mail/unsent?after=b": `{"messages":[]}`,
	}
	newOperatorOf(t, pages).expect("mail untold", nothing, heading)

	pages["/v1/mail/unsent?after=a"] = `{"messages":[` + missed + `],"next":"b"}`
	got := newOperatorOf(t, pages).run("mail untold")
	if strings.Count(got, heading) != 1 || !strings.Contains(got, "TORC:2") || !strings.Contains(got, "contact them") || strings.Contains(got, nothing) {
		t.Errorf("want one heading, the guest and advice in:\n%s", got)
	}
}

func TestUncountedMessagesNeedADecisionButMissedOffersDoNot(t *testing.T) {
	newOperatorOf(t, map[string]string{"/v1/mail": `{"state":"paused"}`}).expect("mail status", "WAITING", "MISSED")

	for field, want := range map[string]struct {
		says   string
		status int
	}{`"missed":2`: {"MISSED", cli.ExitDone}, `"incomplete":true`: {"more messages", cli.ExitUsage}} {
		d := newOperatorOf(t, map[string]string{
			"/v1/mail":        `{"state":"paused",` + field + `}`,
			"/v1/mail/unsent": `{"messages":[]}`,
			"/v1/mail/start":  `{"state":"on"}`,
		})
		d.expect("mail status", want.says, "demsctl:")
		wantRun(t, d.getenv, "", want.status, "mail", "start")
	}
}
