package main

import (
	"errors"
	"os"
	"strings"
	"testing"
)

func TestLostAuthorityIsNotReplacedSilently(t *testing.T) {
	t.Chdir(t.TempDir())
	expect := func(nodes string, wantStatus int, wantsAdvice bool) {
		t.Helper()
		status, _, stderr := runDemsd(t, "pki", "all", "--apart", "--authority-dir", "authority", "--dir", "servers", "--nodes", nodes)
		if status != wantStatus || strings.Contains(stderr, "is missing from authority") != wantsAdvice {
			t.Fatalf("%s: got status %d and %q, want %d", nodes, status, stderr, wantStatus)
		}
	}
	expect("n1", statusDone, false)
	expect("n1,spare", statusDone, false)

	if err := errors.Join(os.RemoveAll("authority"), os.RemoveAll("servers/spare")); err != nil {
		t.Fatal(err)
	}
	expect("spare,n1", statusFailed, true)
	if _, err := os.Stat("authority/ca.crt"); err == nil {
		t.Error("a second CA was created")
	}

	// n1 can still run, even if a second CA already exists.
	expect("n1", statusDone, true)
	runDemsd(t, "pki", "init", "--dir", "authority")
	expect("n1", statusDone, true)
}
