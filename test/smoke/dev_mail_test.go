//go:build linux

package smoke

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"dems"
	"dems/access"
	"dems/client"
	"dems/test/internal/harness"
	"dems/test/testmail"
)

// TestDevMail shows that a sign-in code appears on the terminal and in an .eml file, but in no log, and that dev ignores
// a mail server in its environment. It also shows that --languages reaches both sign-in messages and tickets.
func TestDevMail(t *testing.T) {
	t.Parallel()
	const guest = "ann@guests.test"
	data, terminal := t.TempDir(), t.TempDir() // StartChild writes dev's output to the file terminal/log
	server := testmail.Start(t, testmail.Config{User: "box", Password: "secret"})
	dev := harness.StartChild(t, terminal, []string{"DEMSD_SMTP=" + server.URL, "DEMSD_SMTP_PASSWORD_FILE=" + server.PasswordFile},
		harness.Demsd(), "dev", "--mail", "--languages", "fr,en", "--nodes=1", "--listen=127.0.0.1:0", "--log-level=debug",
		"--data-dir", data)
	t.Cleanup(dev.Kill)

	readAll := func(pattern string) (all []byte) {
		files, _ := filepath.Glob(pattern)
		for _, file := range files {
			content, err := os.ReadFile(file)
			harness.MustSucceed(t, err)
			all = append(all, content...)
		}
		return all
	}
	// printedAfter waits for a line of output that begins with prefix, and returns the rest of it.
	printedAfter := func(prefix string) (word string) {
		harness.Eventually(t, harness.ReadyDeadline, "dev prints "+prefix, func() error {
			output := readAll(terminal + "/log")
			match := regexp.MustCompile(`(?m)^` + prefix + `(\S+)\n`).FindSubmatch(output)
			if match == nil {
				return fmt.Errorf("it has printed:\n%s", output)
			}
			word = string(match[1])
			return nil
		})
		return word
	}

	url := printedAfter("ready: ")
	request, err := http.NewRequestWithContext(t.Context(), http.MethodPost, url+"/v1/sign-ins", strings.NewReader(`{"email":"`+guest+`"}`))
	harness.MustSucceed(t, err)
	request.Header.Set("Content-Type", "application/json")
	request.Header.Set("Accept-Language", "en-CA,fr;q=0.5")
	response, err := harness.NewClient(t).Do(request)
	harness.MustSucceed(t, err)
	response.Body.Close()
	if response.StatusCode != http.StatusAccepted {
		t.Fatalf("got %s, want 202", response.Status)
	}
	code := printedAfter("sign-in code for " + guest + ": ")
	signIn := takeSavedMessage(t, data)
	event := bookAsManager(t, url, data, guest)
	ticket := takeSavedMessage(t, data)
	harness.MustSucceed(t, dev.End(syscall.SIGTERM))

	if !strings.Contains(signIn.Text, code) || !strings.Contains(signIn.Text, url+"/#") {
		t.Errorf("want %s and a link to %s in:\n%s", code, url, signIn.Text)
	}
	if !strings.Contains(signIn.HTML, `lang="en"`) || strings.Contains(signIn.HTML, `lang="fr"`) {
		t.Errorf("want only the language of Accept-Language in:\n%s", signIn.HTML)
	}
	if want := "Votre billet / Your ticket: Gala, 2099-12-01"; ticket.Subject != want || len(ticket.Pictures) != 1 {
		t.Errorf("got %q with %d QR codes, want %q with one", ticket.Subject, len(ticket.Pictures), want)
	}
	if link := url + "/#events/" + event.String(); !strings.Contains(ticket.Text, link) {
		t.Errorf("no link to %s in:\n%s", link, ticket.Text)
	}
	if logs := string(readAll(data + "/*/log")); logs == "" || strings.Contains(logs, code) || strings.Contains(logs, guest) {
		t.Errorf("want logs without the code and the address:\n%s", logs)
	}
	if server.Logins.Load() != 0 {
		t.Error("dev has used the mail server")
	}
}

// takeSavedMessage waits until dev has saved one message in the data directory, and removes it.
func takeSavedMessage(t *testing.T, data string) testmail.Message {
	t.Helper()
	var files []string
	harness.Eventually(t, harness.ReadyDeadline, "dev saves a message", func() error {
		files, _ = filepath.Glob(data + "/mail/*.eml")
		if len(files) != 1 {
			return fmt.Errorf("it has saved %q", files)
		}
		return nil
	})

	content, err := os.ReadFile(files[0])
	harness.MustSucceed(t, err)
	harness.MustSucceed(t, os.Remove(files[0]))
	return testmail.Parse(t, content)
}

// bookAsManager adds the event Gala on 1 December 2099, and books it for a guest with address.
func bookAsManager(t *testing.T, url, data, address string) dems.EventKey {
	t.Helper()
	manager := harness.StreamManager
	signer, err := access.LoadSigner(data + "/pki/tokens.key")
	harness.MustSucceed(t, err)
	token := func(dems.UserID) (string, error) { return signer.Sign(access.UserIdentity(manager), time.Hour) }
	api, err := client.New(client.Config{Endpoints: []string{url}, User: manager, Token: token, Timeout: harness.ReadyDeadline})
	harness.MustSucceed(t, err)
	defer api.Close()

	// Nothing is sent about a booking from before the front end has turned mail on.
	harness.Eventually(t, harness.ReadyDeadline, "a front end sends mail", func() error {
		status, err := api.MailStatus(t.Context())
		if err == nil && status.Sender == "" {
			return fmt.Errorf("the status is %+v", status)
		}
		return err
	})

	event := dems.KeyOf("seminar", dems.EventID{City: manager.City, Name: "gala"})
	details := dems.Details{Title: "Gala", Date: dems.Date{Year: 99, Month: 12, Day: 1}}
	_, err = api.Do(t.Context(), dems.Command{Op: dems.AddEvent, Event: event, Capacity: 1, Patch: dems.NewPatch(details)})
	harness.MustSucceed(t, err)

	guest := dems.UserID{City: manager.City, Role: dems.Customer, Name: "ann"}
	_, err = api.PutContact(t.Context(), dems.ContactWrite{Customer: guest, Email: address})
	harness.MustSucceed(t, err)
	_, err = api.BookEvent(t.Context(), guest, event)
	harness.MustSucceed(t, err)
	return event
}
