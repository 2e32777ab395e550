package writes

import (
	"slices"
	"time"

	"dems/cluster"
	"dems/frontend/internal/members"
)

const (
	// FarRoundTrip is the round-trip time from which the nodes count as far, so that several batches may be in flight.
	// Below it, the processor time for more and smaller batches outweighs the time that they save.
	FarRoundTrip = 5 * time.Millisecond
	// FarAfter is how long all round trips must take at least FarRoundTrip before the nodes count as far. A busy
	// machine delays many packets, but not all of them, so load is not mistaken for distance.
	FarAfter = time.Second
	// FarDepth is the most batches that are in flight if the nodes are far. It must not exceed
	// cluster.MaxStoredBatches; see window.
	FarDepth = cluster.MaxStoredBatches / 2
)

// distance is how far the nodes are from this front end.
//
//	from       to    when
//	near       far   no round trip has been shorter than FarRoundTrip for FarAfter
//	far        near  one round trip is shorter
//
// It decides only how many batches are in flight, and which node is asked for the results. No guarantee depends on it.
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

// distanceMeter derives the distance from a series of round-trip times.
type distanceMeter struct {
	distance  distance
	lastShort time.Time // when a round trip was last shorter than FarRoundTrip
}

// observe records roundTrip, which was measured at now, and returns the resulting distance.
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

// roundTripOf returns the network round-trip time that matters for a batch, or 0 if it is unknown. A batch needs the
// leader and a majority of the voters, so this is the longer of the times to the leader and to the nearest majority.
// The connections measure these times, which therefore include neither disk writes nor execution.
//
// The round trips between the nodes need not be measured: nodes that are near this front end are near each other.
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

// earlyResultsNode returns the follower whose results would arrive before the leader's reply, or nil if there is none.
//
// With three voters, a follower can commit and apply a batch as soon as it has stored it, because it and the leader are
// a majority. So both followers apply it before the leader does, and their votes are a majority. If all nodes are far
// from each other, these votes arrive after one and a half round trips, and the leader's reply after two. If the leader
// is near the front end, its reply takes only one. The decision has to wait for the votes of both followers anyway, so
// it is enough to ask the nearer one for the results.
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
