package main

import (
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"dems/internal/mail"
	"dems/internal/mail/message"
	"dems/internal/signin"
	"dems/test/testmail"
)

func parseFrontEndFlags(t *testing.T, arguments ...string) *frontEndFlags {
	command, flags := frontEndCommand()
	if err := command.ParseFlags(append([]string{"--nodes=127.0.0.1:1"}, arguments...)); err != nil {
		t.Fatal(err)
	}
	return flags
}

func TestMailFlagsConfigureTheMailer(t *testing.T) {
	server := testmail.Start(t, testmail.Config{TLS: testmail.StartTLS, User: "box@example.org", Password: "secret"})
	mailer, err := parseFrontEndFlags(t, append(server.Flags(), "--url=tickets.test/", "--site-name=Harbour")...).newMailer(slog.Default())
	if err != nil {
		t.Fatal(err)
	}

	if result := mailer.Send(t.Context(), mail.Urgent, mailer.Site().Test(message.Header{To: "ann@b.test"})); result.Outcome != mail.Delivered {
		t.Fatal(result)
	}
	got := server.Await(1)[0]
	if got.Header.Get("From") != `"Harbour" <`+testmail.From+">" || !strings.Contains(got.Text, "https://tickets.test\n") {
		t.Errorf("received:\n%s", got.Raw)
	}

	if mailer, err := parseFrontEndFlags(t).newMailer(slog.Default()); mailer != nil || err != nil {
		t.Errorf("without the flags: got %v, %v, want no mailer", mailer, err)
	}
}

func TestWrongMailFlagsAreNamed(t *testing.T) {
	valid := []string{"--smtp=smtp://127.0.0.1", "--mail-from=a@b.test"}
	for _, wrong := range []string{
		"--smtp=", "--smtp=127.0.0.1:587", "--smtp=smtp://box@127.0.0.1", "--smtp=smtp://box:hunter2@127.0.0.1",
		"--smtp-password-file=missing", "--mail-from=", "--mail-from=tickets", "--mail-rate=-1", "--mail-rate=5/week",
		"--privacy-url=javascript:alert(1)", "--url=",
	} {
		flag, _, _ := strings.Cut(wrong, "=")
		err := parseFrontEndFlags(t, append(valid, "--url=https://tickets.test", wrong)...).check()
		if err == nil || !strings.Contains(err.Error(), flag) {
			t.Errorf("frontend %s: got %v", wrong, err)
		}

		status, stdout, stderr := runDemsd(t, setupArguments(t, append(valid, "--dry-run", wrong)...)...)
		if status != statusUsage || !strings.Contains(stderr, flag) || strings.Contains(stdout+stderr, "hunter2") {
			t.Errorf("setup %s: status %d, %s", wrong, status, stderr)
		}
	}
}

func TestMailRateIsPerMinute(t *testing.T) {
	for text, want := range map[string]float64{"": 0, "30": 30, "30/min": 30, "14 / Second": 840, "90/h": 1.5} {
		if got, ok := parseMailRate(text); got != want || !ok {
			t.Errorf("%q: got %v, %t, want %v", text, got, ok, want)
		}
	}
}

func TestSetupUsesACopyOfTheMailPassword(t *testing.T) {
	file := filepath.Join(t.TempDir(), "password.txt")
	if err := os.WriteFile(file, []byte("hunter2\r\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	flags := []string{"--dry-run", "--smtp=smtp://box@127.0.0.1", "--smtp-password-file", file, "--mail-from=a@b.test"}

	_, stdout, stderr := runDemsd(t, setupArguments(t, flags...)...)
	if !strings.Contains(stdout, "/etc/dems/mail/password") || strings.Contains(stdout, "hunter2") {
		t.Errorf("want the copy's path, and no password:\n%s%s", stdout, stderr)
	}
	if status, _, stderr := runDemsd(t, append([]string{"setup"}, flags...)...); status == statusDone || !strings.Contains(stderr, "--city") {
		t.Errorf("only the mail flags on a new server: status %d, %s", status, stderr)
	}
}

func TestDevNeverInheritsAMailServer(t *testing.T) {
	d := newTestDev(t)
	for _, d.mail = range []bool{false, true} {
		variables := d.frontEndProcess(0, defaultListen, nil).environment
		if !slices.Contains(variables, "DEMSD_SMTP=") || slices.Contains(variables, devMailVariable+"="+d.mailDir()) != d.mail {
			t.Errorf("with --mail=%t, a front end gets %q", d.mail, variables)
		}
	}
}

func TestFlagsForAccountsNeedNoMailServer(t *testing.T) {
	flags := parseFrontEndFlags(t, "--no-paid-holds", "--no-account-limits")
	if err := flags.check(); err != nil {
		t.Fatal(err)
	}
	if _, err := flags.addAccounts(nil, new(signin.Keys), nil, nil); err != nil || !flags.serving.NoPaidHolds {
		t.Errorf("got NoPaidHolds %t and the error %v, want true and none", flags.serving.NoPaidHolds, err)
	}
}

func TestAccountsHoldPaidSeatsOnlyIfAllowed(t *testing.T) {
	for flag, wantForbidden := range map[string]bool{"--no-account-limits": true, "--no-paid-holds=false": false} {
		flags := parseFrontEndFlags(t, flag)
		if _, err := flags.addAccounts(nil, new(signin.Keys), nil, nil); err != nil || flags.serving.NoPaidHolds != wantForbidden {
			t.Errorf("%s: got NoPaidHolds %t and the error %v, want %t", flag, flags.serving.NoPaidHolds, err, wantForbidden)
		}
	}
}

func TestUnknownLanguageIsRejectedWithTheKnownOnes(t *testing.T) {
	const wrong = "--languages=fr,tlh"
	for _, arguments := range [][]string{
		{"frontend", "--nodes=127.0.0.1:1", "--pki-dir", t.TempDir(), wrong},
		{"dev", "--data-dir", t.TempDir(), wrong},
		setupArguments(t, "--dry-run", wrong),
	} {
		status, _, stderr := runDemsd(t, arguments...)
		if status != statusUsage || !strings.Contains(stderr, "--languages") || !strings.Contains(stderr, "fr (Français)") {
			t.Errorf("%s: status %d, %s", arguments[0], status, stderr)
		}
	}
}
