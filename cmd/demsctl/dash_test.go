package main

import (
	"os"
	"strings"
	"testing"

	"dems/cmd/internal/cli"
	"dems/test/qrreader"
)

func TestDashMeansStandardOutput(t *testing.T) {
	t.Chdir(t.TempDir())
	b := newBoxOffice(t)

	backup, _ := b.run(cli.ExitDone, "snapshot save -", "")
	if err := os.WriteFile("tonight.backup", []byte(backup), 0o600); err != nil {
		t.Fatal(err)
	}
	b.run(cli.ExitDone, "snapshot verify tonight.backup", "")

	picture, _ := b.run(cli.ExitDone, "ticket qr "+exampleCode+" -", "")
	if got, err := qrreader.Read([]byte(picture)); got != exampleCode {
		t.Errorf("the picture reads as %q: %v", got, err)
	}

	rejects, _ := b.run(cli.ExitRefused, "import - --rejects -", "Customer,Event\nann,seminar/TOR:missing\n")
	if strings.Count(rejects, "\n") != 2 || !strings.Contains(rejects, "\nann,seminar/TOR:missing,") {
		t.Errorf("got %q, want only the header and the rejected row", rejects)
	}
}
