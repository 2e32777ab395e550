package election

import (
	"errors"
	"runtime"
	"time"

	"dems/cluster"

	"github.com/hashicorp/raft"
)

// Correction: a failed read or write of the log stops Raft without a panic.
//
// Without it:
//  1. A node's disk fills up or is damaged.
//  2. If Raft cannot save its term or read a committed entry, it panics, so the node cannot stop in order.
//  3. If an append fails, Raft continues, although it no longer knows where the log on the disk ends.
//
// Instead, the goroutine that meets the failure exits. Package storage has told the node by then, and the node is
// stopping. The goroutine's deferred calls still run, among them the one that Raft's shutdown waits for.
//
// Removal: the tests cover a failed write of the term and a failed append on a follower, but not a failed read or a
// failed append on the leader.
//
// Library: Raft.setCurrentTerm, Raft.processLogs, Raft.appendEntries, Raft.dispatchLogs; it relies on
// raftState.goFunc.
// Test: TestFailedTermWriteDoesNotPanic, TestFailedAppendStopsRaft.

// exitingLog is a log that ends the calling goroutine when a read or write fails. Only Raft's goroutines, and others
// that can safely exit while the node stops, may use it.
//
// DeleteRange returns its error as usual. Raft handles that error, and its snapshot goroutine has to survive to
// respond to the caller that is waiting for the snapshot.
type exitingLog struct{ Log }

// exitGoroutineOn ends the calling goroutine unless err is nil.
func exitGoroutineOn(err error) error {
	if err != nil {
		runtime.Goexit()
	}
	return nil
}

func (l exitingLog) GetLog(index uint64, entry *raft.Log) error {
	err := l.Log.GetLog(index, entry)
	if errors.Is(err, raft.ErrLogNotFound) {
		return err
	}
	return exitGoroutineOn(err)
}

func (l exitingLog) StoreLog(entry *raft.Log) error { return l.StoreLogs([]*raft.Log{entry}) }

func (l exitingLog) StoreLogs(entries []*raft.Log) error {
	return exitGoroutineOn(l.Log.StoreLogs(entries))
}

func (l exitingLog) Set(key, value []byte) error { return exitGoroutineOn(l.Log.Set(key, value)) }

func (l exitingLog) SetUint64(key []byte, value uint64) error {
	return exitGoroutineOn(l.Log.SetUint64(key, value))
}

// surviveExit calls do on another goroutine and returns its result, or cluster.ErrFailed if an exitingLog has ended
// that goroutine.
func surviveExit(do func() error) error {
	err := cluster.ErrFailed
	done := make(chan struct{})
	go func() {
		defer close(done)
		err = do()
	}()
	<-done
	return err
}

// finalRejection is the last response of a closed pipeline. If a failed read ends Raft's sending goroutine, that
// goroutine closes the pipeline, but never tells the one that consumes the responses to stop. A rejection also
// stops the consumer, so that Raft's shutdown does not wait for it forever.
type finalRejection struct{}

func (finalRejection) Error() error                          { return raft.ErrPipelineShutdown }
func (finalRejection) Start() time.Time                      { return time.Now() }
func (finalRejection) Request() *raft.AppendEntriesRequest   { return new(raft.AppendEntriesRequest) }
func (finalRejection) Response() *raft.AppendEntriesResponse { return new(raft.AppendEntriesResponse) }
