//go:build linux

package pages

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// Page is a Markdown file.
type Page struct {
	Path   string   // from the top of the checkout
	Prose  []string // every line of the file, with those of code blocks left empty
	Blocks []Block
}

// Block is a fenced code block.
type Block struct {
	Line     int // of the opening fence, counted from 1
	Language string
	Mark     string // the word after the language, if any
	Value    string // the text after the mark's equals sign
	Lines    []string
}

// The groups of openingFence are the indentation, the language, the mark and its value.
var openingFence = regexp.MustCompile("^( *)```" + `(\w+)(?: ([a-z-]+)(?:=(\w+|"[^"]+"))?)?$`)

// Parse separates prose and code. It refuses all code that the tests could overlook.
func Parse(name, text string) (Page, error) {
	p := Page{Path: name, Prose: strings.Split(text, "\n")}
	var open *Block
	var indent string

	for i, line := range p.Prose {
		bare := strings.TrimLeft(line, " \t>")
		indented := strings.HasPrefix(line, "    ") || strings.HasPrefix(line, "\t")

		switch {
		case open != nil && bare == "```":
			p.Blocks = append(p.Blocks, *open)
			open = nil
		case open != nil:
			open.Lines = append(open.Lines, strings.TrimPrefix(line, indent))
		case strings.HasPrefix(bare, "```") || strings.HasPrefix(bare, "~~~"):
			match := openingFence.FindStringSubmatch(line)
			if match == nil {
				return p, fmt.Errorf("%s:%d: a block needs a language, and has at most one mark", name, i+1)
			}
			indent = match[1]
			open = &Block{Line: i + 1, Language: match[2], Mark: match[3], Value: strings.Trim(match[4], `"`)}
			if !open.valid() {
				return p, fmt.Errorf("%s:%d: unknown language or mark; see CONTRIBUTING.md", name, i+1)
			}
		case indented && i > 0 && p.Prose[i-1] == "":
			return p, fmt.Errorf("%s:%d: indented code is not tested; use a fenced block", name, i+1)
		default:
			continue
		}
		p.Prose[i] = ""
	}

	if open != nil {
		return p, fmt.Errorf("%s:%d: the block does not end", name, open.Line)
	}
	return p, nil
}

func (b Block) isCode() bool { return b.Language == "sh" || b.Language == "go" }
func (b Block) isData() bool {
	return slices.Contains([]string{"text", "json", "yaml", "ini", "sql"}, b.Language)
}

// Runs reports whether the script of its page includes b.
func (b Block) Runs() bool { return b.isCode() && b.Mark != "not-run" && b.Mark != "tested-by" }

// valid reports whether language and mark are known and fit each other.
func (b Block) valid() bool {
	switch b.Mark {
	case "":
		return b.isCode() || b.isData()
	case "not-run", "tested-by":
		return b.isCode() && b.Value != ""
	case "background", "fails":
		return b.Language == "sh"
	case "output":
		return b.isData()
	}
	return false
}
