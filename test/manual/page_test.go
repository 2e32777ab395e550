//go:build linux

package manual

import (
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// root is the top of the checkout.
const root = "../.."

// page is a Markdown file.
type page struct {
	path   string   // from the root
	prose  []string // every line of the file, with those of code blocks left empty
	blocks []block
}

// block is a fenced code block.
type block struct {
	line     int // of the opening fence, counted from 1
	language string
	mark     string // the word after the language, if any
	value    string // the text after the mark's equals sign
	lines    []string
}

// The groups of openingFence are the indentation, the language, the mark and its value.
var openingFence = regexp.MustCompile("^( *)```" + `(\w+)(?: ([a-z-]+)(?:=(\w+|"[^"]+"))?)?$`)

// parsePage separates prose and code. It refuses all code that the tests could overlook.
func parsePage(name, text string) (page, error) {
	p := page{path: name, prose: strings.Split(text, "\n")}
	var open *block
	var indent string

	for i, line := range p.prose {
		bare := strings.TrimLeft(line, " \t>")
		indented := strings.HasPrefix(line, "    ") || strings.HasPrefix(line, "\t")

		switch {
		case open != nil && bare == "```":
			p.blocks = append(p.blocks, *open)
			open = nil
		case open != nil:
			open.lines = append(open.lines, strings.TrimPrefix(line, indent))
		case strings.HasPrefix(bare, "```") || strings.HasPrefix(bare, "~~~"):
			match := openingFence.FindStringSubmatch(line)
			if match == nil {
				return p, fmt.Errorf("%s:%d: a block needs a language, and has at most one mark", name, i+1)
			}
			indent = match[1]
			open = &block{line: i + 1, language: match[2], mark: match[3], value: strings.Trim(match[4], `"`)}
			if !open.valid() {
				return p, fmt.Errorf("%s:%d: unknown language or mark; see CONTRIBUTING.md", name, i+1)
			}
		case indented && i > 0 && p.prose[i-1] == "":
			return p, fmt.Errorf("%s:%d: indented code is not tested; use a fenced block", name, i+1)
		default:
			continue
		}
		p.prose[i] = ""
	}

	if open != nil {
		return p, fmt.Errorf("%s:%d: the block does not end", name, open.line)
	}
	return p, nil
}

func (b block) isCode() bool { return b.language == "sh" || b.language == "go" }
func (b block) isData() bool {
	return slices.Contains([]string{"text", "json", "yaml", "ini", "sql"}, b.language)
}
func (b block) runs() bool { return b.isCode() && b.mark != "not-run" && b.mark != "tested-by" }

// valid reports whether language and mark are known and fit each other.
func (b block) valid() bool {
	switch b.mark {
	case "":
		return b.isCode() || b.isData()
	case "not-run", "tested-by":
		return b.isCode() && b.value != ""
	case "background", "fails":
		return b.language == "sh"
	case "output":
		return b.isData()
	}
	return false
}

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

func readPage(t *testing.T, name string) page {
	t.Helper()
	p, err := parsePage(name, read(t, name))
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
		_, err := parsePage(name, text)
		if err == nil {
			t.Errorf("%s: accepted", name)
		}
	}
}
