package main

import (
	"bytes"
	"image/png"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"dems/access"
	"dems/cmd/internal/cli"
	"dems/internal/qrpicture"
	"dems/test/qrreader"
)

func TestLinkSignsIn(t *testing.T) {
	dir := t.TempDir()
	if err := access.CreateKey(dir, dir, "tokens"); err != nil {
		t.Fatal(err)
	}
	verifier, err := access.NewVerifier(access.VerifierConfig{Dir: dir})
	if err != nil {
		t.Fatal(err)
	}

	environment := map[string]string{"DEMS_KEY": filepath.Join(dir, "tokens.key")}
	token := func(flags string, want int) []string {
		var out, problems bytes.Buffer
		arguments := strings.Fields("token --endpoint https://example.org/dems/ " + flags)
		status := run(t.Context(), arguments, nil, &out, &problems, func(name string) string { return environment[name] })
		if status != want {
			t.Fatalf("%s: status %d, said %s", flags, status, &problems)
		}
		return strings.Split(strings.TrimSpace(out.String()), "\n")
	}

	for flags, lifetime := range map[string]time.Duration{"--link": linkLifetime, "--qr --for 3d": 72 * time.Hour} {
		lines := token("--user TORD:gate-1 "+flags, cli.ExitDone)
		link := lines[len(lines)-1]
		who, err := verifier.Verify(strings.TrimPrefix(link, "https://example.org/dems/#token="))
		if err != nil || who.Subject() != "TORD:gate-1" || who.Expires.Sub(who.Issued).Round(time.Second) != lifetime {
			t.Errorf("%s: %+v, %v", flags, who, err)
		}
		if flags != "--link" && readTerminal(t, lines[:len(lines)-1]) != link {
			t.Error("the QR code is not the link")
		}
	}

	token("--link", cli.ExitUsage)
	token("--link --user TORD:gate-1 --for 0s", cli.ExitUsage)
	environment = map[string]string{"DEMS_TOKEN": "of.a.manager"}
	token("--link --user TORD:gate-1", cli.ExitUsage)
}

func TestLinkWarnsOfV1(t *testing.T) {
	dir := t.TempDir()
	if err := access.CreateKey(dir, dir, "tokens"); err != nil {
		t.Fatal(err)
	}

	for endpoint, wantWarning := range map[string]bool{"example.org/v1": true, "example.org/v1/": true, "example.org/dems": false} {
		b := boxOfficeAt(t, endpoint)
		b.variables["DEMS_KEY"] = filepath.Join(dir, "tokens.key")
		if _, stderr := b.run(cli.ExitDone, "token --link", ""); strings.Contains(stderr, "ends in /v1") != wantWarning {
			t.Errorf("%s: got %q, want a warning: %t", endpoint, stderr, wantWarning)
		}
	}
}

// readTerminal returns the text of a QR code that is drawn in half blocks.
func readTerminal(t *testing.T, lines []string) string {
	t.Helper()
	upper := strings.NewReplacer(" ", "0", "▀", "1", "▄", "0", "█", "1")
	lower := strings.NewReplacer(" ", "0", "▀", "0", "▄", "1", "█", "1")

	var rows qrpicture.Rows
	for _, line := range lines {
		blocks := strings.Trim(line, "\x1b[;m0123456789")
		rows = append(rows, upper.Replace(blocks), lower.Replace(blocks))
	}
	if len(rows[0]) > 80 {
		t.Errorf("it has %d columns", len(rows[0]))
	}

	var file bytes.Buffer
	if err := png.Encode(&file, rows.Image(4)); err != nil {
		t.Fatal(err)
	}
	text, err := qrreader.Read(file.Bytes())
	if err != nil {
		t.Fatal(err)
	}
	return text
}
