//go:build linux

package machine

import (
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"syscall"
	"testing"

	"dems"
	"dems/client"
	"dems/test/conformance"
	"dems/test/internal/harness"
	"dems/test/testport"
)

var makeOnce sync.Once

// makePackage makes the Debian package of the programs under test, once, and returns its path.
func makePackage(t *testing.T) string {
	t.Helper()
	for program, debian := range map[string]string{"systemd-analyze": "systemd", "dpkg-deb": "dpkg"} {
		if _, err := exec.LookPath(program); err != nil {
			t.Skipf("%s is missing; install the Debian package %s", program, debian)
		}
	}
	harness.Demsmirror(t) // builds it
	// "-o build" skips the build, because the binaries exist.
	makeOnce.Do(func() { harness.RunTool(t, "../..", "make", "-o", "build", "deb", "PROGRAMS="+harness.Programs) })
	found, err := filepath.Glob(filepath.Join(harness.Programs, "dems_*.deb"))
	if err != nil || len(found) != 1 {
		t.Fatalf("packages %v, %v", found, err)
	}
	return found[0]
}

// startUnit starts a service with the command line and environment of its systemd unit, from a package that was
// unpacked into root. changes are pairs of old and new text for its configuration file.
func startUnit(t *testing.T, root, unit string, changes ...string) {
	t.Helper()
	edit := func(path string, changes ...string) string {
		data, err := os.ReadFile(path)
		text := strings.NewReplacer(changes...).Replace(string(data))
		if err == nil {
			err = os.WriteFile(path, []byte(text), 0o644)
		}
		if err != nil {
			t.Fatal(err)
		}
		return text
	}
	file := filepath.Join(root, "usr/lib/systemd/system", unit+".service")
	text := edit(file, "=/", "="+root+"/") // moves all absolute paths below root
	if got := harness.RunProgram(t, "systemd-analyze", "verify", "--man=no", file); got.Status != 0 || got.Stderr != "" {
		t.Errorf("%s: %v", unit, got)
	}
	var command, environment []string
	for line := range strings.Lines(text) {
		switch key, value, _ := strings.Cut(strings.TrimSpace(line), "="); key {
		case "ExecStart":
			command = strings.Fields(value)
		case "Documentation":
			if _, err := os.Stat(root + strings.TrimPrefix(value, "file:")); err != nil {
				t.Errorf("%s: %v", unit, err)
			}
		case "Environment":
			environment = append(environment, strings.Fields(value)...)
		case "EnvironmentFile":
			for line := range strings.Lines(edit(value, changes...)) {
				if line = strings.TrimSpace(line); line != "" && line[0] != '#' {
					environment = append(environment, line)
				}
			}
		}
	}
	server := harness.StartChild(t, root, environment, command...)
	t.Cleanup(func() {
		if err := server.End(syscall.SIGTERM); err != nil {
			t.Errorf("%s: %v", root, err)
		}
	})
}

// TestDebianPackage unpacks the package once for each server of a cluster, and changes only IDs, addresses and paths in
// its configuration. It also checks that counters are exported as 0 before anything has happened.
func TestDebianPackage(t *testing.T) {
	t.Parallel()
	file := makePackage(t)
	depends := harness.RunProgram(t, "dpkg-deb", "--field", file, "Depends")
	if !strings.Contains(depends.Stdout, "ca-certificates") {
		t.Errorf("the package brings no CA roots for identity providers: %v", depends)
	}
	if !strings.Contains(depends.Stdout, "tzdata") {
		t.Errorf("the package brings no time zones: %v", depends)
	}

	c := harness.NewCluster(t, t.TempDir(), 3)
	t.Cleanup(func() {
		if t.Failed() {
			c.ShowLogs()
		}
	})
	issued := t.TempDir()
	harness.RunTool(t, "", harness.Demsd(), "pki", "all", "--apart", "--authority-dir", c.PKI(), "--dir", issued,
		"--nodes", strings.Join(c.Nodes, ","), "--frontends", "fe1")
	web, listen, metrics := testport.Address(t), map[string]string{}, map[string]string{}
	c.URL = "http://" + web
	changes := []string{"127.0.0.1:8080", web}
	for i, name := range c.Nodes {
		listen[name], metrics[name] = testport.Address(t), testport.Address(t)
		changes = append(changes, fmt.Sprintf("10.0.0.%d:7000", i+1), listen[name])
	}
	for _, name := range c.Processes() {
		root := filepath.Join(c.DataDir, name)
		harness.RunTool(t, "", "dpkg-deb", "--extract", file, root)
		if err := os.Rename(filepath.Join(issued, name), filepath.Join(root, "etc/dems/pki")); err != nil {
			t.Fatal(err)
		}
		if name == "fe1" {
			startUnit(t, root, "dems-frontend", changes...)
			continue
		}
		startUnit(t, root, "dems-node", append([]string{"DEMSD_ID=n1", "DEMSD_ID=" + name, "DEMSD_LISTEN=:7000",
			"DEMSD_LISTEN=" + listen[name] + "\nDEMSD_METRICS_LISTEN=" + metrics[name]}, changes...)...)
	}
	c.WaitHealthy(harness.ReadyDeadline)

	_, page, err := c.Get("/metrics")
	expectMetrics(t, page, err, `dems_frontend_wrong_answers_total{node="n3"} 0`, `dems_frontend_strikes{node="n3"} 0`,
		`dems_frontend_reports_total{kind="accusation"} 0`, `dems_frontend_problems_total{code="indeterminate"} 0`)
	for _, name := range c.Nodes {
		response, err := c.Client.Get("http://" + metrics[name] + "/metrics")
		if err != nil {
			t.Fatal(err)
		}
		page, err := io.ReadAll(response.Body)
		response.Body.Close()
		expectMetrics(t, page, err, `dems_node_incidents_total{kind="conviction"} 0`)
	}

	expectPackagedRelay(&c, file)
	expectPackagedMirror(&c, file)
}

// TestPackagedPagesHaveTheirLinks follows the links and pictures of all pages in the package. test/manual checks
// their anchors.
func TestPackagedPagesHaveTheirLinks(t *testing.T) {
	t.Parallel()
	root := t.TempDir()
	harness.RunTool(t, "", "dpkg-deb", "--extract", makePackage(t), root)
	files, link := os.DirFS(root), regexp.MustCompile(`\]\(([^)\s#:]+)[)#]`)

	followed := 0
	harness.MustSucceed(t, fs.WalkDir(files, ".", func(name string, _ fs.DirEntry, err error) error {
		if err != nil || path.Ext(name) != ".md" {
			return err
		}

		page, err := fs.ReadFile(files, name)
		for _, match := range link.FindAllStringSubmatch(string(page), -1) {
			followed++
			if _, err := fs.Stat(files, path.Join(path.Dir(name), match[1])); err != nil {
				t.Errorf("%s links to %s, which packaging/nfpm.yaml lacks", name, match[1])
			}
		}
		return err
	}))
	if followed == 0 {
		t.Error("the package has no page with a link")
	}
}

// TestPackageHasTheHelp looks for a command and a flag in each manual page, and loads the completions.
func TestPackageHasTheHelp(t *testing.T) {
	t.Parallel()
	root := t.TempDir()
	harness.RunTool(t, "", "dpkg-deb", "--extract", makePackage(t), root)
	share := filepath.Join(root, "usr/share")

	for program, texts := range map[string][]string{
		"demsd":      {".SS demsd pki token\n", `\fB\-\-data\-dir `},
		"demsmirror": {".SS demsmirror version\n", `\fB\-\-query `},
		"demsctl":    {".SS demsctl event add\n", `\fB\-\-capacity `},
	} {
		page := harness.RunTool(t, share, "zcat", "man/man1/"+program+".1.gz")
		for _, text := range texts {
			if !strings.Contains(page, text) {
				t.Errorf("the page of %s lacks %q", program, text)
			}
		}
		harness.RunTool(t, share, "bash", "-ec", ". bash-completion/completions/$0; complete -p $0", program)
	}
}

// expectMetrics checks that page has all of series, and the build information. err is that of fetching the page.
func expectMetrics(t *testing.T, page []byte, err error, series ...string) {
	t.Helper()
	for _, text := range append(series, `dems_build_info{goversion="go1.`) {
		if err != nil || !strings.Contains(string(page), "\n"+text) {
			t.Errorf("%s is missing (%v) in\n%s", text, err, page)
		}
	}
}

// expectPackagedRelay starts the relay of a package, with the files and the role that the manual names, and waits
// for the webhook of a new event.
func expectPackagedRelay(c *harness.Cluster, file string) {
	t, root := c.T, filepath.Join(c.DataDir, "relay")
	harness.RunTool(t, "", "dpkg-deb", "--extract", file, root)
	token := harness.RunTool(t, "", harness.Demsd(), "pki", "token", "--dir", c.PKI(), "--user", "TORS:relay")

	files := filepath.Join(root, "etc/dems/relay")
	harness.MustSucceed(t, os.MkdirAll(files, 0o700))
	harness.MustSucceed(t, os.MkdirAll(filepath.Join(root, "var/lib/dems-relay"), 0o700))
	harness.MustSucceed(t, os.WriteFile(filepath.Join(files, "secret"), []byte(harness.RelaySecret), 0o600))
	harness.MustSucceed(t, os.WriteFile(filepath.Join(files, "token"), []byte(token), 0o600))

	c.Must("TORM0001", conformance.Operation{
		"op": "addEvent", "eventID": "TORM100531", "eventType": "seminar", "capacity": 1,
	})
	url, next := harness.ReceiveWebhooks(t)
	startUnit(t, root, "dems-relay", "=/etc/dems/relay", "="+files, "http://127.0.0.1:8080", c.URL,
		"#DEMSCTL_POST=https://shop.example.org", "DEMSCTL_POST="+url)

	hook := next()
	close(hook.Accept)
	change, err := client.ParseChange([]byte(hook.Body))
	if err != nil || change.Op != dems.AddEvent {
		t.Errorf("the relay of the package sends %s: %v", hook.Body, err)
	}
}

// expectPackagedMirror starts the mirror of a package as the manual describes, and waits until it has copied the event
// that expectPackagedRelay has added.
func expectPackagedMirror(c *harness.Cluster, file string) {
	t, root := c.T, filepath.Join(c.DataDir, "mirror")
	harness.RunTool(t, "", "dpkg-deb", "--extract", file, root)
	token := harness.RunTool(t, "", harness.Demsd(), "pki", "token", "--dir", c.PKI(), "--user", "TORS:mirror")

	files, state := filepath.Join(root, "etc/dems/mirror"), filepath.Join(root, "var/lib/dems-mirror")
	harness.MustSucceed(t, os.MkdirAll(files, 0o700))
	harness.MustSucceed(t, os.MkdirAll(state, 0o700))
	harness.MustSucceed(t, os.WriteFile(filepath.Join(files, "token"), []byte(token), 0o600))
	startUnit(t, root, "dems-mirror", "=/etc/dems/mirror", "="+files, "=/var/lib/dems-mirror", "="+state, "http://127.0.0.1:8080", c.URL)

	harness.Eventually(t, harness.ReadyDeadline, "the packaged mirror has the event", func() error {
		got := harness.RunProgram(t, filepath.Join(root, "usr/bin/demsmirror"),
			"--query", "select event_id from events", filepath.Join(state, "sales.db"))
		if got.Stdout != "event_id\nTORM100531\n" {
			return fmt.Errorf("%v", got)
		}
		return nil
	})
}

// TestPackageVersionsAscend checks that dpkg sorts the package of each commit after that of the previous one. Groups of
// four commits have the same time, as after a rebase.
func TestPackageVersionsAscend(t *testing.T) {
	script, err := filepath.Abs("../../packaging/version.sh")
	harness.MustSucceed(t, err)
	clone := t.TempDir()
	harness.RunTool(t, clone, "git", "init")

	last := "0.4.0+fffffff" // the highest possible version in the format that 0.4.0 used
	for i := range 12 {
		harness.RunTool(t, clone, "env", fmt.Sprintf("GIT_COMMITTER_DATE=2031-06-14T19:30:0%dZ", i/4),
			"git", "-c", "user.name=test", "-c", "user.email=test@localhost", "commit", "--allow-empty", "--message", "next")
		commit := harness.RunTool(t, clone, "git", "rev-parse", "--short=7", "HEAD")

		for _, build := range []string{commit, commit + ".modified"} {
			next := harness.RunTool(t, clone, "sh", script, "0.4.0+"+build)
			harness.RunTool(t, "", "dpkg", "--compare-versions", last, "lt", next)
			last = next
		}
	}
	harness.RunTool(t, "", "dpkg", "--compare-versions", last, "lt", harness.RunTool(t, clone, "sh", script, "0.4.1"))
}

func TestAlertRules(t *testing.T) {
	t.Parallel()
	harness.RunTool(t, "../../packaging", "promtool", "check", "rules", "alerts.yml")
	harness.RunTool(t, "../../packaging", "promtool", "test", "rules", "alerts_test.yml")
}

// TestRelayIsAdvisedAShopsToken matters because an auditor's token can fetch the secret of all ticket codes.
func TestRelayIsAdvisedAShopsToken(t *testing.T) {
	t.Parallel()
	root := t.TempDir()
	harness.RunTool(t, "", "dpkg-deb", "--extract", makePackage(t), root)
	settings, err := os.ReadFile(filepath.Join(root, "etc/dems/relay.conf"))
	harness.MustSucceed(t, err)

	for _, advice := range []string{"# A shop's token", "Do not use an auditor's"} {
		if !strings.Contains(string(settings), advice) {
			t.Errorf("relay.conf lacks %q:\n%s", advice, settings)
		}
	}
}
