package main

import (
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"dems/access"
	"dems/cluster"
	"dems/internal/stored/startcheck"
	"dems/transport"
)

// frontEndFiles returns the flags of a front end with HTTPS, whose files are all in one directory.
func frontEndFiles(t *testing.T) *frontEndFlags {
	dir := t.TempDir()
	err := errors.Join(transport.CreateAuthority(dir), access.CreateKey(dir, dir, "tokens"),
		transport.Issue(dir, dir, transport.RoleFrontEnd, "fe1"), transport.Issue(dir, dir, transport.RoleFrontEnd, "web"))
	if err != nil {
		t.Fatal(err)
	}
	return &frontEndFlags{id: "fe1", pkiDir: dir, tlsCert: filepath.Join(dir, "web.crt"), tlsKey: filepath.Join(dir, "web.key")}
}

func TestFrontEndFindsOutThatItCouldNotStartAgain(t *testing.T) {
	for name, test := range map[string]struct{ file, replacement, named string }{
		"new HTTPS certificate without its key": {"web.crt", "fe1.crt", "--tls-cert"},
		"another server's key":                  {"fe1.key", "web.key", "fe1.key"},
		"no CA":                                 {"ca.crt", "tokens.pub", "ca.crt"},
		"no token key":                          {"tokens.pub", "ca.crt", "tokens*.pub"},
	} {
		synctest.Test(t, func(t *testing.T) {
			flags := frontEndFiles(t)
			w := &serverWatch{certificates: &certificates{}, restart: startcheck.New(slog.New(slog.DiscardHandler), flags.fileChecks()...)}
			go w.restart.Run(t.Context())

			problemsWith := func(content []byte) []cluster.Problem {
				if err := os.WriteFile(filepath.Join(flags.pkiDir, test.file), content, 0o600); err != nil {
					t.Fatal(err)
				}
				time.Sleep(startcheck.Interval + time.Second)
				return w.bulletin().Problems
			}
			right, _ := os.ReadFile(filepath.Join(flags.pkiDir, test.file))
			wrong, _ := os.ReadFile(filepath.Join(flags.pkiDir, test.replacement))

			got := problemsWith(wrong)
			if len(got) != 1 || got[0].Code != cluster.CannotRestart || !strings.Contains(got[0].Detail, test.named) ||
				strings.Contains(got[0].Detail, flags.pkiDir) {
				t.Errorf("%s: got %v, want cannot_restart with %s and no path", name, got, test.named)
			}
			if got := problemsWith(right); len(got) > 0 {
				t.Errorf("%s: after the repair, got %v", name, got)
			}
		})
	}
}

func TestChangedConfigurationFileIsChecked(t *testing.T) {
	dir := frontEndFiles(t).pkiDir
	path, original := filepath.Join(dir, "frontend.conf"), "DEMSD_NODES=127.0.0.1:7000\n"
	t.Setenv("DEMSD_NODES", "127.0.0.1:7000")
	t.Setenv("DEMSD_PKI_DIR", dir)
	if err := os.WriteFile(path, []byte(original), 0o600); err != nil {
		t.Fatal(err)
	}
	check := environmentCheck(path, []string{"frontend", "--log-level", "debug"}, frontEndCommand)

	for text, fails := range map[string]bool{
		original:                               false,
		original + "DEMSD_SITE_NAME=Opera\n":   false,
		original + "DEMSD_DEADLINE=soon\n":     true,
		original + "DEMSD_ISSUERS=typo.json\n": true,
		"# no nodes\n":                         true,
	} {
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if err := check.Load(); (err != nil) != fails {
			t.Errorf("with %q: %v", text, err)
		}
	}
	if err := os.Remove(path); err != nil || check.Load() == nil {
		t.Errorf("a missing file was not noticed: %v", err)
	}
}
