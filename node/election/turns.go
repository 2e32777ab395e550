package election

import (
	"slices"
	"time"

	"dems/cluster"
)

// Members take turns with snapshots, so that a majority stays fast. Time is divided into turns of equal
// length, which go round the members in the order of their IDs. A snapshot begins when a turn does.
//
// Each member works that out alone, so none waits for another. Members whose clocks or states differ may
// write at the same time, which costs only speed.

const (
	// maxTurns is the most turns in a round. In a larger cluster members share turns, and each turn
	// still leaves a majority free.
	maxTurns = 5
	// A turn lasts shortTurn for a snapshot of up to shortTurnBytes. Both double together, so members
	// whose last snapshots differ in size mostly agree on the length.
	shortTurn      = time.Second
	shortTurnBytes = 16 << 20
)

// turnLength returns the length of a turn after a snapshot of some bytes. With a small state, a round is not
// longer than the SnapshotInterval.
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

// untilTurn returns how long it is until the next turn of a node begins. A node that is alone or no member
// need not wait.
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
