package quorum

import (
	"slices"
	"time"

	"dems/cluster"
)

// Deposes reports whether a majority of all voters complains about the leader and the term in against. complaints has
// the current complaint of each node. The charges may differ.
func Deposes(voters Voters, against cluster.Suspicion, complaints map[cluster.NodeID]cluster.Complaint) bool {
	var complainers []cluster.NodeID
	for id, complaint := range complaints {
		if complaint.Charge != cluster.NoCharge && complaint.Against == against && id != against.Leader {
			complainers = append(complainers, id)
		}
	}
	return voters.IsMajority(complainers)
}

const (
	// overdueMemory is how long a reading of an overdue write counts. It is short, so that the complaint ends soon after
	// the write is executed, and two followers' unrelated troubles never add up to a majority.
	overdueMemory = 200 * time.Millisecond
	// demandMemory is how long an operator's demand for another leader counts.
	demandMemory = 2 * time.Second

	// A leader is slow if it has delayed lateWrites writes within lateWindow, and those are at least one in lateShare of
	// the timed ones. A majority is not required, because a bug may delay only one kind of write.
	lateWrites = 5
	lateWindow = 10 * time.Second
	lateShare  = 3
	// maxTimings limits how many timed writes are kept, however many the front ends send.
	maxTimings = 256
)

// Complaints holds a follower's evidence against one leader in one term. The zero value has none.
type Complaints struct {
	overdue  overdueWrite // the write with the longest delay
	timings  []timing     // the writes that were executed within lateWindow, oldest first
	lastLate time.Time    // when the last late one of those was executed
	demanded time.Time
}

type overdueWrite struct {
	charge cluster.Charge
	delay  Delay
	read   time.Time
}

type timing struct {
	ended time.Time
	delay Delay
}

// Waiting records the delay of a write that has not been executed yet. charge says what kind of write it is.
func (c *Complaints) Waiting(charge cluster.Charge, delay Delay, now time.Time) {
	if delay.Excess < FailureMargin {
		return
	}
	// The reading of a write that has since been executed must not hide a shorter one that still grows.
	isOutdated := now.Sub(c.overdue.read) >= overdueMemory/2
	if isOutdated || delay.Excess >= c.overdue.delay.Excess {
		c.overdue = overdueWrite{charge: charge, delay: delay, read: now}
	}
}

// Executed records the final delay of a write that was timed from started until now.
func (c *Complaints) Executed(started time.Time, delay Delay, now time.Time) {
	if delay.Excess >= SlowMargin {
		if started.Before(c.lastLate) { // one stall delays the writes of all front ends, but counts only once
			return
		}
		c.lastLate = now
	}
	c.timings = append(c.timings, timing{ended: now, delay: delay})
	c.timings = c.timings[max(0, len(c.timings)-maxTimings):]
}

// Demand records that an operator wants another leader.
func (c *Complaints) Demand(now time.Time) { c.demanded = now }

// Charge returns what the evidence shows at now, and the delay on which that rests. Deposals.Permits decides whether
// the follower may complain about it.
func (c *Complaints) Charge(now time.Time) (cluster.Charge, Delay) {
	if now.Sub(c.demanded) < demandMemory {
		return cluster.FailsTransfer, Delay{}
	}
	if now.Sub(c.overdue.read) < overdueMemory {
		return c.overdue.charge, c.overdue.delay
	}

	c.timings = slices.DeleteFunc(c.timings, func(t timing) bool { return now.Sub(t.ended) >= lateWindow })
	late, strained := 0, 0
	for _, t := range c.timings {
		if t.delay.Excess >= SlowMargin {
			late++
			if t.delay.IsStrained {
				strained++
			}
		}
	}
	if late < lateWrites || late*lateShare < len(c.timings) {
		return cluster.NoCharge, Delay{}
	}
	return cluster.DelaysWrites, Delay{Excess: SlowMargin, IsStrained: late-strained < lateWrites}
}
