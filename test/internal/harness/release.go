//go:build linux

package harness

import (
	"bytes"
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"dems/test/internal/release"
)

// LastRelease is the newest release. Programs that follow its user docs must work with this version, and so must its servers.
var LastRelease = release.All[len(release.All)-1]

// EachRelease runs a test for each release, in parallel.
func EachRelease(t *testing.T, test func(t *testing.T, r release.Release)) {
	EachOf(t, release.All, test)
}

// EachOf is EachRelease for some releases.
func EachOf(t *testing.T, releases []release.Release, test func(t *testing.T, r release.Release)) {
	t.Parallel()
	if len(releases) == 0 {
		t.Fatal("no release is selected, so this test would prove nothing")
	}
	for _, r := range releases {
		t.Run(r.Version, func(t *testing.T) {
			t.Parallel()
			test(t, r)
		})
	}
}

// ReleasedFile returns the path of a file that a release wrote.
func ReleasedFile(r release.Release, name string) string {
	return filepath.Join("../frozen/testdata", r.Commit, name)
}

// ReleasedSource writes the source of a release to a new directory, which the test may change.
func ReleasedSource(t *testing.T, r release.Release) string {
	t.Helper()
	source := t.TempDir()
	extractSource(t, r, source)
	return source
}

func extractSource(t *testing.T, r release.Release, dir string) {
	t.Helper()
	if err := exec.Command("git", "cat-file", "-e", r.Commit+"^{commit}").Run(); err != nil {
		t.Fatalf("this test needs the commit %s: use a git clone, and run git fetch --unshallow (%v)", r.Commit, err)
	}

	archive := filepath.Join(t.TempDir(), "source.tar")
	RunTool(t, "../..", "git", "archive", "--output", archive, r.Commit)
	RunTool(t, dir, "tar", "-xf", archive)
	MustSucceed(t, os.Remove(archive))
}

// releaseSteps has what is done only once for each release.
var releaseSteps = make([]struct{ extract, build sync.Once }, len(release.All))

// SharedSource returns a directory with the source of a release that all tests share. They must not change its files,
// but may add packages under test.
func SharedSource(t *testing.T, r release.Release) string {
	t.Helper()
	source := filepath.Join(Programs, "source-"+r.Commit)
	releaseSteps[slices.Index(release.All, r)].extract.Do(func() {
		MustSucceed(t, os.Mkdir(source, 0o755))
		extractSource(t, r, source)
	})
	return source
}

// ReleasedPrograms returns the directory with the binaries of a release. Building them takes about a minute, so tests use
// those of LastRelease wherever they can.
func ReleasedPrograms(t *testing.T, r release.Release) string {
	t.Helper()
	dir := filepath.Join(Programs, r.Commit)
	releaseSteps[slices.Index(release.All, r)].build.Do(func() {
		MustSucceed(t, os.Mkdir(dir, 0o755))
		names := []string{"demsd", "demsctl"}
		if r.HasMirror() {
			names = append(names, "demsmirror")
		}
		for _, name := range names {
			BuildReleased(t, r, SharedSource(t, r), filepath.Join(dir, name),
				"-ldflags", "-X main.version="+r.Version+ReleasedSuffix, "./cmd/"+name)
		}
	})
	return dir
}

// ObjectsOf decodes NDJSON.
func (c *Cluster) ObjectsOf(text []byte) (objects []map[string]any) {
	c.T.Helper()
	for line := range bytes.Lines(text) {
		var object map[string]any
		MustSucceed(c.T, json.Unmarshal(line, &object))
		objects = append(objects, object)
	}
	return objects
}

// SoldOrder is what these tests read of the answer about an order.
type SoldOrder struct {
	Order struct {
		Items []struct {
			EventID string
			Tickets []struct{ Code, CheckedIn string }
		}
	}
}

// IsAlreadyCheckedIn reports whether a scan was refused because the ticket is checked in.
func IsAlreadyCheckedIn(scan Outcome) bool {
	return scan.Status == 1 && strings.Contains(scan.Stdout+scan.Stderr, "already_checked_in")
}

const (
	// ReleasedSuffix ends the version of a release's binaries. It tells them from this source, even if that has the same number.
	ReleasedSuffix = "+released"
	// BuildDeadline bounds compiling one program with empty caches, while other tests compile, too.
	BuildDeadline = 30 * time.Minute
)
