package fsm

import (
	"dems"
	"dems/cluster"
)

// limits bound the memory that the state takes. All nodes of a cluster must have the same. Tests
// make them small.
type limits struct {
	keys          int // idempotency keys
	sessions      int
	registrations int // of nodes, and of front ends; also members and former members
	incidents     int
	revocations   int
	// resultBytes is the size of a batch's results beyond which further commands are refused as
	// unavailable. It keeps replies within what the transport carries. The same bound on the batch's
	// facts keeps segments below cluster.MaxSealedBytes.
	resultBytes int
	// storedResultBytes is the size of the results that all sessions together keep for batches
	// proposed again. Beyond it, the oldest results are dropped.
	storedResultBytes int
	// keyBytes is the size of all idempotency keys with their results. A million bookings take a
	// tenth of it; a removed event with very many bookings has a large result.
	keyBytes int
	// expiredKeys is how many old keys one batch forgets: more than it can add, and few enough to
	// take less than a millisecond.
	expiredKeys int
	// timedWork is how many holds and waits one entry ends because their time is over, counting the
	// waits that it serves. It takes some milliseconds.
	timedWork int
	waiting   int // customers on one waiting list
	// removedGroups is how many bookings, holds and waits one removal may name, so that its result and its fact
	// can be stored. Only the other items of held orders can make it more than an event has.
	removedGroups int
	segmentBytes  int // at which the open segment is sealed
	// places is how many all plans have together. Each takes about 40 bytes, however short the range that names it.
	places int
	// regroupedSeats is how many seats the orders may have that one new plan splits or joins, so that its fact can be
	// stored. With the longest places and ticket types, they take about as much as removedGroups.
	regroupedSeats int
}

func defaultLimits() limits {
	return limits{
		keys:              dems.MaxKeys,
		sessions:          cluster.MaxSessions,
		registrations:     cluster.MaxRegistrations,
		incidents:         cluster.MaxIncidents,
		revocations:       cluster.MaxRevocations,
		resultBytes:       16 << 20,
		storedResultBytes: 64 << 20,
		keyBytes:          512 << 20,
		expiredKeys:       2048,
		timedWork:         4096,
		waiting:           dems.MaxWaiting,
		removedGroups:     dems.MaxCapacity + dems.MaxWaiting,
		segmentBytes:      cluster.SegmentBytes,
		places:            10_000_000,
		regroupedSeats:    200_000,
	}
}
