//go:build linux

package harness

import (
	"bytes"
	"encoding/json"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"dems/test/internal/release"
)

// BuiltReleases are the releases whose binaries a test may build and run: the oldest and the newest. Building one takes
// about a minute, so the others are only built with the tag oldreleases, which make test-old-releases sets.
var BuiltReleases = []release.Release{release.All[0], release.All[len(release.All)-1]}

// EachBuiltRelease runs a test for each of the BuiltReleases, in parallel.
func EachBuiltRelease(t *testing.T, test func(t *testing.T, r release.Release)) {
	EachOf(t, BuiltReleases, test)
}

// BuiltReleasesAt returns the BuiltReleases whose highest level is between lowest and highest, inclusive.
func BuiltReleasesAt(lowest, highest int) []release.Release {
	return slices.DeleteFunc(slices.Clone(BuiltReleases), func(r release.Release) bool {
		return r.Level < lowest || r.Level > highest
	})
}

// EachRelease runs a test for each release, in parallel. The test may use the release's files, but not its binaries.
func EachRelease(t *testing.T, test func(t *testing.T, r release.Release)) {
	EachOf(t, release.All, test)
}

// EachOf is EachRelease for some releases.
func EachOf(t *testing.T, releases []release.Release, test func(t *testing.T, r release.Release)) {
	t.Parallel()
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

// ReleasedSource writes the source of a release to a new folder.
func ReleasedSource(t *testing.T, r release.Release) string {
	t.Helper()
	if err := exec.Command("git", "cat-file", "-e", r.Commit+"^{commit}").Run(); err != nil {
		t.Fatalf("this test needs the commit %s: use a git clone, and run git fetch --unshallow (%v)", r.Commit, err)
	}

	source, archive := t.TempDir(), filepath.Join(t.TempDir(), "source.tar")
	RunTool(t, "../..", "git", "archive", "--output", archive, r.Commit)
	RunTool(t, source, "tar", "-xf", archive)
	return source
}

var buildRelease = make([]sync.Once, len(release.All))

// ReleasedPrograms returns the folder with demsd and demsctl of one of the BuiltReleases.
func ReleasedPrograms(t *testing.T, r release.Release) string {
	t.Helper()
	if !slices.Contains(BuiltReleases, r) {
		t.Fatalf("this test needs the binaries of %s, so move it to a file with the build tag oldreleases", r.Version)
	}

	folder := filepath.Join(Programs, r.Commit)
	buildRelease[slices.Index(release.All, r)].Do(func() {
		RunTool(t, ReleasedSource(t, r), "go", "build", "-o", folder+"/",
			"-ldflags", "-w -X main.version="+OldVersion, "./cmd/...")
	})
	return folder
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
	OldVersion = "before"
	// BuildDeadline bounds compiling one program with empty caches, while other tests compile, too.
	BuildDeadline = 15 * time.Minute
)
