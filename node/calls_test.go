package node

import (
	"log/slog"
	"strings"
	"testing"
)

func TestFaultIsLoggedReadably(t *testing.T) {
	fault := loggedFault{Node: "n2", Kind: "latency", Milliseconds: 50, Peers: []string{"n1", "n3"}, Direction: "both"}
	var log strings.Builder
	slog.New(slog.NewTextHandler(&log, nil)).Warn("", "fault", fault)
	slog.New(slog.NewJSONHandler(&log, nil)).Warn("", "fault", fault)

	for _, want := range []string{
		`fault="latency on n2, delay 50 ms, peers n1 n3, direction both"`,
		`"fault":{"node":"n2","kind":"latency","milliseconds":50,"peers":["n1","n3"],"direction":"both"}`,
	} {
		if !strings.Contains(log.String(), want) {
			t.Errorf("want %s in:\n%s", want, log.String())
		}
	}
}
