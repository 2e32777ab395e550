//go:build linux

package manual

import (
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"testing"

	"dems/test/internal/pages"
)

// root is the top of the checkout.
const root = "../.."

// sourceFiles returns the paths of the checkout's files, without fixtures and without the files
// that builds and clusters leave there.
func sourceFiles(t *testing.T) []string {
	t.Helper()
	ignored := regexp.MustCompile(`^(\.git|bin|dems-[^/]*|.*/testdata)$`)

	var names []string
	err := fs.WalkDir(os.DirFS(root), ".", func(name string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.IsDir() && ignored.MatchString(name):
			return fs.SkipDir
		case entry.Type().IsRegular():
			names = append(names, name)
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return names
}

// read returns a file of the checkout.
func read(t *testing.T, name string) string {
	t.Helper()
	data, err := os.ReadFile(filepath.Join(root, name))
	if err != nil {
		t.Fatal(err)
	}
	return string(data)
}

// pagePaths returns the paths of all Markdown files.
func pagePaths(t *testing.T) []string {
	t.Helper()
	names := slices.DeleteFunc(sourceFiles(t), func(name string) bool { return path.Ext(name) != ".md" })
	if len(names) == 0 {
		t.Fatal("no pages found")
	}
	return names
}

func readPage(t *testing.T, name string) pages.Page {
	t.Helper()
	p, err := pages.Parse(name, read(t, name))
	if err != nil {
		t.Error(err)
	}
	return p
}

func TestNoExampleIsOverlooked(t *testing.T) {
	for name, text := range map[string]string{
		"indented":          "Type:\n\n    demsctl version\n",
		"no language":       "```\ndemsctl version\n```\n",
		"another language":  "```bash\ndemsctl version\n```\n",
		"tildes":            "~~~sh\ndemsctl version\n~~~\n",
		"quoted":            "> ```sh\n> demsctl version\n> ```\n",
		"no reason":         "```sh not-run\ndemsctl version\n```\n",
		"misspelled mark":   "```text outptu\ndemsctl 0.1.0\n```\n",
		"block without end": "```sh\ndemsctl version\n",
	} {
		_, err := pages.Parse(name, text)
		if err == nil {
			t.Errorf("%s: accepted", name)
		}
	}
}
