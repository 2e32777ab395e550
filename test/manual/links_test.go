//go:build linux

package manual

import (
	"fmt"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"dems/test/internal/pages"
	"unicode/utf8"
)

var (
	link        = regexp.MustCompile(`\]\(([^)\s]+)\)`)
	heading     = regexp.MustCompile(`^#+ (.+)`)
	punctuation = regexp.MustCompile(`[^\pL\pN _-]`)
)

// anchor returns the anchor that sites such as GitHub generate for a heading.
func anchor(heading string) string {
	return strings.ReplaceAll(punctuation.ReplaceAllString(strings.ToLower(heading), ""), " ", "-")
}

// follow checks that a path from the root exists, and that it has the anchor, if there is one.
func follow(t *testing.T, target string) error {
	name, wanted, hasAnchor := strings.Cut(target, "#")
	_, err := os.Stat(filepath.Join(root, name))
	if err != nil || !hasAnchor {
		return err
	}

	for _, line := range readPage(t, name).Prose {
		match := heading.FindStringSubmatch(line)
		if match != nil && anchor(match[1]) == wanted {
			return nil
		}
	}
	return fmt.Errorf("%s has no heading for #%s", name, wanted)
}

// links returns the targets of the links of p within the checkout, as paths from the root.
func links(p pages.Page) []string {
	var targets []string
	for _, match := range link.FindAllStringSubmatch(strings.Join(p.Prose, "\n"), -1) {
		target := match[1]
		switch {
		case strings.HasPrefix(target, "#"):
			targets = append(targets, p.Path+target)
		case !strings.Contains(target, "://"):
			targets = append(targets, path.Join(path.Dir(p.Path), target))
		}
	}
	return targets
}

func TestLinks(t *testing.T) {
	for _, name := range pagePaths(t) {
		for _, target := range links(readPage(t, name)) {
			err := follow(t, target)
			if err != nil {
				t.Errorf("%s: %v", name, err)
			}
		}
	}
}

// TestPathsOfPages follows the pages that comments, help texts, alert rules and packaging name.
func TestPathsOfPages(t *testing.T) {
	mention := regexp.MustCompile(`\bdocs/([a-z][\w/-]*\.(?:md|png)(?:#[\w-]+)?)`)

	for _, name := range sourceFiles(t) {
		text := read(t, name)
		if !utf8.ValidString(text) {
			continue // a picture or a program
		}
		for _, match := range mention.FindAllStringSubmatch(text, -1) {
			err := follow(t, "docs/"+match[1])
			if err != nil {
				t.Errorf("%s: %v", name, err)
			}
		}
	}
}

func TestIndexListsEveryPage(t *testing.T) {
	const index = "docs/README.md"
	listed := links(readPage(t, index))

	for _, name := range pagePaths(t) {
		found := slices.Contains(listed, name) || slices.Contains(listed, path.Dir(name))
		if strings.HasPrefix(name, "docs/") && name != index && !found {
			t.Errorf("%s has no link to %s", index, name)
		}
	}
}

// TestNamedTestsExist checks the blocks that leave their testing to another test.
func TestNamedTestsExist(t *testing.T) {
	var tests strings.Builder
	for _, name := range sourceFiles(t) {
		if strings.HasSuffix(name, "_test.go") {
			tests.WriteString(read(t, name))
		}
	}

	for _, name := range pagePaths(t) {
		for _, b := range readPage(t, name).Blocks {
			if b.Mark == "tested-by" && !strings.Contains(tests.String(), "\nfunc "+b.Value+"(") {
				t.Errorf("%s:%d: there is no test %s", name, b.Line, b.Value)
			}
		}
	}
}
