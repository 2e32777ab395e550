package sheets

import (
	"fmt"
	"io"
	"strings"
	"time"

	"dems/cmd/internal/cli"
)

// meter shows progress on a single, updated line. It shows nothing unless standard error is a terminal.
type meter struct {
	writer   io.Writer
	terminal bool
	width    int // the width of the current line, or 0 if none is shown
	shownAt  time.Time
}

func newMeter(p *cli.Program) *meter { return &meter{writer: p.Stderr, terminal: p.Chatty} }

func (m *meter) show(format string, arguments ...any) {
	if !m.terminal {
		return
	}

	text := fmt.Sprintf("demsctl: %.60s", cli.Printable(fmt.Sprintf(format, arguments...)))
	fmt.Fprintf(m.writer, "\r%-*s", m.width, text)
	m.width, m.shownAt = max(m.width, len(text)), time.Now()
}

// update shows how many rows are done, but not more often than people can read.
func (m *meter) update(done, all int) {
	if m.terminal && (done == all || time.Since(m.shownAt) >= cli.ProgressInterval) {
		m.show("%d of %d rows (%d%%)", done, all, 100*done/all)
	}
}

// bar shows how many things are done, but not more often than people can read.
func (m *meter) bar(done, all int, what string) {
	const width = 20

	if m.width == 0 || time.Since(m.shownAt) >= cli.ProgressInterval {
		m.show("[%-*s] %d of %d %s", width, strings.Repeat("#", width*done/all), done, all, what)
	}
}

func (m *meter) clear() {
	if m.width > 0 {
		fmt.Fprintf(m.writer, "\r%*s\r", m.width, "")
		m.width = 0
	}
}
