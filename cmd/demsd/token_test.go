package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"dems"
	"dems/access"
)

// TestTokens shows that servers accept the tokens of pki token, and that it checks its flags.
func TestTokens(t *testing.T) {
	authority, dir := pkiFolders(t)
	makeAll(t, authority, dir)
	if _, err := os.Stat(filepath.Join(dir, "tokens.key")); err == nil {
		t.Error("the key that signs tokens is among the certificates")
	}
	verifier, err := access.NewVerifier(access.VerifierConfig{Dir: dir})
	if err != nil {
		t.Fatal(err)
	}
	token := func(args ...string) (status int, stdout, stderr string) {
		return runDemsd(t, append([]string{"pki", "token", "--authority-dir", authority}, args...)...)
	}
	for _, test := range []struct {
		args     []string
		subject  string
		lifetime time.Duration
	}{
		{[]string{"--user", "torm2345"}, "TORM2345", 12 * time.Hour},
		{[]string{"--operator", "alice", "--for", "2160h"}, "operator/alice", dems.MaxTokenLifetime},
		{[]string{"--auditor", "backup"}, "auditor/backup", 12 * time.Hour},
		{[]string{"--monitor", "prometheus"}, "monitor/prometheus", dems.MaxTokenLifetime},
	} {
		status, stdout, stderr := token(test.args...)
		identity, err := verifier.Verify(strings.TrimSuffix(stdout, "\n"))
		if status != statusDone || stderr != "" || err != nil || identity.Subject() != test.subject || identity.Expires.Sub(identity.Issued) != test.lifetime {
			t.Errorf("%v: status %d, said %q, %+v, %v", test.args, status, stderr, identity, err)
		}
	}
	for _, test := range []struct {
		args   []string
		status int
		said   string
	}{
		{nil, statusUsage, "one of --user, --operator, --auditor and --monitor"},
		{[]string{"--monitor", "a", "--auditor", "a"}, statusUsage, "use one of"},
		{[]string{"--user", "TORM2345", "--operator", "alice"}, statusUsage, "use one of"},
		{[]string{"--user", "alice"}, statusUsage, "A user ID starts with"},
		{[]string{"--operator", "a b"}, statusUsage, "cannot issue a token to"},
		{[]string{"--user", "TORM2345", "--for", "2161h"}, statusUsage, "90 days"},
		{[]string{"--user", "TORM2345", "--authority-dir", dir}, statusFailed, "token-signing key"},
	} {
		if status, stdout, stderr := token(test.args...); status != test.status || stdout != "" || !strings.Contains(stderr, test.said) {
			t.Errorf("%v: status %d, said %q and %q, want %d and %q", test.args, status, stdout, stderr, test.status, test.said)
		}
	}
}

// TestTokenKeys creates a second token-signing key, and shows that a new certificate directory gets both public keys.
func TestTokenKeys(t *testing.T) {
	authority, dir := pkiFolders(t)
	makeAll(t, authority, dir)
	status, stdout, stderr := runDemsd(t, "pki", "token-key", "--authority-dir", authority, "--dir", dir, "tokens-2")
	if status != statusDone || !strings.Contains(stdout, "tokens-2.key signs tokens") {
		t.Fatalf("status %d, said %q and %q", status, stdout, stderr)
	}
	other := filepath.Join(t.TempDir(), "other")
	makeAll(t, authority, other)
	for _, name := range []string{"tokens.pub", "tokens-2.pub"} {
		if files := content(t, other); files[name] == "" || files[name] != content(t, dir)[name] {
			t.Errorf("%s is not the same everywhere", name)
		}
	}
}
