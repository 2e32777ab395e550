package main

import (
	"encoding/json/v2"
	"errors"
	"log/slog"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

// The test's JSON decoder rejects duplicate keys and invalid UTF-8, so decoding a line checks for both.
func TestJSONLines(t *testing.T) {
	var line strings.Builder
	logger := slog.New(newJSONLog(&line, nil)).With("node", "n1")
	logger.Warn("a\nb", "node", "n2", "node", "n3", "level", 7, "address", &net.TCPAddr{IP: net.IPv4(192, 0, 2, 1), Port: 1},
		"error", errors.New("caf\xe9"), "took", time.Second)

	var got map[string]any
	if err := json.Unmarshal([]byte(line.String()), &got); err != nil || strings.Count(line.String(), "\n") != 1 {
		t.Fatalf("%v: %s", err, &line)
	}
	want := map[string]any{
		"time": got["time"], "level": "WARN", "msg": "a\nb", "node": "n1", "node2": "n2", "node3": "n3", "level2": 7.0,
		"address": "192.0.2.1:1", "error": "caf\ufffd", "took": 1e9,
	}
	if difference := cmp.Diff(want, got); difference != "" {
		t.Error(difference)
	}
}

func TestLastWordsAreJSON(t *testing.T) {
	status, _, stderr := runDemsd(t, "frontend", "--log-format", "json", "--nodes", "127.0.0.1:1", "--pki-dir", t.TempDir())
	var line struct {
		Error string `json:"error"`
	}
	if err := json.Unmarshal([]byte(stderr), &line); err != nil || status != statusFailed || line.Error == "" {
		t.Errorf("status %d, %v: %s", status, err, stderr)
	}

	if status, _, stderr := runDemsd(t, "frontend", "--log-format", "xml"); status != statusUsage || !strings.Contains(stderr, "text or json") {
		t.Errorf("status %d: %s", status, stderr)
	}
}
