//go:build linux

package release

import (
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"dems/test/internal/harness"
)

// checkout is the top of this version's source.
const checkout = "../.."

// promises is a set of lines, each of which names something that a program may rely on.
type promises map[string]bool

// missingFrom returns the promises that offered lacks, sorted.
func (p promises) missingFrom(offered promises) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(p)), func(line string) bool { return offered[line] })
}

// expectKept checks that offered has all of promised. sample is a promise that shows that the release was read correctly.
func expectKept(t *testing.T, promised, offered promises, sample string) {
	t.Helper()
	if !promised[sample] {
		t.Errorf("the %d promises lack %q", len(promised), sample)
	}
	if missing := promised.missingFrom(offered); len(missing) > 0 {
		t.Errorf("removed or changed since %s:\n%s", harness.LastRelease.Version, strings.Join(missing, "\n"))
	}
}

// edit is a change to the text that a check reads, and the line that the check must then report.
type edit struct {
	from, to string
	reported string // "" if the change breaks no program
}

// expectEditsJudged applies each edit to text, and has report list what the edited text breaks.
func expectEditsJudged(t *testing.T, text string, edits map[string]edit, report func(t *testing.T, edited string) []string) {
	for name, e := range edits {
		t.Run(name, func(t *testing.T) {
			if !strings.Contains(text, e.from) {
				t.Fatalf("the text lacks %q", e.from)
			}
			got := report(t, strings.ReplaceAll(text, e.from, e.to))
			if e.reported == "" && len(got) > 0 || e.reported != "" && !slices.Contains(got, e.reported) {
				t.Errorf("got the report %q, want %q", got, e.reported)
			}
		})
	}
}

// readReleased returns a file of the last release's source.
func readReleased(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(harness.SharedSource(t, harness.LastRelease), name))
	harness.MustSucceed(t, err)
	return string(text)
}

// userPages returns the paths of the last release's pages for users.
func userPages(t *testing.T) []string {
	names := []string{"README.md"}
	source := os.DirFS(harness.SharedSource(t, harness.LastRelease))
	harness.MustSucceed(t, fs.WalkDir(source, "docs", func(name string, _ fs.DirEntry, err error) error {
		if name == "docs/internals" {
			return fs.SkipDir
		}
		if path.Ext(name) == ".md" {
			names = append(names, name)
		}
		return err
	}))
	return names
}

// lastReleased returns the path of one of the last release's binaries.
func lastReleased(t *testing.T, program string) string {
	t.Helper()
	return filepath.Join(harness.ReleasedPrograms(t, harness.LastRelease), program)
}
