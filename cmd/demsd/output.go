package main

import (
	"fmt"
	"io"
	"log/slog"
	"os"
	"os/signal"
	"strings"
	"sync/atomic"
	"syscall"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/spf13/cobra"

	"dems/cmd/demsd/internal/logqueue"
	"dems/internal/program/input"
)

// These variables are global because the default logger, which uses them, is global.
var (
	logQueue     atomic.Pointer[logqueue.Queue] // the queue that the default logger writes to
	droppedLines = prometheus.NewCounter(prometheus.CounterOpts{
		Name: "dems_log_lines_dropped_total",
		Help: "Number of log lines that were dropped because writing to standard error was too slow or failed.",
	})
)

// setLogger makes the default logger write to stderr, at the level of --log-level and in the format of --log-format.
func setLogger(command *cobra.Command, stderr *logqueue.Queue) error {
	handler, err := newLogHandler(command, logFormat(command), stderr.Lossy())
	if err != nil {
		return err
	}

	logQueue.Store(stderr)
	slog.SetDefault(slog.New(handler))
	slog.SetLogLoggerLevel(slog.LevelWarn)
	return nil
}

// addLogFlags adds --log-level and --log-format to command and its subcommands.
func addLogFlags(command *cobra.Command) {
	command.PersistentFlags().String("log-level", "info", "minimum severity to log: debug, info, warn or error")
	command.PersistentFlags().String("log-format", "text", "log format: text, or json for one JSON object per line")
}

// newLogHandler returns a handler that writes in format, at the --log-level of command.
func newLogHandler(command *cobra.Command, format string, to io.Writer) (slog.Handler, error) {
	text := command.Flag("log-level").Value.String()
	var level slog.Level
	if err := level.UnmarshalText([]byte(text)); err != nil {
		return nil, fmt.Errorf("--log-level %q: use debug, info, warn or error", text)
	}

	options := &slog.HandlerOptions{Level: level}
	switch format {
	case "text", "":
		return slog.NewTextHandler(to, options), nil
	case "json":
		return newJSONLog(to, options), nil
	}
	return nil, fmt.Errorf("--log-format %q: use text or json", format)
}

// logFormat returns the value of --log-format. It reads DEMSD_LOG_FORMAT itself, because an invalid flag is reported
// before the environment variables have been copied into the flags.
func logFormat(command *cobra.Command) string {
	flag := command.Root().PersistentFlags().Lookup("log-format")
	if !flag.Changed {
		return strings.ToLower(input.Trim(os.Getenv("DEMSD_LOG_FORMAT")))
	}
	return strings.ToLower(flag.Value.String())
}

// reportFailure writes err, the reason why the program exits, as the last line of the log. In the text format, advice
// follows it.
func reportFailure(root *cobra.Command, stderr io.Writer, err error, advice string) {
	if logFormat(root) == "json" {
		slog.New(newJSONLog(stderr, nil)).Error("demsd is exiting because of an error", "error", err)
		return
	}
	fmt.Fprintf(stderr, "demsd: %v\n%s", err, advice)
}

// flushLog waits until the queued log lines have been written to standard error, unless the reader of that stream
// stalls. setLogger must have been called.
func flushLog() { logQueue.Load().Flush() }

// ignoreSIGPIPE keeps the process running if the reader of its standard output or standard error exits.
func ignoreSIGPIPE() { signal.Ignore(syscall.SIGPIPE) }

// afterLog is a writer that flushes the log before each write. Standard output and standard error are often the same
// terminal, where their lines would otherwise appear out of order.
type afterLog struct{ io.Writer }

func (w afterLog) Write(line []byte) (int, error) {
	flushLog()
	return w.Writer.Write(line)
}
