package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"dems/cmd/internal/cli"
	"dems/test/qrreader"
)

func TestQRCodeIsSaved(t *testing.T) {
	h := newTheatre(t)
	path := filepath.Join(t.TempDir(), "ticket.png")

	h.want(cli.ExitDone, "--user TORC:1 ticket qr "+strings.ToLower(exampleCode)+" "+path, "Saved: "+path+"\n")
	file, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	if got, err := qrreader.Read(file); got != exampleCode {
		t.Errorf("the file reads as %q: %v", got, err)
	}

	for arguments, want := range map[string]string{
		exampleCode + " " + path: "file exists",
		"812 " + path:            "not its number",
		path + " " + exampleCode: "CODE is not valid",
		exampleCode:              "write demsctl ticket qr CODE FILE",
	} {
		output := h.do(cli.ExitUsage, "--user TORC:1 ticket qr "+arguments)
		wantText(t, output, want)
		if strings.Contains(output, exampleCode) {
			t.Errorf("%s prints %s", arguments, output)
		}
	}
}
