package main

import (
	"errors"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"regexp"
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
	running := frontEndFiles(t)
	dir := running.pkiDir
	path, original := filepath.Join(dir, "frontend.conf"), "DEMSD_NODES=127.0.0.1:7000\n"
	t.Setenv("DEMSD_NODES", "127.0.0.1:7000")
	t.Setenv("DEMSD_PKI_DIR", dir)
	if err := os.WriteFile(path, []byte(original), 0o600); err != nil {
		t.Fatal(err)
	}
	checks := environmentChecks(path, []string{"frontend", "--log-level", "debug"}, running, frontEndCommand)

	https := "DEMSD_TLS_CERT=" + running.tlsCert + "\nDEMSD_TLS_KEY=" + running.tlsKey + "\n"
	for text, fails := range map[string]bool{
		original:                                                           false,
		original + "DEMSD_SITE_NAME=Opera\n":                               false,
		original + "DEMSD_DEADLINE=soon\n":                                 true,
		original + "DEMSD_ISSUERS=typo.json\n":                             true,
		original + "DEMSD_LOG_FORMAT=xml\n":                                true,
		original + "DEMSD_LOG_LEVEL=loud\n":                                false, // the command line overrides it
		original + "DEMSD_LISTEN=127.0.0.1:80800\n":                        true,
		original + "DEMSD_LISTEN=127.0.0.1:htps\n":                         true,
		original + "DEMSD_LISTEN=127.0.0.1:https\n":                        false,
		original + "DEMSD_LISTEN=192.0.2.1:80\nDEMSD_PLAIN_HTTP=true\n":    true, // not an address of this machine
		original + https + "DEMSD_REDIRECT_LISTEN=127.0.0.1:8081\n":        false,
		original + https + "DEMSD_REDIRECT_LISTEN=127.0.0.1:80800\n":       true,
		original + https + "DEMSD_REDIRECT_LISTEN=" + defaultListen + "\n": true,
		"DEMSD_NODES=127.0.0.1:7000,127.0.0.1:7000\n":                      true,
		"# no nodes\n": true,
	} {
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if err := loadAll(checks); (err != nil) != fails {
			t.Errorf("with %q: %v", text, err)
		}
	}
	if err := os.Remove(path); err != nil || loadAll(checks) == nil {
		t.Errorf("a missing file was not noticed: %v", err)
	}
}

func loadAll(checks []startcheck.Check) (err error) {
	for _, check := range checks {
		err = errors.Join(err, check.Load())
	}
	return err
}

func TestNodeChecksTheConfigurationOfItsNextStart(t *testing.T) {
	newKeys := func() string {
		dir := frontEndFiles(t).pkiDir
		err := errors.Join(transport.Issue(dir, dir, transport.RoleNode, "n1"), transport.Issue(dir, dir, transport.RoleNode, "n2"))
		if err != nil {
			t.Fatal(err)
		}
		return dir
	}
	running := &nodeFlags{pkiDir: filepath.Join(t.TempDir(), "deleted")}
	running.ID, running.DataDir, running.Endpoint = "n1", t.TempDir(), new(transport.Endpoint)

	packaged := unitVariables["DEMSD_DATA_DIR"]
	unitVariables["DEMSD_DATA_DIR"] = running.DataDir
	defer func() { unitVariables["DEMSD_DATA_DIR"] = packaged }()

	path := filepath.Join(t.TempDir(), "node.conf")
	write := func(text string) {
		const common = "DEMSD_ID=n1\nDEMSD_LISTEN=127.0.0.1:7000\nDEMSD_PEERS=n1=127.0.0.1:7000,n2=127.0.0.1:7001\n"
		if err := os.WriteFile(path, []byte(common+text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	write("DEMSD_DATA_DIR=" + running.DataDir + "\nDEMSD_PKI_DIR=" + running.pkiDir + "\n")
	checks := environmentChecks(path, []string{"node"}, running, nodeCommand)
	if loadAll(checks) == nil {
		t.Error("the missing certificates were not noticed")
	}

	keys := "DEMSD_PKI_DIR=" + newKeys() + "\n"
	for line, named := range map[string]string{
		"": "", // the unit supplies the data directory
		"DEMSD_DATA_DIR=" + running.DataDir + "/": "",
		"DEMSD_DATA_DIR=" + t.TempDir():           "--data-dir",
		"DEMSD_LISTEN=127.0.0.1:70000":            "--listen",
		"DEMSD_METRICS_LISTEN=9100":               "--metrics-listen",
		"DEMSD_METRICS_LISTEN=127.0.0.1:9100":     "",
		"DEMSD_ID=n2":                             "--id",
		"DEMSD_LOG_LEVEL=loud":                    "--log-level",
		"DEMSD_SNAPSHOT_INTERVAL=0s":              path,
	} {
		write(keys + line + "\n")
		if err := loadAll(checks); (err != nil) != (named != "") || err != nil && !strings.Contains(err.Error(), named) {
			t.Errorf("with %q: got %v, want an error about %q", line, err, named)
		}
	}
}

func TestUnitVariablesAreThoseOfThePackage(t *testing.T) {
	packaged := map[string]string{}
	for _, unit := range []string{"dems-node.service", "dems-frontend.service"} {
		text, err := os.ReadFile(filepath.Join("..", "..", "packaging", unit))
		if err != nil {
			t.Fatal(err)
		}
		for _, match := range regexp.MustCompile(`(DEMSD_\w+)=(\S+)`).FindAllStringSubmatch(string(text), -1) {
			packaged[match[1]] = match[2]
		}
	}

	delete(packaged, environmentFileVariable)
	if !maps.Equal(packaged, unitVariables) {
		t.Errorf("the units set %v, want %v", packaged, unitVariables)
	}
}
