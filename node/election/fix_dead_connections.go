package election

import "time"

// Correction: a request for a vote is retried if it fails on a pooled connection that is dead.
//
// Without it:
//  1. A peer restarts, or a partition heals. The pooled connections to the peer are dead, but remain in the pool.
//  2. The leader fails, and this node needs that peer's vote.
//  3. Raft sends its request once, on a dead connection, and then waits for the election timeout. That can repeat
//     for each pooled connection.
//
// Library: NetworkTransport.genericRPC, Raft.preElectSelf, Raft.electSelf.
// Test: TestDeadConnectionCostsNoElection.

// voteRetry is how long a request for a vote is retried. A dead connection fails as soon as it is used, so a slower
// failure has another cause.
const voteRetry = 250 * time.Millisecond

// retryOnDeadConnections calls ask until it succeeds or voteRetry has passed, at most once for each pooled connection
// and once more for a new one. Requests for votes are idempotent.
func retryOnDeadConnections(ask func() error) error {
	began := time.Now()
	for pooled := raftConnections; ; pooled-- {
		if err := ask(); err == nil || pooled == 0 || time.Since(began) >= voteRetry {
			return err
		}
	}
}
