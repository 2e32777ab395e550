package cli

import (
	"fmt"
	"io"
	"time"
)

// ProgressInterval is the time between two updates of the progress on a terminal.
const ProgressInterval = 200 * time.Millisecond

// Progress prints each step of a long-running operation when that step begins.
type Progress struct {
	writer io.Writer
	Last   string // the most recent step, in whole sentences so that errors can quote it
}

// NewProgress returns a Progress that writes to standard error.
func (p *Program) NewProgress() *Progress {
	writer := p.Stderr
	if p.Output == "json" && !p.Chatty { // with -o json, scripts expect only a JSON error on standard error
		writer = io.Discard
	}
	return &Progress{writer: writer, Last: "No front end has reported any progress."}
}

// Show prints step, unless it is the same as the previous one.
func (p *Progress) Show(step string) {
	if step != p.Last {
		p.Last = step
		fmt.Fprintf(p.writer, "demsctl: %s\n", Printable(step))
	}
}

// Note prints text on standard error. Like progress, it is suppressed with -o json unless that is a terminal.
func (p *Program) Note(text string) { p.NewProgress().Show(text) }
