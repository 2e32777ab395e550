package election

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"slices"
	"strings"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"dems/internal/program/condition"
)

// routine lists prefixes of the warnings that Raft logs during every election, and whenever a peer restarts or catches
// up. They are logged at debug level only, because the node logs its own message about each such event.
var routine = []string{
	"heartbeat timeout reached", "Election timeout reached", "not part of stable configuration", "no known peers",
	"new leader elected", "peer has newer term", "rejecting vote request", "rejecting pre-vote request",
	"duplicate requestVote", "failed to contact", "failed to heartbeat to",
	"failed to pipeline appendEntries", "failed to start pipeline replication", "appendEntries rejected",
	"failed to get previous log", "previous log term mis-match", "failed to flush response",
	"failed to decode incoming command",
}

// explained maps the other warnings that an operator is likely to see to the messages that replace them.
var explained = map[string]string{
	"failed to make requestVote RPC": "this node is trying to become the leader, and cannot ask another node for its vote",
	"clearing log suffix":            "this node is discarding log entries that differ from the new leader's",
	"failed to appendEntries to":     "this node is the leader, and cannot send log entries to another node",
	"failed to send snapshot to":     "this node is the leader, and cannot send a Raft snapshot to another node",
	"failed to install snapshot":     "a Raft snapshot could not be transferred from the leader; it will be sent again",
	"failed to take snapshot":        "this node could not take a Raft snapshot, so its Raft log keeps growing",
}

// nothingRead is the prefix that Raft's decoder adds to the error of a stream from which it could not read a byte. It
// is removed, because it suggests corrupt data although nothing was decoded.
const nothingRead = "msgpack decode error [pos 0]: "

// raftLogger passes what Raft logs on to a slog.Logger. It implements hclog.SinkAdapter.
type raftLogger struct {
	to       *slog.Logger
	stopping <-chan struct{} // closed when the node begins to stop

	warnings condition.Set[complaint] // while a peer is down, Raft repeats them many times a second
}

// complaint identifies a warning, so that its repetitions can be dropped.
type complaint struct{ message, peer string }

// NewLogger returns a logger for Raft that writes to logger.
func NewLogger(logger *slog.Logger) hclog.Logger { return newLogger(logger, nil) }

// newLogger is like NewLogger, but logs warnings at debug level once stopping is closed. A stopping node closes its
// streams, which Raft would report as failures.
func newLogger(logger *slog.Logger, stopping <-chan struct{}) hclog.Logger {
	raft := hclog.NewInterceptLogger(&hclog.LoggerOptions{Level: hclog.Off, Output: io.Discard})
	raft.RegisterSink(&raftLogger{to: logger.With("component", "raft"), stopping: stopping})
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

// Accept logs a message from Raft. A warning gets a plainer message, and keeps the original under the key "detail".
func (l *raftLogger) Accept(_ string, from hclog.Level, message string, arguments ...any) {
	isRoutine := func(beginning string) bool { return strings.HasPrefix(message, beginning) }
	if from < hclog.Warn || slices.ContainsFunc(routine, isRoutine) || l.isStopping() {
		if l.to.Enabled(context.Background(), slog.LevelDebug) {
			l.to.Debug(message, readable(arguments)...)
		}
		return
	}

	arguments = readable(arguments)
	subject := complaint{message: message}
	for i := 0; i+1 < len(arguments); i += 2 {
		if key, _ := arguments[i].(string); key == "peer" || key == "target" {
			subject.peer = fmt.Sprint(arguments[i+1])
		}
	}
	explanation, isExplained := explained[message]
	if !isExplained {
		explanation = "the Raft library, which replicates the data, reports a problem"
	}
	l.warnings.Of(subject).Occur(l.to, slog.LevelWarn, explanation, append(arguments, "detail", message)...)
}

// readable returns a copy of arguments, with Raft's own types as text.
func readable(arguments []any) []any {
	arguments = slices.Clone(arguments)
	for i, argument := range arguments {
		switch value := argument.(type) {
		case hclog.Format:
			if len(value) > 0 {
				arguments[i] = fmt.Sprintf(fmt.Sprint(value[0]), value[1:]...)
			}
		case raft.Server:
			arguments[i] = value.ID
		case error:
			arguments[i] = strings.Replace(value.Error(), nothingRead, "", 1)
		}
	}
	return arguments
}
