package frontend

import (
	"bytes"
	"log/slog"
	"sync/atomic"
	"testing"
	"time"
)

// hintCounter counts the log lines that mention --nodes.
type hintCounter struct{ atomic.Int64 }

func (c *hintCounter) Write(line []byte) (int, error) {
	c.Add(int64(bytes.Count(line, []byte("--nodes"))))
	return len(line), nil
}

// A front end that cannot find out who the members are logs NodesHint once, which advises checking --nodes. One that
// knows the members does not, however many are down. A minute is far longer than it waits before it logs an outage.
func TestNodesHintIsLoggedOnlyWhileMembersAreUnknown(t *testing.T) {
	var hints hintCounter
	logged := func(config *Config) { config.Logger = slog.New(slog.NewTextHandler(&hints, nil)) }

	withReadyFrontEnd(t, 3, func(h *harness) {
		h.fake.setReach(h.node(2), dead)
		time.Sleep(time.Minute)
		h.fake.setReach(h.node(3), dead)
		time.Sleep(time.Minute)
		equal(h.t, int64(0), hints.Load())

		h.start("fe2", logged) // it never learns the members
		time.Sleep(time.Minute)
		equal(h.t, int64(1), hints.Load())
	}, logged)
}
