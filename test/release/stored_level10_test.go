//go:build linux

package release

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"dems/test/internal/harness"
	"dems/test/internal/release"
	"dems/test/testmail"
)

// This file has the checks that stored_test.go makes for releases with feature level 10 or higher. The data comes from
// the level10 functions in test/frozen/regenerate.sh. expectReleasedPages reads the contacts and lists the unsent mail,
// and TestAccountTokens in test/frozen checks the guests' tokens.

// expectReleasedErasures checks that Rex, who was erased before the Raft snapshot, and Sam, after it, stay erased.
func expectReleasedErasures(c *harness.Cluster) {
	for _, customer := range []string{"VANC:rex", "VANC:sam"} {
		harness.ExpectRefusal(c.T, c.Try("--user", "VANM:eve", "contact", "show", customer), exitFailed, "contact_not_found")
	}
}

// expectReleasedMail adds a front end with a mail server. It must deliver the same messages as the release did from the
// same data. state is that of the outbox: "on", or "paused" after a restore.
func expectReleasedMail(c *harness.ProcessCluster, r release.Release, state string) {
	t := c.T
	var status struct {
		State   string
		Waiting int
	}
	want := releasedMail(&c.Cluster, r)
	harness.MustSucceed(t, c.Decode("/v1/mail", &status))
	if status.State != state || status.Waiting != len(want) || len(want) == 0 {
		t.Fatalf("the outbox is %+v, want it %s with %d messages", status, state, len(want))
	}

	server := testmail.Start(t, testmail.Config{})
	sender := c.AddFrontEnd("mailer", append(server.Flags(), "--url", c.URL)...)
	sender.WaitHealthy(harness.ReadyDeadline)
	if state == "paused" {
		sender.Demsctl("mail", "start", "--send")
	}
	harness.Eventually(t, harness.ReadyDeadline, "an empty outbox", func() error {
		if err := c.Decode("/v1/mail", &status); err != nil || status.Waiting > 0 {
			return fmt.Errorf("%+v, %v", status, err)
		}
		return nil
	})
	if got, want := summarizeMail(server.Messages()), summarizeMail(want); got != want {
		t.Errorf("this code has delivered\n%s\nthe release:\n%s", got, want)
	}
}

func releasedMail(c *harness.Cluster, r release.Release) (messages []testmail.Message) {
	dir := c.T.TempDir()
	harness.MustSucceed(c.T, release.Unpack(harness.ReleasedFile(r, "mail.tar.gz"), dir))
	files, err := filepath.Glob(filepath.Join(dir, "*.eml"))
	harness.MustSucceed(c.T, err)
	for _, file := range files {
		raw, err := os.ReadFile(file)
		harness.MustSucceed(c.T, err)
		messages = append(messages, testmail.Parse(c.T, raw))
	}
	return messages
}

// summarizeMail returns a line for each message, without the wording, which may change. The Message-ID may not, because
// mailboxes use it to discard a message that both versions have sent.
func summarizeMail(messages []testmail.Message) string {
	var lines []string
	for _, m := range messages {
		id, _, _ := strings.Cut(m.ID, "@") // the domain is the sender's
		mentioned := slices.DeleteFunc([]string{"Foire", "Picnic", "Annex", "Bring a coat."}, func(text string) bool {
			return !strings.Contains(m.Text, text)
		})
		lines = append(lines, fmt.Sprintf("%s <%s>: %s with %d tickets and %q", m.Name, m.To, id, len(m.Pictures), mentioned))
	}
	slices.Sort(lines)
	return strings.Join(lines, "\n")
}
