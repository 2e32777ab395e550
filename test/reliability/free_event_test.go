//go:build linux

package reliability

import (
	"fmt"
	netmail "net/mail"
	"regexp"
	"strings"
	"testing"

	"dems"
	"dems/internal/mail"
	"dems/internal/mail/message"
	"dems/internal/mail/smtp"
	"dems/test/internal/harness"
	"dems/test/qrreader"
)

// mailVenue is a server for three cities that sends email through Postfix. Its manager is MTLM:maria.
type mailVenue struct {
	*network
	first   *debian
	postfix *postfix
}

// TestFreeEvent follows "Going live" with its step for email, and then "Run a free event". It needs Chromium, and what
// TestUnderSystemd needs.
func TestFreeEvent(t *testing.T) {
	file, isPrivate := packageInPrivateNetwork(t)
	if !isPrivate {
		return
	}

	v := newMailVenue(t, file)
	v.expectPostfixIsUnderstood()
	v.expectPasswordIsPrivate(v.first)
	v.runFreeEvent()

	v.changePassword()

	// A server that joins gets the mail settings too.
	second := v.add("second", file)
	v.operator().run("ssh root@first demsd invite | ssh root@second demsd join")
	v.expectPasswordIsPrivate(second)
	v.signIn(second, "bob@guests.test")

	second.run(`demsd setup --smtp ""`, "Email is off")
	second.run("test ! -e /etc/dems/mail/password; ! grep -E 'SMTP|MAIL|PRIVACY|BUDGET' /etc/dems/frontend.conf")
}

func newMailVenue(t *testing.T, file string) *mailVenue {
	v := &mailVenue{network: newNetwork(t)}
	v.first, v.postfix = v.add("first", file), v.addPostfix()
	v.pointDomainAt(v.first)

	v.first.write("/root/password.txt", "\ufeff"+mailPassword+"\r\n") // as Notepad saves it
	harness.RunTool(t, "", "cp", v.postfix.caFile, v.first.root+"/root/mail.crt")
	testValues := strings.NewReplacer(
		"--city BRS=Bristol --zone Europe/London", "--city MTL=Montreal --city OTW=Ottawa --city TOR=Toronto --zone America/Toronto",
		"mail.example.org", mailHost+" --smtp-ca-file mail.crt",
		"tickets@example.org", mailUser)

	v.first.run(testValues.Replace(goingLiveBlocks(t, "../..")[setUpStep]), "MTLM:maria")
	v.setUpMail(testValues.Replace(scriptWith(t, "../box-office/going-live.md", "--smtp")))
	return v
}

// setUpMail runs script, a demsd setup, and expects that it can log in to the mail server.
func (v *mailVenue) setUpMail(script string) {
	v.t.Helper()
	output := v.first.run(script, "Email is on")
	v.t.Log(output)
	if strings.Contains(output, "warning") {
		v.t.Fatal("the setup has printed a warning")
	}
}

// changePassword sets a wrong password and then the right one. Afterwards, the configuration must be as before, and the
// node must not have restarted.
func (v *mailVenue) changePassword() {
	v.first.expectUnchanged(listConfig+"; systemctl show --property MainPID dems-node", func() {
		v.first.run("echo mistyped | demsd setup --smtp-password-file /dev/stdin", "AUTH 535") // the SMTP code for wrong credentials
		v.setUpMail("demsd setup --smtp-password-file password.txt")
	})
}

// expectPostfixIsUnderstood checks package smtp against a real server's replies, with both kinds of TLS.
func (v *mailVenue) expectPostfixIsUnderstood() {
	ticket := dems.Ticket{Code: dems.TicketCode{1, 2, 3}} // any code
	for _, scheme := range []string{"smtp://", "smtps://"} {
		server, err := smtp.ParseServer(scheme + mailUser + "@" + mailHost)
		harness.MustSucceed(v.t, err)
		client := smtp.NewClient(smtp.Config{
			Server: server, From: netmail.Address{Address: mailUser}, Hello: domain,
			PasswordFile: v.first.root + "/root/password.txt", CAFile: v.postfix.caFile,
		})

		// Postfix has no mailbox for nobody@, and does not relay to other domains.
		for to, want := range map[string]mail.Outcome{
			"zoë@guests.test": mail.Delivered, "nobody@guests.test": mail.BadAddress, "ann@elsewhere.test": mail.Refused,
		} {
			sent := message.Site{}.Tickets(message.Header{To: to}, message.Booked, []message.Booking{{Tickets: []dems.Ticket{ticket}}})
			if got := client.Deliver(v.t.Context(), sent); got.Outcome != want {
				v.t.Fatalf("%s to %s: got %#v, want outcome %d", scheme, to, got, want)
			}
		}
		client.CloseIdle()

		if code, err := qrreader.Read(v.postfix.take("zoë@guests.test", "ticket").Pictures[0]); code != ticket.Code.String() {
			v.t.Errorf("the delivered QR code scans as %q, %v, want %s", code, err, ticket.Code)
		}
	}
}

// expectPasswordIsPrivate checks that only the front end of d can read the password.
func (v *mailVenue) expectPasswordIsPrivate(d *debian) {
	// The arguments are a service, whose view of the file system is used, and a user.
	const readIn = "nsenter --mount --target $(systemctl show --value --property MainPID %s) runuser -u %s cat /etc/dems/mail/password"
	d.run(fmt.Sprintf(readIn, "dems-frontend", "dems"), mailPassword)
	d.expectFailure(fmt.Sprintf(readIn, "dems-node", "dems"), "Permission denied")
	d.expectFailure(fmt.Sprintf(readIn, "dems-frontend", "dems-relay"), "Permission denied")
}

var signInCode = regexp.MustCompile(`(?m)^\w{5}-\w{5}$`)

// signIn registers address at the front end of d, with the code from the delivered message. No log may reveal either.
func (v *mailVenue) signIn(d *debian, address string) {
	const post = "curl --silent --show-error --fail-with-body --resolve " + domain + ":443:127.0.0.1 https://" + domain
	d.run(post + fmt.Sprintf(`/v1/sign-ins --json '{"email":%q}'`, address))

	code := signInCode.FindString(v.postfix.take(address, "Sign in").Text)
	d.run(post+fmt.Sprintf(`/v1/account-tokens --json '{"email":%q,"code":%q,"name":"Guest","city":"OTW"}'`, address, code), `"OTWC:`)
	// "horse" is a part of mailPassword.
	d.run("journalctl > journal; ! grep -F -e horse -e " + address + " -e " + code + " journal /etc/dems/*.conf")
}
