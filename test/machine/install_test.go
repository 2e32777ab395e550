//go:build linux

package machine

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"dems/test/internal/harness"
)

// TestInstall runs the commands of docs/coding/installing.md outside the checkout, as a user with an
// empty home folder.
func TestInstall(t *testing.T) {
	t.Parallel()
	page, err := os.ReadFile("../../docs/coding/installing.md")
	harness.MustSucceed(t, err)
	var script string
	for _, block := range regexp.MustCompile("(?s)```sh tested-by=TestInstall\n(.*?)```").FindAllSubmatch(page, -1) {
		script += string(block[1])
	}

	home, repository := t.TempDir(), t.TempDir()
	setting := func(name string) string { return harness.RunTool(t, "", "go", "env", name) }
	environment := []string{
		"HOME=" + home, "DEMS_URL=file://" + repository,
		"GIT_CONFIG_GLOBAL=" + filepath.Join(home, ".gitconfig"),
		"GOENV=off", "GOBIN=", "GOPATH=", "GOMODCACHE=", "GOFLAGS=" + setting("GOFLAGS") + " -modcacherw -buildvcs=auto",
		// Toolchain, libraries and compiled packages come from this machine.
		"PATH=" + filepath.Join(setting("GOROOT"), "bin") + ":" + os.Getenv("PATH"),
		"GOPROXY=file://" + setting("GOMODCACHE") + "/cache/download," + setting("GOPROXY"), "GOSUMDB=off",
		"GOCACHE=" + setting("GOCACHE"),
	}
	run := func(folder, script string) string {
		ctx, cancel := context.WithTimeout(t.Context(), harness.BuildDeadline)
		defer cancel()

		var stderr strings.Builder
		command := exec.CommandContext(ctx, "bash", "-eux", "-c", script)
		command.Dir, command.Env = folder, append(os.Environ(), environment...)
		command.Stderr, command.WaitDelay = &stderr, harness.OutputDeadline
		output, err := command.Output()
		if err != nil {
			t.Fatalf("%v\n%s", err, stderr.String())
		}
		return strings.TrimSpace(string(output))
	}

	// Commit the working tree to a temporary repository, so that uncommitted changes are installed too. Git may not use
	// the network.
	run("../..", `go telemetry off
		git config --global protocol.allow never
		git config --global protocol.file.allow always
		export GIT_DIR="${DEMS_URL#file://}/.git" GIT_WORK_TREE="$PWD"
		git init --quiet
		git add --all
		git -c user.name=test -c user.email=test@example.org commit --quiet --message test`)

	c := harness.StartDevOf(t, 1, t.TempDir())
	output := run(home, strings.ReplaceAll(script, "http://127.0.0.1:8080", c.URL))

	// The page prints the version of each binary, which ends in the commit. Then its example books a seat for MTLC0001.
	commit := harness.RunTool(t, repository, "git", "rev-parse", "--short=7", "HEAD")
	want := regexp.MustCompile(fmt.Sprintf(`^demsd \S+%s\ndemsctl \S+%[1]s\ndemsmirror \S+%[1]s\nbooked TORM100530$`, commit))
	if !want.MatchString(output) {
		t.Errorf("the commands printed\n%s\nwant %s", output, want)
	}
	copied := run(home, `cd "$(go env GOPATH)/bin"; ./demsmirror --endpoint `+c.URL+` sales.db >/dev/null 2>&1
		./demsmirror --query 'select customer_id from tickets' sales.db`)
	if copied != "customer_id\nMTLC0001" {
		t.Errorf("the installed demsmirror has copied %q", copied)
	}
	if got := c.CustomersOf("seminar/TORM100530"); !slices.Equal(got, []string{"MTLC0001"}) {
		t.Errorf("booked by %v", got)
	}
}
