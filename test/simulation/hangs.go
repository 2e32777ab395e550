package simulation

import (
	"context"
	"fmt"
	"sync"
	"time"

	"dems/cluster"
)

const (
	// One run in hangShare has a node whose state machine hangs while nothing else fails. One fault in stallShare comes
	// with a state machine that stands still for up to longestStall.
	hangShare    = 6
	stallShare   = 12
	longestStall = 4 * time.Second
	// hangPause is how long writes may pause when the leader hangs.
	hangPause = 5 * time.Second
)

// hangs has the state machines that stand still at their next entry. The zero value has none.
type hangs struct {
	mu    sync.Mutex
	nodes map[cluster.NodeID]*hang
}

type hang struct {
	length time.Duration
	times  int    // that are left; each start meets the entry again
	index  uint64 // 0 until it has begun
}

func (h *hangs) set(id cluster.NodeID, length time.Duration, times int) {
	h.mu.Lock()
	defer h.mu.Unlock()

	if h.nodes == nil {
		h.nodes = map[cluster.NodeID]*hang{}
	}
	h.nodes[id] = &hang{length: length, times: times}
}

func (h *hangs) clear() {
	h.mu.Lock()
	defer h.mu.Unlock()
	clear(h.nodes)
}

// take returns how long a node stands still at an entry.
func (h *hangs) take(id cluster.NodeID, index uint64) time.Duration {
	h.mu.Lock()
	defer h.mu.Unlock()

	due := h.nodes[id]
	if due == nil || due.times == 0 || index < due.index {
		return 0
	}
	due.index = index
	due.times--
	return due.length
}

// stall sometimes has a state machine stand still for a while, beside the other faults of a step.
func (s *simulation) stall(step int) {
	random := s.stream(stallStreams + uint64(step))
	if random.IntN(stallShare) > 0 {
		return
	}

	id, length := s.IDs()[random.IntN(len(s.IDs()))], time.Duration(random.Int64N(int64(longestStall)))
	s.logger.Info("a state machine stands still", "node", id, "for", length)
	s.hangs.set(id, length, 1)
}

// playHang has the state machine of one node hang, once or at each start. Writes have to go on, and the node has to
// become healthy again: by its restart, or else by a snapshot or its replacement.
func (s *simulation) playHang(ctx context.Context) error {
	random := s.stream(hangStream)
	if random.IntN(hangShare) > 0 || len(s.IDs()) < 3 {
		return nil
	}
	if err := s.awaitHealth(ctx, RecoveryTime); err != nil {
		return err
	}

	id, times := s.WaitLeader(), 1+random.IntN(2)
	if random.IntN(3) == 0 {
		id = s.IDs()[random.IntN(len(s.IDs()))]
	}
	if times > 1 {
		s.history.markWrong(cluster.Incarnation{Node: id, Number: s.Status(id).Incarnation})
	}
	s.logger.Info("a node hangs", "node", id, "times", times)
	s.hangs.set(id, time.Hour, times)
	defer s.hangs.clear()

	began := time.Now()
	if err := s.probe(ctx); err != nil || time.Since(began) > hangPause {
		return fmt.Errorf("%s hangs, and writes take %v: %v", id, time.Since(began), err)
	}
	if err := s.awaitHealth(ctx, RecoveryTime); err != nil {
		return fmt.Errorf("%v after %s began to hang: %w", RecoveryTime, id, err)
	}
	return s.probe(ctx)
}
