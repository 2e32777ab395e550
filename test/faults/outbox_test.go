//go:build linux

package faults

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"dems/client"
	"dems/internal/mail"
	"dems/node/offline"
	"dems/test/internal/harness"
	"dems/test/testmail"
)

const mailDeadline = 4 * time.Minute

// mailSite is a cluster whose front end fe1 sends the email for the guests of seminar/TOR:gala.
type mailSite struct {
	*harness.ProcessCluster
	server *testmail.Server
	flags  []string // of a front end
}

func startMailSite(t *testing.T, nodes, guests int) *mailSite {
	server := testmail.Start(t, testmail.Config{TLS: testmail.StartTLS, User: "dems", Password: "correct-horse"})
	s := &mailSite{ProcessCluster: harness.StartForGuests(t, nodes, server), server: server}
	s.flags = append(server.Flags(), "--url", s.URL)

	api, err := client.New(client.Config{Endpoints: []string{s.URL}, User: harness.StreamManager, Token: s.Tokens(), Timeout: mailDeadline})
	harness.MustSucceed(t, err)
	defer api.Close()
	harness.AddEventWithGuests(t, api, "gala", guests)
	awaitMailStatus(&s.Cluster, `"sender":"fe1"`)
	return s
}

func awaitMailStatus(c *harness.Cluster, part string) {
	c.T.Helper()
	harness.Eventually(c.T, mailDeadline, "a mail status with "+part, func() error {
		if _, body, err := c.Get("/v1/mail"); !bytes.Contains(body, []byte(part)) {
			return fmt.Errorf("got %s, %v", body, err)
		}
		return nil
	})
}

// expect runs demsctl, whose output must contain want.
func (s *mailSite) expect(status int, line, want string) {
	s.T.Helper()
	if got := s.Try(strings.Fields(line)...); got.Status != status || !strings.Contains(got.Stdout+got.Stderr, want) {
		s.T.Fatalf("demsctl %s: %v, want status %d and %q", line, got, status, want)
	}
}

// exhaustQuota makes the mail server reject every recipient with 550 5.4.5, as a provider does when the sending quota
// is used up.
func (s *mailSite) exhaustQuota() {
	s.server.SetRule(func(stage mail.Stage, _ string) error {
		if stage == mail.StageRecipient {
			return testmail.Reply(550, "5.4.5")
		}
		return nil
	})
}

const byManager = "--user TORM0001 "

func TestEverybodyIsToldDespiteCrashesAndAFailingMailServer(t *testing.T) {
	t.Parallel()
	const guests, acceptedBeforeStall, refusals = 2000, 300, 200
	const maxRepeats = 20 // after a crash; see docs/concepts/guarantees.md
	s := startMailSite(t, 3, guests)
	survivor := s.AddFrontEnd("fe2", s.flags...)
	s.AddFrontEnd("fe3", s.flags...)

	// The server accepts some messages, and then stalls before its replies. Later it greylists some.
	var received, offered atomic.Int64
	s.server.SetRule(func(stage mail.Stage, _ string) error {
		if stage == mail.StageData && received.Add(1) > acceptedBeforeStall {
			return testmail.ErrStall
		}
		return nil
	})
	s.expect(exitOK, byManager+"event remove seminar/TOR:gala --bookings cancel --yes --timeout 50s", "gala-1999") // the last guest
	harness.Eventually(t, mailDeadline, "a stalled delivery", func() error {
		if received.Load() <= acceptedBeforeStall {
			return fmt.Errorf("%d messages", received.Load())
		}
		return nil
	})

	s.Kill(s.WaitForStableLeader())
	s.Kill("fe1")
	s.server.SetRule(func(stage mail.Stage, _ string) error {
		if stage == mail.StageRecipient && offered.Add(1) <= refusals {
			return testmail.Reply(450, "4.2.0")
		}
		return nil
	})
	awaitMailStatus(survivor, `"waiting":0,"refused":0,"undeliverable":0`)

	messages, idOf := s.server.Messages(), map[string]string{}
	for _, m := range messages {
		if id, isRepeat := idOf[m.To]; isRepeat && id != m.ID || !strings.HasPrefix(m.Subject, "Event cancelled") {
			t.Errorf("%s got %q as %s, after %q", m.To, m.Subject, m.ID, id)
		}
		idOf[m.To] = m.ID
	}
	repeats := len(messages) - len(idOf)
	t.Logf("%d guests were told, with %d repeats", len(idOf), repeats)
	if len(idOf) != guests || repeats == 0 || repeats > maxRepeats || offered.Load() <= refusals {
		t.Errorf("want %d guests, and 1 to %d repeats, among them the stalled messages", guests, maxRepeats)
	}

	// The logs and metrics show the mail server's error, but no guest's address or name, and not the password.
	_, written, err := survivor.Get("/metrics")
	harness.MustSucceed(t, err)
	for _, name := range s.Started() {
		log, err := os.ReadFile(filepath.Join(s.DataDir, name, "log"))
		harness.MustSucceed(t, err)
		written = append(written, log...)
	}
	for text, isWanted := range map[string]bool{"4.2.0": true, harness.GuestDomain: false, "Côté": false, "correct-horse": false} {
		if bytes.Contains(written, []byte(text)) != isWanted {
			t.Errorf("the logs and metrics should contain %q: %t", text, isWanted)
		}
	}
}

func TestMessagesWaitVisiblyForASenderAndArriveInOrder(t *testing.T) {
	t.Parallel()
	const nodes, guests = 1, 2
	s := startMailSite(t, nodes, guests)
	s.Kill("fe1")
	s.Start("fe1") // without a mail server
	s.WaitHealthy(harness.ReadyDeadline)

	// Wanda gets an offer of two seconds, which must outlast the outage.
	for _, line := range []string{
		"event add seminar/TOR:talk --date 2099-12-01 --capacity 1 --offer-seconds 2", "book seminar/TOR:talk --customer TORC:first",
		"contact put TORC:wanda --email wanda@example.org", "waitlist join seminar/TOR:talk --customer TORC:wanda",
		"event add seminar/TOR:talk --capacity 2",
	} {
		s.expect(exitOK, byManager+line, "")
	}
	harness.Eventually(t, mailDeadline, "an extension of the offer", func() error {
		if got := s.Try("changes"); !strings.Contains(got.Stdout, "extendOffer") {
			return fmt.Errorf("got %v", got)
		}
		return nil
	})

	for _, edit := range []string{"--date 2099-12-02", "--date 2099-12-03", "--venue Cellar"} {
		s.expect(exitOK, byManager+"event add seminar/TOR:gala "+edit, "")
	}
	s.expect(exitOK, byManager+"mail untold seminar/TOR:gala", "TORC:gala-1")
	awaitMailStatus(&s.Cluster, `"waiting":3,`)
	s.expect(exitOK, byManager+"mail write seminar/TOR:gala --subject Sorry --text Hello --yes", "Queued: 2")

	s.Kill("fe1")
	s.Start("fe1", s.flags...)
	s.WaitHealthy(harness.ReadyDeadline)
	awaitMailStatus(&s.Cluster, `"waiting":0,`)

	var got []string
	for _, m := range s.server.Messages() {
		if strings.HasPrefix(m.To, "gala-1@") {
			subject, _, _ := strings.Cut(m.Subject, ":")
			got = append(got, fmt.Sprint(subject, " ", strings.Contains(m.Text, "Previously: Tuesday 1 December")))
		}
	}
	if want := []string{"New date and venue true", "Sorry false"}; !slices.Equal(got, want) {
		t.Errorf("got the messages %q, want %q", got, want)
	}
	if !slices.ContainsFunc(s.server.Messages(), func(m testmail.Message) bool { return m.To == "wanda@example.org" }) {
		t.Error("Wanda has not got her offer")
	}

	s.testDroppedAndMovedGuestsAreTold()
}

// testDroppedAndMovedGuestsAreTold has Dora lose her waiting-list entry, and moves Max from a past event to the gala.
func (s *mailSite) testDroppedAndMovedGuestsAreTold() {
	for _, line := range []string{
		"event add seminar/TOR:duo --date 2099-12-01 --capacity 2 --seats-per-customer 2", "book seminar/TOR:duo --customer TORC:first",
		"contact put TORC:dora --email dora@example.org", "waitlist join seminar/TOR:duo --customer TORC:dora --seats 2",
		"event add seminar/TOR:duo --seats-per-customer 1",

		"event add seminar/TOR:past --date 2020-01-01 --capacity 1", "book seminar/TOR:past --customer TORC:max",
		"contact put TORC:max --email max@example.org", "event add seminar/TOR:gala --capacity 10",
	} {
		s.expect(exitOK, byManager+line, "")
	}
	const removal = byManager + "event remove seminar/TOR:past --to seminar/TOR:gala"
	s.expect(exitOK, removal+" --dry-run", "moved to a future event")
	s.expect(exitOK, removal+" --yes", "")

	for to, subject := range map[string]string{"dora@example.org": "No longer on the waiting list", "max@example.org": "Your updated ticket"} {
		harness.Eventually(s.T, mailDeadline, "the message to "+to, func() error {
			if !slices.ContainsFunc(s.server.Messages(), func(m testmail.Message) bool { return m.To == to && strings.HasPrefix(m.Subject, subject) }) {
				return fmt.Errorf("none has the subject %q", subject)
			}
			return nil
		})
	}
}

// restore replaces the cluster with a backup of its data directory, and lets the mail server accept everything again. A
// restore pauses email unless keepsSending is set, as it is by demsd go-alone.
func (s *mailSite) restore(keepsSending bool) {
	t, dir, path := s.T, filepath.Join(s.DataDir, "n1"), filepath.Join(s.T.TempDir(), "backup")
	s.Kill("fe1")
	s.Kill("n1")
	var saved bytes.Buffer
	_, _, err := offline.RecoverFrom(t.Context(), offline.Request{DataDir: dir, KeepsSending: keepsSending}, &saved)
	harness.MustSucceed(t, err)
	harness.MustSucceed(t, os.WriteFile(path, saved.Bytes(), 0o600))
	harness.MustSucceed(t, os.RemoveAll(dir))

	if got := harness.RunProgram(t, harness.Demsd(), "restore", "--from", path, "--data-dir", dir); !strings.Contains(got.Stdout, "demsctl mail start") {
		t.Fatal(got)
	}
	s.server.SetRule(nil)
	s.Start("n1")
	s.Start("fe1", s.flags...)
	s.WaitHealthy(harness.ReadyDeadline)
}

func TestMailCommandsBeforeAndAfterARestore(t *testing.T) {
	t.Parallel()
	const nodes, guests = 1, 3
	const keepSending, pauseSending = true, false
	s := startMailSite(t, nodes, guests)
	s.expect(exitOK, "mail test you@example.org", "Sent:")
	for _, preview := range []string{"event remove", "event add --date 2099-12-02", "mail write --text Hello"} {
		s.expect(exitOK, byManager+preview+" seminar/TOR:gala --dry-run", "3 guests will get a message, and 0")
	}
	s.expect(exitOK, byManager+"event add seminar/TOR:gala --date 2099-12-01 --dry-run", "nobody") // the event already has this date

	s.exhaustQuota()
	s.expect(exitFailed, "mail test you@example.org", "5.4.5")
	s.expect(exitOK, byManager+"mail resend seminar/TOR:gala --customer TORC:gala-1", "Queued: 1")
	s.expect(exitOK, byManager+"mail untold seminar/TOR:gala --names", "Zoë Côté") // the name of every guest
	if piped := s.Demsctl(strings.Fields(byManager + "mail untold seminar/TOR:gala")...); strings.Contains(piped, "Côté") {
		t.Errorf("a pipe gets names without --names:\n%s", piped)
	}
	s.restore(keepSending)
	awaitMailStatus(&s.Cluster, `"waiting":0,"refused":0`)

	s.exhaustQuota()
	s.expect(exitOK, byManager+"mail write seminar/TOR:gala --text Hello --yes", "Queued: 3")
	s.restore(pauseSending)
	s.expect(exitOK, "mail status", "paused")
	harness.Eventually(t, mailDeadline, "the alarm", func() error {
		if _, body, err := s.Get("/v1/trouble"); !bytes.Contains(body, []byte("demsctl mail start")) {
			return fmt.Errorf("got %s, %v", body, err)
		}
		return nil
	})
	s.expect(exitUsage, "mail start", "TORC:gala-2") // it lists the waiting messages, and demands a decision
	const sentEarlier = 2
	if got := len(s.server.Messages()); got != sentEarlier {
		t.Errorf("got %d messages, want the test and the resent ticket", got)
	}

	s.expect(exitOK, "mail start --send", "STATE") // the heading of the status table
	s.server.Await(sentEarlier + guests)
	s.expect(exitOK, "mail stop", "stopped")
}
