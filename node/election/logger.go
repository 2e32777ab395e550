package election

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"
)

const (
	// repeatPause is how long the same complaint is kept back after it was logged. While a peer is
	// down, Raft repeats several complaints many times a second.
	repeatPause = 10 * time.Second
	// maxComplaints is how many different ones are remembered; beyond it all are forgotten.
	maxComplaints = 256
)

// raftLogger passes what Raft logs on to a slog.Logger. It implements hclog.SinkAdapter.
type raftLogger struct {
	to       *slog.Logger
	stopping <-chan struct{} // closed when the node is to stop

	mu   sync.Mutex
	last map[string]time.Time // when warnings and errors were logged last
}

// NewLogger returns the logger for Raft.
func NewLogger(logger *slog.Logger) hclog.Logger { return newLogger(logger, nil) }

// newLogger returns a logger that warns until stopping is closed. Raft takes the streams that a
// stopping node ends for failures.
func newLogger(logger *slog.Logger, stopping <-chan struct{}) hclog.Logger {
	raft := hclog.NewInterceptLogger(&hclog.LoggerOptions{Level: hclog.Off, Output: io.Discard})
	raft.RegisterSink(&raftLogger{
		to: logger.With("component", "raft"), stopping: stopping, last: make(map[string]time.Time),
	})
	return raft
}

func (l *raftLogger) isStopping() bool {
	select {
	case <-l.stopping:
		return true
	default:
		return false
	}
}

// isRepeated reports whether the same was logged a short while ago.
func (l *raftLogger) isRepeated(message string, arguments []any) bool {
	key := message
	for i := 0; i+1 < len(arguments); i += 2 {
		if name, ok := arguments[i].(string); ok && (name == "peer" || name == "target" || name == "server-id") {
			key += fmt.Sprint(arguments[i+1])
		}
	}
	now := time.Now()
	l.mu.Lock()
	defer l.mu.Unlock()
	if now.Sub(l.last[key]) < repeatPause {
		return true
	}
	if len(l.last) >= maxComplaints {
		clear(l.last)
	}
	l.last[key] = now
	return false
}

// overtaken is the message that a follower logs when an announcement arrives before its entry.
const overtaken = "failed to get previous log"

// nothingRead is what Raft's decoder puts before the error of a stream that gave it no byte. It reads
// like corruption, although nothing was decoded.
const nothingRead = "msgpack decode error [pos 0]: "

// Accept logs a message. Raft's information is for developers, and its errors mostly mean that a
// peer is down.
func (l *raftLogger) Accept(_ string, from hclog.Level, message string, arguments ...any) {
	level := slog.LevelDebug
	if from >= hclog.Warn && message != overtaken && !l.isStopping() {
		level = slog.LevelWarn
	}
	if !l.to.Enabled(context.Background(), level) ||
		level == slog.LevelWarn && l.isRepeated(message, arguments) {
		return
	}
	for i, argument := range arguments {
		if format, ok := argument.(hclog.Format); ok && len(format) > 0 {
			arguments[i] = fmt.Sprintf(fmt.Sprint(format[0]), format[1:]...)
		}
		if err, ok := argument.(error); ok {
			arguments[i] = strings.Replace(err.Error(), nothingRead, "", 1)
		}
	}
	l.to.Log(context.Background(), level, message, arguments...)
}
