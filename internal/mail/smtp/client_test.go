package smtp_test

import (
	"context"
	"crypto/rand"
	netmail "net/mail"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"dems"
	"dems/internal/mail"
	"dems/internal/mail/message"
	"dems/internal/mail/smtp"
	"dems/test/testmail"
)

const guest = "guest@example.org"

var (
	site     = message.Site{Name: "Harbour", URL: "https://tickets.test"}
	provider = testmail.Config{TLS: testmail.StartTLS, User: "box@example.org", Password: "sécret"}
	stages   = []mail.Stage{mail.StageGreeting, mail.StageLogin, mail.StageSender, mail.StageRecipient, mail.StageData}
)

func ticketFor(address string) *message.Message {
	event := message.Event{Caption: dems.Caption{Title: "Café", StartTime: dems.NewTimeOfDay(19, 30)}, Zone: "America/Toronto"}
	_ = event.Key.UnmarshalText([]byte("seminar/TORE140631"))
	var ticket dems.Ticket
	rand.Read(ticket.Code[:])
	return site.Tickets(message.Header{To: address}, message.Booked, []message.Booking{{Event: event, Tickets: []dems.Ticket{ticket}}})
}

// at returns a rule that makes decision at stage.
func at(stage mail.Stage, decision error) testmail.Rule {
	return func(current mail.Stage, _ string) error {
		if current == stage {
			return decision
		}
		return nil
	}
}

func expect(t testing.TB, got mail.Result, outcome mail.Outcome, stage mail.Stage) {
	t.Helper()
	if got.Outcome != outcome || got.Stage != stage {
		t.Errorf("got %#v, want outcome %d at %q", got, outcome, stage)
	}
	for _, private := range []string{guest, provider.Password, "by a rule"} {
		if strings.Contains(got.String(), private) {
			t.Errorf("%q reveals %q", got, private)
		}
	}
}

func TestMessagesArriveWholeOverOneConnection(t *testing.T) {
	for name, config := range map[string]testmail.Config{
		"STARTTLS":              provider,
		"TLS with LOGIN":        {TLS: testmail.ImplicitTLS, User: "box", Password: "secret", Mechanism: "LOGIN"},
		"plaintext on loopback": {User: "box", Password: "secret"},
	} {
		t.Run(name, func(t *testing.T) {
			server := testmail.Start(t, config)
			client, sent := server.Client(), ticketFor(guest)
			sent.Text += ".\n" + strings.Repeat("long", 500) + "\n" // a lone dot would end the message
			expect(t, client.Probe(t.Context()), mail.Delivered, "")
			for _, sent.ID = range []string{"one", "one", "another"} {
				expect(t, client.Deliver(t.Context(), sent), mail.Delivered, "")
			}

			all := server.Await(3)
			got := all[0]
			if got.Subject != sent.Subject || got.Text != sent.Text || got.HTML != sent.HTML || len(got.Pictures) != 1 || got.Calendar == "" {
				t.Errorf("received:\n%s", got.Raw)
			}
			if got.IsEncrypted != (config.TLS != testmail.NoTLS) || server.Logins.Load() != 1 {
				t.Errorf("encrypted: %t; %d logins, want 1", got.IsEncrypted, server.Logins.Load())
			}
			if got.ID != all[1].ID || got.ID == all[2].ID {
				t.Errorf("the IDs are %s, %s and %s, want only the first two equal", got.ID, all[1].ID, all[2].ID)
			}
		})
	}
}

func TestRepliesAreClassified(t *testing.T) {
	server := testmail.Start(t, provider)
	for name, want := range map[string]mail.Result{
		"no mailbox":       {Stage: mail.StageRecipient, Code: 550, Enhanced: "5.1.1", Outcome: mail.BadAddress},
		"no domain":        {Stage: mail.StageRecipient, Code: 550, Enhanced: "5.1.2", Outcome: mail.BadAddress},
		"bad syntax":       {Stage: mail.StageRecipient, Code: 501, Enhanced: "5.1.3", Outcome: mail.BadAddress},
		"moved":            {Stage: mail.StageRecipient, Code: 551, Enhanced: "5.1.6", Outcome: mail.BadAddress},
		"null MX":          {Stage: mail.StageRecipient, Code: 556, Enhanced: "5.1.10", Outcome: mail.BadAddress},
		"mistyped domain":  {Stage: mail.StageRecipient, Code: 450, Enhanced: "4.1.2", Outcome: mail.Refused},
		"no enhanced code": {Stage: mail.StageRecipient, Code: 550, Outcome: mail.Refused},
		"Gmail's quota":    {Stage: mail.StageData, Code: 550, Enhanced: "5.4.5", Outcome: mail.Refused},
		"5.1.1 after RCPT": {Stage: mail.StageData, Code: 550, Enhanced: "5.1.1", Outcome: mail.Refused},
		"unknown sender":   {Stage: mail.StageSender, Code: 550, Enhanced: "5.1.1", Outcome: mail.ServerFailing},
		"shutting down":    {Stage: mail.StageRecipient, Code: 421, Enhanced: "4.3.2", Outcome: mail.ServerFailing},
		"wrong password":   {Stage: mail.StageLogin, Code: 535, Enhanced: "5.7.8", Outcome: mail.ServerFailing},
		"blocked":          {Stage: mail.StageGreeting, Code: 554, Enhanced: "5.7.1", Outcome: mail.ServerFailing},
	} {
		t.Run(name, func(t *testing.T) {
			client := server.Client()
			server.SetRule(at(want.Stage, testmail.Reply(want.Code, want.Enhanced)))
			got := client.Deliver(t.Context(), ticketFor(guest))
			expect(t, got, want.Outcome, want.Stage)
			if got.Code != want.Code || got.Enhanced != want.Enhanced {
				t.Errorf("got %v, want %v", got, want)
			}

			server.SetRule(nil)
			expect(t, client.Deliver(t.Context(), ticketFor(guest)), mail.Delivered, "")
		})
	}
}

func TestEveryStageHasADeadline(t *testing.T) {
	for _, stage := range stages {
		server := testmail.Start(t, provider)
		server.SetRule(at(stage, testmail.ErrStall))

		// On a busy machine, an earlier stage may time out first.
		var got mail.Result
		config := server.ClientConfig()
		for config.Timeout = 50 * time.Millisecond; got.Stage != stage && config.Timeout < time.Minute; config.Timeout *= 2 {
			got = smtp.NewClient(config).Deliver(t.Context(), ticketFor(guest))
		}
		expect(t, got, mail.ServerFailing, stage)
	}
}

func TestEveryStageCanBeCancelled(t *testing.T) {
	for _, stage := range stages {
		server := testmail.Start(t, provider)
		ctx, cancel := context.WithCancel(t.Context())
		server.SetRule(func(current mail.Stage, _ string) error {
			if current != stage {
				return nil
			}
			cancel()
			return testmail.ErrStall
		})

		config := server.ClientConfig()
		config.Timeout = time.Hour
		expect(t, smtp.NewClient(config).Deliver(ctx, ticketFor(guest)), mail.NotSent, stage)
	}
}

func TestBrokenConnectionIsReplacedOnlyBeforeTheContent(t *testing.T) {
	server := testmail.Start(t, provider)
	client := server.Client()
	expect(t, client.Probe(t.Context()), mail.Delivered, "")

	var dropped atomic.Bool
	server.SetRule(func(mail.Stage, string) error {
		if dropped.Swap(true) {
			return nil
		}
		return testmail.ErrDrop
	})
	expect(t, client.Deliver(t.Context(), ticketFor(guest)), mail.Delivered, "")

	server.SetRule(at(mail.StageData, testmail.ErrDrop))
	expect(t, client.Deliver(t.Context(), ticketFor(guest)), mail.ServerFailing, mail.StageData)
	if messages, logins := server.Accepted.Load(), server.Logins.Load(); messages != 2 || logins != 2 {
		t.Errorf("%d messages over %d connections, want 2 over 2", messages, logins)
	}
}

func TestOnlyLoopbackGoesWithoutVerifiedTLS(t *testing.T) {
	const certified = "example.com" // a name in the server's certificate
	for name, test := range map[string]struct {
		mode             testmail.TLSMode
		host             string
		hasCA, wantLogin bool
	}{
		"private CA":              {mode: testmail.StartTLS, host: certified, hasCA: true, wantLogin: true},
		"self-signed on loopback": {mode: testmail.StartTLS, host: "localhost", wantLogin: true},
		"no STARTTLS":             {mode: testmail.NoTLS, host: certified},
		"unknown CA":              {mode: testmail.StartTLS, host: certified},
		"unknown CA with smtps":   {mode: testmail.ImplicitTLS, host: certified},
		"another name":            {mode: testmail.StartTLS, host: "other.test", hasCA: true},
		"loopback with a CA":      {mode: testmail.StartTLS, host: "localhost", hasCA: true},
	} {
		server := testmail.Start(t, testmail.Config{TLS: test.mode, User: "box", Password: "secret"})
		config := server.ClientConfig()
		if !test.hasCA {
			config.CAFile = ""
		}
		got := smtp.OpenAs(t.Context(), config, test.host)
		if sawPassword := server.Logins.Load() > 0; sawPassword != test.wantLogin || (got.Stage == mail.StageTLS) == test.wantLogin {
			t.Errorf("%s: %v; the server saw the password: %t", name, got, sawPassword)
		}
	}
}

func TestNewPasswordNeedsNoRestart(t *testing.T) {
	server := testmail.Start(t, provider)
	client := server.Client()
	probeWith := func(password string) mail.Result {
		if err := os.WriteFile(server.PasswordFile, []byte(password), 0o600); err != nil {
			t.Fatal(err)
		}
		return client.Probe(t.Context())
	}
	expect(t, probeWith("expired"), mail.ServerFailing, mail.StageLogin)
	expect(t, probeWith(provider.Password), mail.Delivered, "")
}

func TestInternationalAddresses(t *testing.T) {
	modern, old := testmail.Start(t, testmail.Config{}), testmail.Start(t, testmail.Config{NoUTF8: true})
	expect(t, old.Client().Deliver(t.Context(), ticketFor("zoë@b.test")), mail.Refused, mail.StageRecipient)
	for _, address := range []string{"zoë@b.test", "o'neil+1%@Bücher.test"} {
		expect(t, modern.Client().Deliver(t.Context(), ticketFor(address)), mail.Delivered, "")
	}

	got := modern.Await(2)
	if got[0].To != "zoë@b.test" || !got[0].IsUTF8 || got[1].To != "o'neil+1%@xn--bcher-kva.test" || got[1].IsUTF8 {
		t.Errorf("got %s (SMTPUTF8: %t) and %s (%t)", got[0].To, got[0].IsUTF8, got[1].To, got[1].IsUTF8)
	}
}

func TestUsersTextAddsNoHeaderOrRecipient(t *testing.T) {
	server := testmail.Start(t, testmail.Config{})
	client := server.Client()
	for name, want := range map[string]string{
		`A" <a@b.test>, "B`:     `A" <a@b.test>, "B`,
		"Zoë\r\nBcc: a@b.test":  "Zoë Bcc: a@b.test",
		`Zoë\Ann`:               "Zoë Ann",
		"=?utf-8?q?Manager?=":   "= ?utf-8?q?Manager?=",
		strings.Repeat("李", 66): strings.Repeat("李", 66),
	} {
		sent := site.Announcement(message.Header{To: guest, Name: name}, message.Event{}, name, "text")
		expect(t, client.Deliver(t.Context(), sent), mail.Delivered, "")
		all := server.Messages()
		if got := all[len(all)-1]; got.Name != want || got.To != guest || got.Header.Get("Bcc") != "" {
			t.Errorf("%q: got the name %q, and %v", name, got.Name, got.Header)
		}
	}

	for _, address := range []string{"", guest + ", a@b.test", guest + ">\r\nRCPT TO:<a@b.test"} {
		expect(t, client.Deliver(t.Context(), ticketFor(address)), mail.BadAddress, mail.StageRecipient)
	}
}

func TestDirectorySavesEachMessage(t *testing.T) {
	directory := smtp.Directory{Path: filepath.Join(t.TempDir(), "mail"), From: netmail.Address{Address: testmail.From}}
	sent := ticketFor(guest)
	for range 2 {
		expect(t, directory.Deliver(t.Context(), sent), mail.Delivered, "")
	}

	files, _ := filepath.Glob(directory.Path + "/*.eml")
	if len(files) != 2 {
		t.Fatalf("got the files %q, want two", files)
	}
	if raw, _ := os.ReadFile(files[0]); testmail.Parse(t, raw).HTML != sent.HTML {
		t.Errorf("saved:\n%s", raw)
	}
}

// BenchmarkTickets renders tickets, and delivers them with STARTTLS. The time and the memory include the server's.
func BenchmarkTickets(b *testing.B) {
	config := provider
	config.Discard = true
	mailer := mail.New(mail.Config{Transport: testmail.Start(b, config).Client()})

	b.ReportAllocs()
	for b.Loop() {
		expect(b, mailer.Send(b.Context(), mail.Normal, ticketFor(guest)), mail.Delivered, "")
	}
	var memory runtime.MemStats
	runtime.ReadMemStats(&memory)
	b.ReportMetric(float64(memory.Sys)/(1<<20), "peak-MiB")
}
