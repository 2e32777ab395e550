package election

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"
)

func TestLoggerDropsRepetitions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var out bytes.Buffer
		logger := NewLogger(slog.New(slog.NewTextHandler(&out, nil)))
		for range 5 {
			logger.Error("failed to heartbeat to", "peer", "n2", "backoff time", time.Second)
			logger.With("x", 1).Warn("failed to heartbeat to", "peer", "n3")
			logger.Info("for developers")
			logger.Warn(overtaken, "previous-index", 7)
		}
		if lines := strings.Count(out.String(), "\n"); lines != 2 {
			t.Fatalf("%d lines:\n%s", lines, out.String())
		}
		time.Sleep(repeatPause)
		logger.Warn("again", "servers", hclog.Fmt("%+v", []int{1}))
		logger.Error("failed to heartbeat to", "peer", "n2")
		if lines := strings.Count(out.String(), "\n"); lines != 4 || !strings.Contains(out.String(), "servers=[1]") {
			t.Fatalf("%d lines:\n%s", lines, out.String())
		}
		sink := &raftLogger{to: slog.New(slog.NewTextHandler(&out, nil)), last: make(map[string]time.Time)}
		for i := range 3 * maxComplaints {
			sink.Accept("", hclog.Warn, fmt.Sprint("complaint ", i))
		}
		if len(sink.last) > maxComplaints {
			t.Fatalf("%d complaints", len(sink.last))
		}
	})
}

func TestRaftDoesNotWarnWhileTheNodeStops(t *testing.T) {
	var out bytes.Buffer
	work, stop := context.WithCancel(t.Context())
	config := Config{Logger: slog.New(slog.NewTextHandler(&out, nil)), Work: work}
	logger := config.raftConfig().Logger

	logger.Error("failed to heartbeat to", "peer", "n2")
	stop()
	logger.Error("failed to decode incoming command", "error", "transport shutdown")

	if got := out.String(); strings.Count(got, "\n") != 1 || !strings.Contains(got, "heartbeat") {
		t.Errorf("want only the warning from before the stop:\n%s", got)
	}
}
