package election

import (
	"sync"
	"time"

	"dems/quorum"

	"github.com/hashicorp/raft"
)

const (
	// An execution is remembered for executionMemory times its duration, because the leader may need that much longer for
	// the same entries. It is remembered for at least minExecutionMemory, so that callers of Effort don't miss it. After
	// maxExecutionMemory, a node that has finished would serve better than a leader that hasn't.
	executionMemory    = 3
	minExecutionMemory = 100 * time.Millisecond
	maxExecutionMemory = time.Second
)

// Effort returns how long this node's disk and state machine take, and whether it has a backlog.
func (m *Member) Effort() quorum.Effort {
	isStuck := m.config.Executor != nil && m.config.Executor.Stuck() != nil // it skips the entries, so none are queued
	return quorum.Effort{
		Disk:         m.watchdog.usualOrRunning(),
		Execution:    m.executions.slowest(),
		IsBacklogged: isStuck || m.raft.Stats()["fsm_pending"] != "0",
	}
}

// OwnWriteTime returns how long this node has recently taken to store and execute entries. Unlike Effort, it counts a
// finished execution in full.
func (m *Member) OwnWriteTime() time.Duration {
	return m.watchdog.usualOrRunning() + max(m.executions.slowest(), m.executions.remembered())
}

// InstalledSince reports whether this node has been installing a snapshot from a leader at any time since moment. It
// never executes the entries in such a snapshot.
func (m *Member) InstalledSince(moment time.Time) bool {
	m.installations.mu.Lock()
	defer m.installations.mu.Unlock()
	return m.installations.isRunning || m.installations.changed.After(moment)
}

// installations tracks the snapshots that this node receives. It is safe for concurrent use.
type installations struct {
	mu        sync.Mutex
	isRunning bool
	changed   time.Time // when the last one began or ended
}

func (i *installations) setRunning(isRunning bool) {
	i.mu.Lock()
	defer i.mu.Unlock()
	i.isRunning = isRunning
	i.changed = time.Now()
}

// executions measures how long the state machine takes for entries. It is safe for concurrent use.
type executions struct {
	mu      sync.Mutex
	running time.Time     // when the running execution began; zero if there is none
	longest time.Duration // of the executions that are remembered
	until   time.Time     // when that one is forgotten
}

func (e *executions) begin() {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.running = time.Now()
}

func (e *executions) end() {
	e.mu.Lock()
	defer e.mu.Unlock()

	now := time.Now()
	if took := now.Sub(e.running); took >= e.longest || now.After(e.until) {
		e.longest = took
		e.until = now.Add(min(max(executionMemory*took, minExecutionMemory), maxExecutionMemory))
	}
	e.running = time.Time{}
}

// remembered returns the duration of the longest finished execution that is still remembered, or 0.
func (e *executions) remembered() time.Duration {
	e.mu.Lock()
	defer e.mu.Unlock()
	if time.Now().Before(e.until) {
		return e.longest
	}
	return 0
}

// slowest returns the duration of the longest execution that is running or remembered.
func (e *executions) slowest() (took time.Duration) {
	e.mu.Lock()
	if !e.running.IsZero() {
		took = time.Since(e.running)
	}
	e.mu.Unlock()

	// A timer keeps its largest allowance. Without this limit, one that begins after the execution would excuse the leader
	// for much longer than maxExecutionMemory.
	return max(took, min(e.remembered(), maxExecutionMemory/executionMemory))
}

// timedMachine is a state machine whose executions are measured.
type timedMachine struct {
	raft.BatchingFSM
	executions *executions
}

func (m timedMachine) ApplyBatch(entries []*raft.Log) []any {
	m.executions.begin()
	defer m.executions.end()
	return m.BatchingFSM.ApplyBatch(entries)
}
