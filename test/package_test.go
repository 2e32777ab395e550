//go:build linux

package test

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
	"syscall"
	"testing"
)

// makePackage makes the Debian package of the programs under test and returns its path.
func makePackage(t *testing.T) string {
	t.Helper()
	for program, debian := range map[string]string{"systemd-analyze": "systemd", "dpkg-deb": "dpkg"} {
		if _, err := exec.LookPath(program); err != nil {
			t.Skipf("%s is missing; install the Debian package %s", program, debian)
		}
	}
	runTool(t, "..", "make", "-o", "build", "deb", "PROGRAMS="+programs)
	found, err := filepath.Glob(filepath.Join(programs, "dems_*.deb"))
	if err != nil || len(found) != 1 {
		t.Fatalf("packages %v, %v", found, err)
	}
	return found[0]
}

// startUnit starts a service with the command line and environment of its unit, from a package that
// was unpacked into root. The configuration gets these changes first.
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
	text := edit(file, "=/", "="+root+"/")
	if got := runProgram(t, "systemd-analyze", "verify", "--man=no", file); got.status != 0 || got.stderr != "" {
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
	server := startChild(t, root, environment, command...)
	t.Cleanup(func() {
		if err := server.end(syscall.SIGTERM); err != nil {
			t.Errorf("%s: %v", root, err)
		}
	})
}

// TestDebianPackage unpacks the package once for each server of a cluster. Its files only need the
// addresses of this cluster. All counters exist from the start.
func TestDebianPackage(t *testing.T) {
	t.Parallel()
	file := makePackage(t)
	depends := runProgram(t, "dpkg-deb", "--field", file, "Depends")
	if !strings.Contains(depends.stdout, "ca-certificates") {
		t.Errorf("the package brings no CA roots for identity providers: %v", depends)
	}

	c := newCluster(t, t.TempDir(), 3)
	t.Cleanup(func() {
		if t.Failed() {
			c.showLogs()
		}
	})
	issued := t.TempDir()
	runTool(t, "", demsd(), "pki", "all", "--apart", "--authority-dir", c.pki(), "--dir", issued,
		"--nodes", strings.Join(c.nodes, ","), "--frontends", "fe1")
	web, listen, metrics := freeAddress(t), map[string]string{}, map[string]string{}
	c.url = "http://" + web
	changes := []string{"127.0.0.1:8080", web}
	for i, name := range c.nodes {
		listen[name], metrics[name] = freeAddress(t), freeAddress(t)
		changes = append(changes, fmt.Sprintf("10.0.0.%d:7000", i+1), listen[name])
	}
	for _, name := range c.processes() {
		root := filepath.Join(c.dataDir, name)
		runTool(t, "", "dpkg-deb", "--extract", file, root)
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
	c.waitHealthy(readyDeadline)

	_, page, err := c.get("/metrics")
	expectMetrics(t, page, err, `dems_frontend_wrong_answers_total{node="n3"} 0`, `dems_frontend_strikes{node="n3"} 0`,
		`dems_frontend_reports_total{kind="accusation"} 0`, `dems_frontend_problems_total{code="indeterminate"} 0`)
	for _, name := range c.nodes {
		response, err := c.client.Get("http://" + metrics[name] + "/metrics")
		if err != nil {
			t.Fatal(err)
		}
		page, err := io.ReadAll(response.Body)
		response.Body.Close()
		expectMetrics(t, page, err, `dems_node_incidents_total{kind="conviction"} 0`)
	}

	c.expectPackagedRelay(file)
}

// TestPackagedPagesHaveTheirLinks follows the links and pictures of all pages in the package. test/manual checks
// their anchors.
func TestPackagedPagesHaveTheirLinks(t *testing.T) {
	root := t.TempDir()
	runTool(t, "", "dpkg-deb", "--extract", makePackage(t), root)
	files, link := os.DirFS(root), regexp.MustCompile(`\]\(([^)\s#:]+)[)#]`)

	followed := 0
	mustSucceed(t, fs.WalkDir(files, ".", func(name string, _ fs.DirEntry, err error) error {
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

func expectMetrics(t *testing.T, page []byte, err error, series ...string) {
	t.Helper()
	for _, text := range append(series, `dems_build_info{goversion="go1.`) {
		if err != nil || !strings.Contains(string(page), "\n"+text) {
			t.Errorf("%s is missing (%v) in\n%s", text, err, page)
		}
	}
}
