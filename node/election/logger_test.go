package election

import (
	"bytes"
	"context"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
)

// Raft's warnings are logged once a minute for each peer, in whichever form Raft passes the peer. Its routine messages,
// such as the election timeout, don't appear at the default log level.
func TestLoggerDropsRepetitions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var out bytes.Buffer
		logger := NewLogger(slog.New(slog.NewTextHandler(&out, nil)))
		for range 60 {
			logger.Error("failed to appendEntries to", "peer", raft.ServerID("n2.1"))
			logger.Error("failed to appendEntries to", "peer", raft.Server{ID: "n2.1", Address: "n2"})
			logger.With("x", 1).Warn("failed to appendEntries to", "peer", "n3.1")
			logger.Info("for developers")
			logger.Warn("Election timeout reached, restarting election")
			time.Sleep(time.Second)
		}
		if lines := strings.Count(out.String(), "\n"); lines != 2 {
			t.Fatalf("%d lines in a minute, want one for each peer:\n%s", lines, out.String())
		}

		logger.Warn("unheard of", "servers", hclog.Fmt("%+v", []int{1}))
		logger.Error("failed to appendEntries to", "peer", "n2.1")
		got := out.String()
		if strings.Count(got, "\n") != 4 || !strings.Contains(got, `servers=[1] detail="unheard of"`) { // two more lines
			t.Fatalf("want the repetition after a minute, and the unknown warning:\n%s", got)
		}
	})
}

func TestRaftDoesNotWarnWhileTheNodeStops(t *testing.T) {
	var out bytes.Buffer
	work, stop := context.WithCancel(t.Context())
	config := Config{Logger: slog.New(slog.NewTextHandler(&out, nil)), Work: work}
	logger := config.raftConfig().Logger

	logger.Error("failed to appendEntries to", "peer", "n2")
	stop()
	logger.Error("failed to accept connection", "error", "transport shutdown")

	if got := out.String(); strings.Count(got, "\n") != 1 || !strings.Contains(got, "peer=n2") {
		t.Errorf("want only the warning from before the stop:\n%s", got)
	}
}
