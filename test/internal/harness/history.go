//go:build linux

package harness

import (
	"context"
	"errors"
	"os"
	"sync"
	"testing"
	"time"

	"dems"
	"dems/client"
	"dems/drill/history"
	"dems/drill/linearizability"
	drilltraffic "dems/drill/traffic"
)

const (
	// historyWindow is the length of one history. After the check, its operations are forgotten and
	// its events are removed.
	historyWindow = 30 * time.Second
	// historyRate is the number of requests in a second.
	historyRate = 200
	// settleDeadline bounds the end of a window: learning every open outcome and removing the
	// events.
	settleDeadline = time.Minute
)

// histories runs clients that compete for few seats, and checks that their histories are
// linearizable, one window after the other.
type histories struct {
	t       *testing.T
	url     string
	token   func(dems.UserID) (string, error)
	seed    uint64
	isFull  bool // the table of keys
	stop    context.CancelFunc
	running sync.WaitGroup

	windows, Operations, Groups int // to be read after finish
}

// StartHistories starts the first window. keysAreFull is for traffic.Config.
func StartHistories(c *Cluster, seed uint64, keysAreFull bool) *histories {
	t := c.T
	h := &histories{t: t, url: c.URL, token: c.Tokens(), seed: seed, isFull: keysAreFull}
	ctx, cancel := context.WithCancel(t.Context())
	h.stop = cancel
	t.Cleanup(h.Finish)
	h.running.Go(func() {
		for ctx.Err() == nil && !t.Failed() {
			h.window(ctx)
		}
	})
	return h
}

// Finish ends the open window and waits for its check.
func (h *histories) Finish() {
	h.stop()
	h.running.Wait()
}

// window records one history and checks it.
func (h *histories) window(ctx context.Context) {
	api, err := client.New(client.Config{Endpoints: []string{h.url}, Token: h.token, Timeout: AttemptDeadline})
	if err != nil {
		h.t.Error(err)
		return
	}
	defer api.Close()
	recorder := history.NewRecorder()
	traffic, err := drilltraffic.Prepare(ctx, drilltraffic.Config{
		API: api, Recorder: recorder, Rate: historyRate, Seed: h.seed + uint64(h.windows), KeysAreFull: h.isFull,
	})
	if err != nil {
		if ctx.Err() == nil {
			h.t.Errorf("window %d: %v", h.windows, err)
		}
		return
	}
	loading, cancel := context.WithTimeout(ctx, historyWindow)
	defer cancel()
	if err := traffic.Run(loading); err != nil {
		h.t.Errorf("window %d: %v", h.windows, err)
	}
	settling, cancelSettling := context.WithTimeout(context.WithoutCancel(ctx), settleDeadline)
	defer cancelSettling()
	if err := traffic.Settle(settling); err != nil {
		h.t.Errorf("window %d: %v", h.windows, err)
	}
	h.check(traffic, recorder)
	if err := traffic.Clear(settling); err != nil {
		h.t.Errorf("window %d: %v", h.windows, err)
	}
	h.windows++
}

func (h *histories) check(traffic *drilltraffic.Traffic, recorder *history.Recorder) {
	operations := recorder.Operations()
	for _, found := range traffic.Findings() {
		if found.Broken > 0 {
			h.t.Errorf("window %d: %s, %d times: %q", h.windows, found.Name, found.Broken, found.Examples)
		}
	}
	if counts := recorder.Counts(); counts.Failed+counts.Unknown > 0 {
		h.t.Errorf("window %d: %+v: none should have failed", h.windows, counts)
	}
	for _, note := range traffic.Notes() {
		h.t.Errorf("window %d: %s", h.windows, note)
	}
	result := linearizability.Check(context.Background(), operations, linearizability.Options{})
	for _, violation := range result.Violations {
		h.t.Errorf("window %d: %v", h.windows, violation)
	}
	for _, undecided := range result.Undecided {
		h.t.Errorf("window %d: %v", h.windows, undecided)
	}
	for _, disorder := range linearizability.CheckSequences(operations) {
		h.t.Errorf("window %d: %v", h.windows, disorder)
	}
	if h.t.Failed() {
		h.keep(operations)
	}
	h.Operations += result.Operations
	h.Groups += result.Groups
}

// keep saves a history with a violation to a file that outlives the test.
func (h *histories) keep(operations []history.Operation) {
	file, err := os.CreateTemp("", "dems-history-*.jsonl")
	if err == nil {
		err = errors.Join(history.Write(file, operations), file.Close())
	}
	h.t.Logf("window %d is kept in %s: %v", h.windows, file.Name(), err)
}
