package election

import (
	"slices"
	"time"

	"dems/cluster"
	"dems/internal/wait"
)

// Writing a snapshot slows a member down, so members take turns, and a majority stays fast. Time is divided
// into turns of equal length, which are assigned to the members in the order of their IDs. A member begins
// a snapshot only at the start of its turn.
//
// Each member computes its turns from its own clock, without messages. Members whose clocks or snapshot
// sizes differ may write at the same time, which costs only speed.

const (
	// maxTurns is the most turns in a round. In a larger cluster members share turns, and each turn
	// still leaves a majority free.
	maxTurns = 5
	// A turn lasts shortTurn for a snapshot of up to shortTurnBytes. It doubles whenever the size does.
	// The steps are coarse so that members whose last snapshots differ in size mostly agree on the length.
	shortTurn      = time.Second
	shortTurnBytes = 16 << 20
	// longTurns is the length of a long turn, in ordinary turns. It leaves ample time for a slow disk.
	longTurns = 16
)

// AwaitLongTurn waits until this member's turn begins for work that takes several times as long as a snapshot. It reports
// false if the node stops first.
func (m *Member) AwaitLongTurn() bool {
	members := Members(m.raft.GetConfiguration().Configuration())
	length := longTurns * turnLength(m.compaction.currentSizes().newestBytes, m.config.SnapshotInterval)
	return wait.For(m.config.Work, untilTurn(time.Now(), length, m.config.Node.Node, members))
}

// turnLength returns the length of a turn if the newest snapshot has state bytes. For a small state, a whole round of
// turns takes at most interval.
func turnLength(state uint64, interval time.Duration) time.Duration {
	if state <= shortTurnBytes {
		return min(shortTurn, interval/maxTurns)
	}

	length := shortTurn
	for fitting := uint64(shortTurnBytes); fitting < state; fitting *= 2 {
		length *= 2
	}
	return length
}

// untilTurn returns the time from now until the next turn of self begins. It returns 0 if self is the only one of
// members, or not among them.
func untilTurn(now time.Time, length time.Duration, self cluster.NodeID, members []cluster.Member) time.Duration {
	ids := make([]cluster.NodeID, len(members))
	for i := range members {
		ids[i] = members[i].ID
	}
	slices.Sort(ids)

	rank := slices.Index(ids, self)
	if rank < 0 || len(ids) == 1 {
		return 0
	}

	round := length * time.Duration(min(len(ids), maxTurns))
	begins := length * time.Duration(rank%maxTurns)
	elapsed := time.Duration(now.UnixNano()) % round
	return (begins - elapsed + round) % round
}
