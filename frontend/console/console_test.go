package console

import (
	"crypto/sha256"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"dems/frontend/internal/assets"
)

func readFile(t *testing.T, name string) string {
	t.Helper()
	content, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	return string(content)
}

// TestBundleIsFresh compares the sources with those that the bundle was made from. A new source matters only once
// another one imports it. TestBundleIsReproducible in test/browser also checks the bundle's content.
func TestBundleIsFresh(t *testing.T) {
	list := readFile(t, "../internal/assets/bundle/sources.sha256")
	for line := range strings.SplitSeq(strings.TrimSpace(list), "\n") {
		sum, name, _ := strings.Cut(line, "  ")
		content, err := os.ReadFile(name)
		if err != nil || fmt.Sprintf("%x", sha256.Sum256(content)) != sum {
			t.Errorf("%q has changed since the console was bundled; run make bundle", name)
		}
	}
}

// TestImportsGoDown checks that a script in a subdirectory imports only from that directory and from common. That
// includes imports of types, written as import('...'), which the type checker tsc would accept from anywhere.
func TestImportsGoDown(t *testing.T) {
	imported := regexp.MustCompile(`(?:from |import\()'(\.[^']+)'`)

	imports := 0
	names, _ := filepath.Glob("*/*.js") // the scripts at the top level may import from any directory
	for _, name := range names {
		folder := filepath.Dir(name)
		for _, match := range imported.FindAllStringSubmatch(readFile(t, name), -1) {
			imports++
			target := path.Join(folder, match[1])
			if other := path.Dir(target); other != folder && other != "common" {
				t.Errorf("%s imports %s; move the shared part to common", name, target)
			}
		}
	}
	if imports == 0 {
		t.Error("no import was found")
	}
}

// TestStyleSheetsAreListed expects all sheets in staff.css, and only those for visitors in visitor.css.
func TestStyleSheetsAreListed(t *testing.T) {
	staff, visitor := readFile(t, "staff.css"), readFile(t, "visitor.css")
	names, _ := filepath.Glob("*/*.css") // the pattern is well-formed
	for _, name := range append(names, "base.css") {
		rule := fmt.Sprintf("@import './%s';", filepath.ToSlash(name))
		if !strings.Contains(staff, rule) {
			t.Errorf("staff.css lacks %s", rule)
		}

		folder := filepath.Dir(name)
		isForVisitors := folder == "." || folder == "common" || folder == "visitor"
		if listed := strings.Contains(visitor, rule); listed != isForVisitors {
			t.Errorf("visitor.css has %s: %t, want %t", rule, listed, isForVisitors)
		}
	}
}

// TestElementIsSmall checks the script of the seat map <dems-hall>, which online shops load into their own pages.
func TestElementIsSmall(t *testing.T) {
	element, found := assets.Find(assets.Element)
	if !found {
		t.Fatal("the bundle has no element")
	}
	if size := len(element.Gzip()); size >= 40<<10 {
		t.Errorf("the element has %d bytes when compressed, want less than 40 KiB", size)
	}
}
