//go:build linux

package manual

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"dems/test/internal/harness"
)

// hiddenStep matches a command in an HTML comment, which the test runs but readers don't see.
var hiddenStep = regexp.MustCompile(`^\s*<!-- test: (.+) -->$`)

// outputFile names the file in $SCRATCH with the output of the block or hidden step at a line.
func outputFile(line int) string { return fmt.Sprintf("line-%04d.out", line) }

// script turns a page into a script for bash. Every command keeps its line number, so errors point
// into the page.
func (p page) script() string {
	redirect := func(line int) string { return fmt.Sprintf(`exec &>"$SCRATCH/%s"; `, outputFile(line)) }

	lines := make([]string, len(p.prose))
	for i, line := range p.prose {
		step := hiddenStep.FindStringSubmatch(line)
		if step != nil {
			lines[i] = redirect(i+1) + step[1]
		}
	}

	for _, b := range p.blocks {
		if b.runs() {
			before, after := b.frame()
			copy(lines[b.line-1:], slices.Concat([]string{redirect(b.line) + before}, b.lines, []string{after}))
		}
	}

	// The programs are compiled already, and examples run outside the checkout.
	return strings.ReplaceAll(strings.Join(lines, "\n"), "go run ./cmd/", "")
}

// frame returns the commands that take the place of a block's fences.
func (b block) frame() (before, after string) {
	switch {
	case b.language == "go":
		return "run_go <<'END_OF_PROGRAM'", "END_OF_PROGRAM" // see testdata/helpers.sh
	case b.mark == "background":
		return `(exec \`, ") &" // the backslash joins the block's command to exec
	case b.mark == "fails":
		return "if {", "}; then echo 'the example should have failed'; false; fi"
	}
	// bash -e goes on after "a && b" has failed in a.
	return "", "test $? = 0"
}

// missingLine returns the first of the shown lines that the output lacks, or "". The lines must
// come in order. An ellipsis stands for any text, and the width of white space does not count.
func missingLine(output string, shown []string) string {
	squeeze := func(line string) string { return strings.Join(strings.Fields(line), " ") }

	rest := strings.Split(strings.TrimPrefix(output, "\ufeff"), "\n") // a terminal shows no byte order mark
	for _, line := range shown {
		pattern := regexp.MustCompile("^" + strings.ReplaceAll(regexp.QuoteMeta(squeeze(line)), "…", ".*") + "$")
		at := slices.IndexFunc(rest, func(printed string) bool { return pattern.MatchString(squeeze(printed)) })
		if at < 0 && line != "" {
			return line
		}
		rest = rest[at+1:]
	}
	return ""
}

// failoverPages show what happens when a leader fails, so their nodes keep the default election timeout.
var failoverPages = []string{"README.md", "docs/tour.md", "docs/operating/drills.md", readmeAndTour}

// runExamples runs a page and compares the output that it shows.
func runExamples(t *testing.T, p page) error {
	s := newShell(t)
	if slices.Contains(failoverPages, p.path) {
		s.electionTimeout = harness.DefaultElectionTimeout
	}
	err := s.run(p.script())
	if err != nil {
		return fmt.Errorf("%s: %w", p.path, err)
	}

	var wrong []error
	for i, b := range p.blocks {
		if b.mark != "output" {
			continue
		}
		if i == 0 || !p.blocks[i-1].runs() {
			return fmt.Errorf("%s:%d: output must follow a block that runs", p.path, b.line)
		}

		output := s.file(outputFile(p.blocks[i-1].line))
		missing := missingLine(output, b.lines)
		if missing != "" {
			wrong = append(wrong, fmt.Errorf("%s:%d: no line %q in:\n%s", p.path, b.line, missing, output))
		}
	}
	return errors.Join(wrong...)
}

func TestExamples(t *testing.T) {
	t.Parallel()
	for _, name := range pagePaths(t) {
		t.Run(strings.TrimPrefix(name, "docs/"), func(t *testing.T) {
			t.Parallel()
			p := readPage(t, name)
			if t.Failed() {
				return
			}

			err := runExamples(t, p)
			if err != nil {
				t.Error(err)
			}
		})
	}
}

func TestWrongExamplesFail(t *testing.T) {
	for name, c := range map[string]struct{ text, want string }{
		"unknown flag":      {"# Title\n\n```sh\ndemsctl version --long\ntrue\n```\n", "line 4 failed"},
		"pipeline":          {"```sh\nfalse | cat\n```\n", "line 2 failed"},
		"list":              {"```sh\nfalse && true\n```\n```sh\ntrue\n```\n", "line 3 failed"}, // at the closing fence; see frame
		"hidden step":       {"<!-- test: false -->\n", "line 1 failed"},
		"within a function": {"\n<!-- test: curl --no-such-option -->\n", "line 2 failed"}, // helpers.sh wraps curl
		"no refusal":        {"```sh fails\ntrue\n```\n", "should have failed"},
		"other output":      {"```sh\necho 30 seats\n```\n```text output\n3 seats\n```\n", `no line "3 seats"`},
		"other order":       {"```sh\necho a; echo b\n```\n```text output\nb\na\n```\n", `no line "a"`},
		"does not compile":  {"```go\npackage main\nfunc main() { book() }\n```\n", "undefined: book"},
	} {
		t.Run(name, func(t *testing.T) {
			p, err := parsePage(name, c.text)
			if err != nil {
				t.Fatal(err)
			}

			err = runExamples(t, p)
			if err == nil || !strings.Contains(err.Error(), c.want) {
				t.Errorf("got %v, want an error with %q", err, c.want)
			}
		})
	}
}
