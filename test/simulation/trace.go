package simulation

import (
	"bytes"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"time"
)

// maxRepeats is how often a trace contains the same line. It keeps the trace of a stuck cluster
// short.
const maxRepeats = 3

// trace is the log of nodes, front ends and the simulation in a run, each line with its virtual
// time. It is an io.Writer for a slog.TextHandler, which writes a line at a time.
type trace struct {
	mu   sync.Mutex
	text strings.Builder
	seen map[string]int // how often each line was written, by its text without the time
}

// newTrace returns an empty trace and the handler that writes to it.
func newTrace(level slog.Level) (*trace, slog.Handler) {
	t := &trace{seen: make(map[string]int)}
	start := time.Now()
	virtual := func(_ []string, attribute slog.Attr) slog.Attr {
		if attribute.Value.Kind() == slog.KindTime {
			return slog.String("at", fmt.Sprintf("%.3fs", attribute.Value.Time().Sub(start).Seconds()))
		}
		return attribute
	}
	return t, slog.NewTextHandler(t, &slog.HandlerOptions{Level: level, ReplaceAttr: virtual})
}

// Write implements io.Writer.
func (t *trace) Write(line []byte) (int, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	_, text, _ := bytes.Cut(line, []byte(" "))
	t.seen[string(text)]++
	if t.seen[string(text)] <= maxRepeats {
		t.text.Write(line)
	}
	return len(line), nil
}

// String returns all lines so far.
func (t *trace) String() string {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.text.String()
}
