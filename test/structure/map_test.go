package structure

import (
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// TestEveryPackageIsOnTheMap checks that the tables under "Packages" in the architecture page list exactly the packages
// that exist, in their first column. A column heading such as "in `internal`" is the parent directory of the rows below
// it, and "test/..." stands for all packages under test.
func TestEveryPackageIsOnTheMap(t *testing.T) {
	const page = "docs/internals/architecture.md"
	text, err := os.ReadFile(path.Join(root, page))
	if err != nil {
		t.Fatal(err)
	}
	_, section, _ := strings.Cut(string(text), "\n## Packages\n")
	section, _, _ = strings.Cut(section, "\n## ")

	unmapped, folder := slices.Clone(load(t)), ""
	for _, cell := range regexp.MustCompile(`(?m)^\| [^|]+`).FindAllString(section, -1) {
		for _, name := range regexp.MustCompile("`(.+?)`").FindAllStringSubmatch(cell, -1) {
			if strings.HasPrefix(cell, "| in ") {
				folder = name[1]
				continue
			}

			directory, _ := directoryOf(path.Join(folder, name[1]))
			group, isGroup := strings.CutSuffix(directory, "/...")
			isNamed := func(f file) bool { return f.directory == directory || isGroup && inside(f.directory, group) }
			if !slices.ContainsFunc(load(t), isNamed) {
				t.Errorf("%s names the package %s, which does not exist", page, directory)
			}
			unmapped = slices.DeleteFunc(unmapped, isNamed)
		}
	}

	for _, f := range slices.CompactFunc(unmapped, func(a, b file) bool { return a.directory == b.directory }) {
		t.Errorf("%s lacks the package %s", page, f.directory)
	}
}
