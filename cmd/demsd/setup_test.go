package main

import (
	"bytes"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/creack/pty"
)

// setupArguments returns the arguments for demsd setup on a fake machine that lacks systemd's programs, and where the
// node's port is in use. The test fails if setup writes anything to that machine's /etc/dems.
func setupArguments(t *testing.T, more ...string) []string {
	root := t.TempDir()
	t.Setenv(rootVariable, root)
	for _, dir := range []string{"etc/dems/pki", "run/systemd/system"} {
		if err := os.MkdirAll(filepath.Join(root, dir), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	taken, err := net.ListenPacket("udp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}

	t.Cleanup(func() {
		taken.Close()
		if files, _ := os.ReadDir(filepath.Join(root, "etc/dems")); len(files) != 1 {
			t.Errorf("%q has left %v", more, files)
		}
	})
	return append([]string{
		"setup", "--domain", "localhost", "--city", "BRS=Bristol", "--zone", "UTC", "--node-listen", taken.LocalAddr().String(),
	}, more...)
}

func TestSetupRefusesWrongFlags(t *testing.T) {
	for _, wrong := range []string{
		"--domain=a.test/shop", "--city=Bristol", "--city=BRS=Bristol,BTH=Bath", "--zone=Europe/Bristol", "--manager=a b",
		"--listen=443", "--tls-cert=alone.pem", "--acme-email=nobody", "--site-name=two\nlines", "--zone=gmt",
	} {
		flag, _, _ := strings.Cut(wrong, "=")
		if status, _, stderr := runDemsd(t, setupArguments(t, wrong)...); status != statusUsage || !strings.Contains(stderr, flag) {
			t.Errorf("%s: status %d, %q", wrong, status, stderr)
		}
	}
}

func TestSetupTakesFlagsAsTyped(t *testing.T) {
	_, stdout, stderr := runDemsd(t, setupArguments(t, "--dry-run", "--domain", "https://Tickets.Test/",
		"--city", "nyc=New York", "--zone", "america/new york", "--manager", "NYCM:ann")...)
	for _, want := range []string{"DEMSD_URL=https://tickets.test\n", `NYC=New York"`, "America/New_York", " NYCM:ann\n"} {
		if !strings.Contains(stdout, want) {
			t.Errorf("no %q in %s%s", want, stdout, stderr)
		}
	}
}

func TestSetupKeepsEveryCity(t *testing.T) {
	arguments := setupArguments(t, "--dry-run", "--city", "TOR=Toronto", "--city", "MTL=Montreal") // after Bristol
	_, stdout, stderr := runDemsd(t, arguments...)
	for _, want := range []string{"BRS=Bristol,MTL=Montreal,TOR=Toronto", " BRSM:manager\n"} {
		if !strings.Contains(stdout, want) {
			t.Errorf("no %q in %s%s", want, stdout, stderr)
		}
	}

	if status, _, stderr := runDemsd(t, append(arguments, "--zone", "America/Toronto")...); status != statusUsage {
		t.Errorf("two zones for three cities: status %d, %s", status, stderr)
	}
}

func TestRepeatedFlagIsUsedOrReported(t *testing.T) {
	_, stdout, stderr := runDemsd(t, setupArguments(t, "--dry-run", "--manager", "ann", "--manager", "bob",
		"--proxy-protocol", "10.0.0.1", "--proxy-protocol", "10.0.0.2")...)

	if !strings.Contains(stdout, "10.0.0.1,10.0.0.2") || !strings.Contains(stdout, "BRSM:bob") {
		t.Errorf("want both balancers and the last manager:\n%s", stdout)
	}
	if !strings.Contains(stderr, "warning: --manager") || strings.Contains(stderr, "warning: --proxy-protocol") {
		t.Errorf("want a warning only about --manager:\n%s", stderr)
	}
}

func TestSetupAcceptsNoTermsByItself(t *testing.T) {
	const refusal = "you must accept its terms"
	if _, _, stderr := runDemsd(t, setupArguments(t)...); !strings.Contains(stderr, refusal) {
		t.Errorf("without a terminal: %s", stderr)
	}

	keyboard, terminal, err := pty.Open()
	if err != nil {
		t.Fatal(err)
	}
	defer keyboard.Close()
	defer terminal.Close()

	for answer, want := range map[string]string{"\n": refusal, "no\n": refusal, "Yes\n": "another program is using the port"} {
		if _, err := keyboard.WriteString(answer); err != nil {
			t.Fatal(err)
		}
		var said bytes.Buffer
		if run(t.Context(), setupArguments(t), terminal, &said, &said); !strings.Contains(said.String(), want) {
			t.Errorf("after %q: %s", answer, &said)
		}
	}
}
