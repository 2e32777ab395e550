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
	waitingMail   int
	guestLinks    int // of one city at one event
	// resultBytes is the size of a batch's results beyond which further commands are rejected as
	// unavailable. It keeps replies within what the transport carries. The same bound on the batch's
	// facts keeps segments below cluster.MaxSealedBytes.
	resultBytes int
	// storedResultBytes is the size of the results that all sessions together keep for batches
	// proposed again. Beyond it, the oldest results are dropped.
	storedResultBytes int
	// keyBytes is the size of all idempotency keys with their results. A million bookings take a
	// tenth of it; a removed event with very many bookings has a large result.
	keyBytes int
	// expiredKeys is how many old keys one batch forgets: more than it can add, and few enough to take less than a
	// millisecond. expireKeys doubles it from level 2 on, where batches can be larger.
	expiredKeys int
	// timedWork is how many holds and waits may expire in one entry. The waits that get the freed seats count, too.
	// That much work takes a few milliseconds.
	timedWork int
	waiting   int // customers on one waiting list
	// removedGroups is how many bookings, holds and waits the removal of an event may list, so that its result and its
	// fact can be stored. It is as many as one event can have. A removal can still exceed it, because held orders are
	// released with their items at other events, and because place names and ticket types count too (see
	// placesAsGroups).
	removedGroups int
	segmentBytes  int // at which the open segment is sealed
	// places is how many places all seating plans may have together. Each takes about 40 bytes, even if a short range
	// in the plan defines many of them.
	places int
	// regroupedSeats limits the seats in the orders whose parties a new seating plan splits or joins, so that the fact
	// of that change can be stored. With the longest place names and ticket types, such a fact is about as large as one
	// with removedGroups groups.
	regroupedSeats int
}

func defaultLimits() limits {
	return limits{
		keys:              dems.MaxKeys,
		sessions:          cluster.MaxSessions,
		registrations:     cluster.MaxRegistrations,
		incidents:         cluster.MaxIncidents,
		revocations:       cluster.MaxRevocations,
		waitingMail:       cluster.MaxWaitingMail,
		guestLinks:        dems.MaxGuestLinks,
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
