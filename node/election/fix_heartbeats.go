package election

import (
	"cmp"

	"github.com/hashicorp/raft"
)

// Correction: heartbeats pass through Raft's main loop, so that only one goroutine changes the term.
//
// Without it:
//  1. A partition heals, and a heartbeat of term 4 arrives. Raft handles it on the connection's goroutine, without a
//     lock, and begins to write term 4.
//  2. A message of term 5 arrives on another connection, and Raft writes term 5.
//  3. The first write finishes. The node is back in term 4, and follows a deposed leader.
//  4. If it has installed a snapshot of term 5 and then crashes, it refuses to start, because its stored term is older
//     than the snapshot's.
//
// Library: Raft.processHeartbeat, Raft.setCurrentTerm.
// Upstream: https://github.com/hashicorp/raft/issues/695 reports that the same unlocked change of the term can make
// logs diverge.
// Test: TestTermNeverGoesBack.

// SetHeartbeatHandler implements raft.Transport. It ignores Raft's handler.
func (t *raftTransport) SetHeartbeatHandler(func(raft.RPC)) {}

// answerHeartbeats installs a handler that responds to each heartbeat immediately, by comparing terms, and then
// queues it for the main loop. If the response waited for the main loop, a slow write on the followers would make
// the leader's lease expire.
func (t *raftTransport) answerHeartbeats(currentTerm func() uint64) {
	t.NetworkTransport.SetHeartbeatHandler(func(message raft.RPC) {
		if err := cmp.Or(t.guard.apart(), t.rejection.check(message.Command)); err != nil {
			message.Respond(nil, err)
			return
		}

		request, term := message.Command.(*raft.AppendEntriesRequest), currentTerm()
		message.Respond(&raft.AppendEntriesResponse{Term: term, Success: request.Term >= term}, nil)
		select {
		case t.heartbeats <- raft.RPC{Command: request, RespChan: make(chan raft.RPCResponse, 1)}:
		default: // one is already queued, and the leader will send more
		}
	})
}
