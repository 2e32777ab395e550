package story

import (
	"strings"
	"sync"
	"testing"
)

// shownLines is how much of the log a failed test prints.
const shownLines = 60

// Log collects the lines that the servers of a cluster log.
type Log struct {
	mu   sync.Mutex
	text strings.Builder
}

func newLog(t *testing.T) *Log {
	log := new(Log)
	t.Cleanup(func() {
		if t.Failed() {
			lines := strings.SplitAfter(log.String(), "\n")
			t.Log(strings.Join(lines[max(0, len(lines)-shownLines):], ""))
		}
	})
	return log
}

func (l *Log) Write(line []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(line)
}

// String returns the lines of all servers.
func (l *Log) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.String()
}

// Of returns the lines of one server.
func (l *Log) Of(server string) string {
	var own strings.Builder
	for line := range strings.Lines(l.String()) {
		if strings.Contains(line, " on="+server+" ") || strings.HasSuffix(line, " on="+server+"\n") {
			own.WriteString(line)
		}
	}
	return own.String()
}
