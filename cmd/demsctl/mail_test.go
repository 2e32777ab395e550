package main

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"dems/cmd/internal/cli"
	"dems/frontend/rest"
	"dems/internal/mail"
	"dems/test/fakecluster"
	"dems/test/testmail"
)

// newMailFrontEnd returns a front end with a mail server. Its messages to guests stay in the outbox.
func newMailFrontEnd(t *testing.T) *fakecluster.FrontEnd {
	cluster, _ := fakecluster.New(t)
	mailer := mail.New(mail.Config{Transport: testmail.Start(t, testmail.Config{}).Client()})
	server := httptest.NewServer(rest.NewHandler(cluster, rest.Config{Mailer: mailer, FrontEndID: "fe1"}))
	t.Cleanup(server.Close)
	return &fakecluster.FrontEnd{URL: server.URL}
}

// setUpMail follows setUpGala, and adds what the examples of demsctl mail need.
func setUpMail(t *testing.T, getenv func(string) string) {
	for _, line := range []string{
		"--user TORM2345 event add play/TOR:gala --date 2099-12-31",
		"--user TORM2345 contact put TORC:48213 --email lee@example.org",
		"mail start",
	} {
		wantRun(t, getenv, "", cli.ExitDone, splitWords(line+" --log-dir none")...)
	}
}

func TestHintsAboutEmail(t *testing.T) {
	const (
		guests   = "Name,Email\nAnn Lee,ann@example.org\n"
		importIt = "import - --set event=seminar/TOR:a"
		withIDs  = importIt + " --column Email=person"
	)
	getenv := environment(t, newMailFrontEnd(t), "DEMS_USER", "TORM2345")

	for _, step := range []struct {
		line, says, omits string
		status            int
	}{
		{line: "event add seminar/TOR:a --date 2099-12-31 --capacity 9"},
		{line: "contact put TORC:1 --email bob@example.org", omits: "mail resend"},
		{line: "mail start"},

		{line: importIt, status: cli.ExitUsage, says: "Add --contacts"},
		{line: importIt + " --contacts", status: cli.ExitUsage, omits: "Add --contacts"},
		{line: withIDs + " --contacts --dry-run", omits: "mail resend"},
		{line: withIDs},
		{line: withIDs + " --contacts", says: "mail resend"},
		{line: withIDs + " --contacts", omits: "mail resend"},

		{line: "contact put TORC:2 --email new@example.org", omits: "mail resend"},
		{line: "book seminar/TOR:a --customer TORC:1"},
		{line: "contact put TORC:1 --email rob@example.org", says: "contact put TORC:1 --sign-in", omits: "rob@"},
		{line: "contact put TORC:1 --sign-in", omits: "mail resend"},
		{line: "contact put TORC:1 --email bob@example.org", says: "mail resend", omits: "--sign-in"},
		{line: "mail resend seminar/TOR:a --customer bob@example.org", status: cli.ExitUsage, says: "contact find", omits: "bob@"},
	} {
		got := wantRun(t, getenv, guests, step.status, splitWords(step.line)...)
		if !strings.Contains(got, step.says) || step.omits != "" && strings.Contains(got, step.omits) {
			t.Errorf("%s: want %q and not %q in:\n%s", step.line, step.says, step.omits, got)
		}
	}
}

func TestImportStopsIfItCannotTellWhetherMailIsOn(t *testing.T) {
	cluster, _ := fakecluster.New(t)
	frontEnd := rest.NewHandler(cluster, rest.Config{})
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/v1/mail" {
			frontEnd.ServeHTTP(w, r)
			return
		}
		w.Header().Set("Content-Type", "application/problem+json")
		w.WriteHeader(http.StatusBadGateway)
		_, _ = io.WriteString(w, `{"code":"no_majority"}`)
	}))
	t.Cleanup(server.Close)

	getenv := environment(t, &fakecluster.FrontEnd{URL: server.URL}, "DEMS_USER", "TORM2345")
	wantRun(t, getenv, "", cli.ExitDone, splitWords("event add seminar/TOR:a --date 2099-12-31 --capacity 9")...)
	wantRun(t, getenv, "Customer\nTORC:1\n", cli.ExitUnavailable, splitWords("import - --set event=seminar/TOR:a --timeout 1s")...)
}

func TestImportWarnsThatACorrectedAddressGetsNoTicket(t *testing.T) {
	const importIt = "import - --set event=seminar/TOR:a --contacts --column Email=person"
	getenv := environment(t, newMailFrontEnd(t), "DEMS_USER", "TORM2345")
	for _, line := range []string{"event add seminar/TOR:a --date 2099-12-31 --capacity 9", "mail start"} {
		wantRun(t, getenv, "", cli.ExitDone, splitWords(line)...)
	}
	wantRun(t, getenv, "Name,Email\nAnn Lee,ann@exmaple.org\n", cli.ExitDone, splitWords(importIt)...)

	got := wantRun(t, getenv, "Name,Email\nAnn Lee,ann@example.org\n", cli.ExitDone,
		splitWords(importIt+" --similar update --contact-changes apply")...)
	if !strings.Contains(got, "mail resend") || !strings.Contains(got, "--sign-in") {
		t.Errorf("want the commands that send her ticket and let her sign in, got:\n%s", got)
	}
}
