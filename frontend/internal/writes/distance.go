package writes

import (
	"slices"
	"time"

	"dems/cluster"
	"dems/frontend/internal/members"
)

const (
	// FarRoundTrip is the shortest round trip at which several batches are in flight. Below it, the processor
	// time of further batches costs more than their earlier start gains.
	FarRoundTrip = 5 * time.Millisecond
	// FarAfter is how long no shorter round trip must be seen. A busy machine delays many packets, but not all.
	FarAfter = time.Second
	// FarDepth is how many batches are in flight at most. It must not exceed cluster.MaxStoredBatches.
	FarDepth = cluster.MaxStoredBatches / 2
)

// distance is how far the nodes are from this front end.
//
//	from       to    when
//	near       far   no round trip has been shorter than FarRoundTrip for FarAfter
//	far        near  one round trip is shorter
//
// It decides only how many batches are in flight, and who is asked for their results. No guarantee depends on it.
type distance int

const (
	near distance = iota
	far
)

// depth returns how many batches may be in flight.
func (d distance) depth() int {
	if d == far {
		return FarDepth
	}
	return 1
}

// distanceMeter finds the distance from round trips.
type distanceMeter struct {
	distance  distance
	lastShort time.Time // when a round trip was last shorter than FarRoundTrip
}

// observe returns the distance after one more round trip.
func (m *distanceMeter) observe(roundTrip time.Duration, now time.Time) distance {
	switch {
	case roundTrip < FarRoundTrip:
		m.distance = near
		m.lastShort = now
	case now.Sub(m.lastShort) >= FarAfter:
		m.distance = far
	}
	return m.distance
}

// roundTripOf returns the time in which packets last came back from the leader and from a majority of the voters,
// or 0 if that is unknown. A batch needs both. The time includes no disk and no state machine.
//
// The round trips between the nodes need no measuring: nodes that are near this front end are near each other.
func roundTripOf(v *members.View) time.Duration {
	times := make([]time.Duration, 0, cluster.MaxNodes)
	var toLeader time.Duration
	for _, n := range v.Voters {
		roundTrip, isKnown := n.Replica.RoundTrip()
		if !isKnown {
			continue
		}
		times = append(times, roundTrip)
		if n == v.Leader {
			toLeader = roundTrip
		}
	}
	if len(times) < v.Majority() {
		return 0
	}

	slices.Sort(times)
	return max(toLeader, times[v.Majority()-1])
}

// earlyResultsNode returns the follower whose results would be here before the leader's, or nil if none would be of
// use.
//
// Only of three voters do the followers apply a batch before the leader, and are a majority without it. Their votes
// are here after one and a half round trips. The answer of a near leader takes one, and that of a far leader two.
// Both followers have to vote, so the results of the nearer one suffice.
func earlyResultsNode(v *members.View) *members.Node {
	if len(v.Voters) != 3 {
		return nil
	}

	var nearest *members.Node
	var shortest time.Duration
	for _, n := range v.Voters {
		roundTrip, isKnown := n.Replica.RoundTrip()
		switch {
		case !isKnown:
		case n == v.Leader:
			if roundTrip < FarRoundTrip { // its own reply comes first
				return nil
			}
		case nearest == nil || roundTrip < shortest:
			nearest = n
			shortest = roundTrip
		}
	}
	return nearest
}
