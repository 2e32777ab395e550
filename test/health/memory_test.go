package health_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"dems"
	"dems/cluster"
	"dems/node"
	"dems/node/storage"
	"dems/test/internal/story"
)

// flipMoment is a moment in the life of an entry on one node.
type flipMoment string

const (
	beforeStoring  flipMoment = "before it is stored"
	afterStoring   flipMoment = "after it is stored"
	beforeApplying flipMoment = "before it is applied"
	afterApplying  flipMoment = "after it is applied"
)

// faultyMemory flips one bit of the first booking that reaches victim, at the given moment.
type faultyMemory struct {
	t      *testing.T
	victim cluster.NodeID
	moment flipMoment

	mu         sync.Mutex
	booking    []byte // the victim's own copy of the entry
	hasFlipped bool
}

func (m *faultyMemory) install(config *node.Config) {
	config.Applied = func(entry node.AppliedEntry) {
		if entry.Data != nil && cluster.CheckEntry(entry.Data) != nil {
			m.t.Errorf("%s has applied the damaged entry %d", config.ID, entry.Index)
		}
		if config.ID == m.victim {
			m.reach(afterApplying, nil)
		}
	}
	if config.ID != m.victim {
		return
	}

	config.Applying = func(context.Context, uint64) { m.reach(beforeApplying, nil) }
	config.Storing = func(data []byte, isStored bool) {
		if isStored {
			m.reach(afterStoring, data)
			return
		}
		time.Sleep(10 * time.Millisecond) // so that other calls are waiting for Raft when the node fails
		m.reach(beforeStoring, data)
	}
}

// reach is called at each moment. data is the entry, if the hook knows it.
func (m *faultyMemory) reach(moment flipMoment, data []byte) {
	m.mu.Lock()
	defer m.mu.Unlock()

	entry, _ := cluster.DecodeEntry(data)
	if m.booking == nil && len(entry.Batch.Commands) > 0 && entry.Batch.Commands[0].Op == dems.BookEvent {
		m.booking = data
	}
	if m.booking != nil && moment == m.moment && !m.hasFlipped {
		m.booking[len(m.booking)-10] ^= 1
		m.hasFlipped = true
	}
}

// wantBooking books a seat for a customer of Toronto at the event that harness.write creates, and checks the result.
func (h *harness) wantBooking(customer int, within time.Duration, want dems.Code) {
	h.t.Helper()
	user, _ := dems.ParseUserID(fmt.Sprintf("TORC%04d", customer))
	event, _ := dems.ParseEventID("TORM100530")

	reply, err := story.Ask(h.core, within, dems.Command{
		Op: dems.BookEvent, By: user, Customer: user, Event: dems.EventKey{Type: dems.Seminar, ID: event},
	})
	if err != nil || reply.Result.Code != want {
		h.t.Errorf("customer %d got %v, %v; want %v", customer, reply.Result.Code, err, want)
	}
}

func TestFlippedBitStopsOnlyOneProcess(t *testing.T) {
	for _, place := range []struct {
		name   string
		nodes  int
		victim cluster.NodeID
	}{{"single node", 1, "n1"}, {"leader", 3, "n1"}, {"follower", 3, "n2"}} {
		for _, moment := range []flipMoment{beforeStoring, afterStoring, beforeApplying} {
			t.Run(place.name+"/"+string(moment), func(t *testing.T) {
				memory := &faultyMemory{t: t, victim: place.victim, moment: moment}
				simulateNodes(t, place.nodes, memory.install, func(h *harness) { h.flipBit(memory) })
			})
		}
	}
}

func (h *harness) flipBit(memory *faultyMemory) {
	healthy := strings.Join(strings.Split(allHealthy, ", ")[:len(h.IDs())], ", ")
	if len(h.IDs()) == 1 {
		h.StartNode("n1")
		h.awaitStates(healthy)
	} else {
		h.start()
	}
	h.write(2 - int(h.writes)) // two seats
	time.Sleep(time.Second)    // every node applies them

	victim := h.Node(memory.victim)
	var calls sync.WaitGroup
	defer calls.Wait()
	calls.Go(func() { h.wantBooking(1, 3*time.Second, dems.OK) })
	calls.Go(func() {
		time.Sleep(5 * time.Millisecond)
		ctx, cancel := context.WithTimeout(h.t.Context(), 2*time.Second)
		defer cancel()
		_, _ = victim.ReadIndex(ctx) // it only has to be waiting
	})
	if len(h.IDs()) > 1 {
		calls.Wait() // the other nodes need no restart
	}

	// A follower applies what it reads from its cache, and that read returns the stored copy.
	keepsRunning := memory.victim == "n2" && memory.moment == afterStoring
	select {
	case <-victim.Done():
		if err := h.DropNode(memory.victim); !errors.Is(err, storage.ErrDamagedInMemory) || errors.Is(err, node.ErrBug) {
			h.t.Errorf("the node has exited with %v, want ErrDamagedInMemory", err)
		}
		h.StartNode(memory.victim)
	case <-time.After(2 * time.Second): // a call waits for Raft for up to a second, and the node waits for the call
		if !keepsRunning {
			h.t.Fatal("the node has not exited")
		}
	}
	calls.Wait()

	h.wantBooking(1, time.Second, dems.AlreadyBooked)
	h.wantBooking(2, time.Second, dems.OK) // the first booking has taken only one seat
	h.awaitStates(healthy)
	h.WaitEqual()
	h.wantLine(h.Log.Of(string(memory.victim)), "level=ERROR", "damaged in this node's memory")
	if status := h.Status(memory.victim); status.Incarnation != 1 {
		h.t.Errorf("the node has incarnation %d, so it was emptied", status.Incarnation)
	}
	if log := h.Log.String(); strings.Contains(log, "a bug") {
		h.t.Error("the damage was reported as a bug")
	}
}

func TestFollowerCatchesUpDespiteFlippedBit(t *testing.T) {
	memory := &faultyMemory{t: t, victim: "n1", moment: afterApplying}
	simulate(t, memory.install, func(h *harness) {
		h.start()
		h.StopNode("n3")
		h.wantBooking(1, time.Second, dems.OK)

		h.StartNode("n3")
		h.awaitStates(allHealthy)
		h.WaitEqual()
		h.wantLine(h.Log.Of("n1"), "level=ERROR", "damaged in this node's memory", "read from the disk")
	})
}
