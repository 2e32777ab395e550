package cli

import (
	"fmt"
	"io"
	"time"
)

// ProgressInterval is the time between two updates of the progress on a terminal.
const ProgressInterval = 200 * time.Millisecond

// Progress prints the steps of a change, each when it begins.
type Progress struct {
	writer io.Writer
	Last   string // whole sentences
}

// NewProgress returns a Progress that writes to standard error.
func (p *Program) NewProgress() *Progress {
	writer := p.Stderr
	if p.Output == "json" && !p.Chatty { // a program expects nothing but a problem there
		writer = io.Discard
	}
	return &Progress{writer: writer, Last: "No front end has reported any progress."}
}

// Show prints a step, unless it is the last one again.
func (p *Progress) Show(step string) {
	if step != p.Last {
		p.Last = step
		fmt.Fprintf(p.writer, "demsctl: %s\n", Printable(step))
	}
}

// Note prints a remark where the progress of a change goes.
func (p *Program) Note(text string) { p.NewProgress().Show(text) }
