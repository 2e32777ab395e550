//go:build linux

package pages

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"dems/test/internal/harness"
)

// hiddenStep matches a command in an HTML comment, which the test runs but readers don't see.
var hiddenStep = regexp.MustCompile(`^\s*<!-- test: (.+) -->$`)

// outputFile names the file in $SCRATCH with the output of the block or hidden step at a line.
func outputFile(line int) string { return fmt.Sprintf("line-%04d.out", line) }

// Script turns a page into a script for bash. Every command keeps its line number, so errors point
// into the page.
func (p Page) Script() string {
	redirect := func(line int) string { return fmt.Sprintf(`exec &>"$SCRATCH/%s"; `, outputFile(line)) }

	lines := make([]string, len(p.Prose))
	for i, line := range p.Prose {
		step := hiddenStep.FindStringSubmatch(line)
		if step != nil {
			lines[i] = redirect(i+1) + step[1]
		}
	}

	for _, b := range p.Blocks {
		if b.Runs() {
			before, after := b.frame()
			copy(lines[b.Line-1:], slices.Concat([]string{redirect(b.Line) + before}, b.Lines, []string{after}))
		}
	}

	// The programs are compiled already, and examples run outside the checkout.
	return strings.ReplaceAll(strings.Join(lines, "\n"), "go run ./cmd/", "")
}

// frame returns the commands that take the place of a block's fences.
func (b Block) frame() (before, after string) {
	switch {
	case b.Language == "go":
		return "run_go <<'END_OF_PROGRAM'", "END_OF_PROGRAM" // see helpersFile
	case b.Mark == "background":
		return `(exec \`, ") &" // the backslash joins the block's command to exec
	case b.Mark == "fails":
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
var failoverPages = []string{"README.md", "docs/tour.md", "docs/operating/drills.md"}

// Follow runs the examples of p, and compares the output that it shows.
func (s *Shell) Follow(p Page) error {
	if slices.Contains(failoverPages, p.Path) {
		s.ElectionTimeout = harness.DefaultElectionTimeout
	}
	err := s.Run(p.Script())
	if err != nil {
		return fmt.Errorf("%s: %w", p.Path, err)
	}

	var wrong []error
	for i, b := range p.Blocks {
		if b.Mark != "output" {
			continue
		}
		if i == 0 || !p.Blocks[i-1].Runs() {
			return fmt.Errorf("%s:%d: output must follow a block that runs", p.Path, b.Line)
		}

		output := s.File(outputFile(p.Blocks[i-1].Line))
		missing := missingLine(output, b.Lines)
		if missing != "" {
			wrong = append(wrong, fmt.Errorf("%s:%d: no line %q in:\n%s", p.Path, b.Line, missing, output))
		}
	}
	return errors.Join(wrong...)
}
