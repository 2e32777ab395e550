package frontend

import (
	"log/slog"
	"regexp"
	"sync/atomic"
	"testing"
	"time"
)

// hint advises --nodes, but not for servers of the package.
var hint = regexp.MustCompile(`by hand[^.]*--nodes`)

// hintCounter counts the lines of a log that have the hint.
type hintCounter struct{ atomic.Int64 }

func (c *hintCounter) Write(line []byte) (int, error) {
	c.Add(int64(len(hint.FindAll(line, -1))))
	return len(line), nil
}

func TestUnconfirmedMembersAreLoggedOnce(t *testing.T) {
	var hints hintCounter
	logged := func(config *Config) { config.Logger = slog.New(slog.NewTextHandler(&hints, nil)) }

	ready(t, 3, func(h *harness) {
		h.w.set(h.node(2), dead)
		time.Sleep(time.Minute)
		h.w.set(h.node(3), dead)
		time.Sleep(3 * time.Second)
		equal(h.t, int64(0), hints.Load())

		time.Sleep(time.Minute)
		equal(h.t, int64(1), hints.Load())

		h.start("fe2", logged) // it never learns the members
		time.Sleep(time.Minute)
		equal(h.t, int64(2), hints.Load())
	}, logged)
}
