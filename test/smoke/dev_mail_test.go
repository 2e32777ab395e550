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

	"dems/test/internal/harness"
	"dems/test/testmail"
)

// TestDevMail shows that a sign-in code appears on the terminal and in an .eml file, but in no log, and that dev ignores
// a mail server in its environment.
func TestDevMail(t *testing.T) {
	t.Parallel()
	const guest = "ann@guests.test"
	data, terminal := t.TempDir(), t.TempDir() // StartChild writes dev's output to the file terminal/log
	server := testmail.Start(t, testmail.Config{User: "box", Password: "secret"})
	dev := harness.StartChild(t, terminal, []string{"DEMSD_SMTP=" + server.URL, "DEMSD_SMTP_PASSWORD_FILE=" + server.PasswordFile},
		harness.Demsd(), "dev", "--mail", "--nodes=1", "--listen=127.0.0.1:0", "--log-level=debug", "--data-dir", data)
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
	response, err := harness.NewClient(t).Post(url+"/v1/sign-ins", "application/json", strings.NewReader(`{"email":"`+guest+`"}`))
	harness.MustSucceed(t, err)
	response.Body.Close()
	if response.StatusCode != http.StatusAccepted {
		t.Fatalf("got %s, want 202", response.Status)
	}
	code := printedAfter("sign-in code for " + guest + ": ")
	harness.MustSucceed(t, dev.End(syscall.SIGTERM))

	if saved := testmail.Parse(t, readAll(data+"/mail/*.eml")); !strings.Contains(saved.Text, code) || !strings.Contains(saved.Text, url+"/#") {
		t.Errorf("want %s and a link to %s in:\n%s", code, url, saved.Text)
	}
	if logs := string(readAll(data + "/*/log")); logs == "" || strings.Contains(logs, code) || strings.Contains(logs, guest) {
		t.Errorf("want logs without the code and the address:\n%s", logs)
	}
	if server.Logins.Load() != 0 {
		t.Error("dev has used the mail server")
	}
}
