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
	// A quiet cluster never has that many writes. There, a leader is slow if it has delayed seriesWrites writes, over at least
	// seriesTime, and each is at most seriesGap entries after the one before. Some of those are the followers' duplicates.
	seriesWrites = 3
	seriesTime   = 4 * time.Second
	seriesGap    = 10
	// maxTimings limits how many timed writes are kept, however many the front ends send.
	maxTimings = 256
)

// Complaints holds a follower's evidence against one leader in one term. The zero value has none.
type Complaints struct {
	overdue  overdueWrite // the write with the longest delay
	timings  []timing     // the writes that were executed within lateWindow, oldest first
	lastLate time.Time    // when the last late one of those was executed
	series   lateSeries   // ends at lastLate
	demanded time.Time
}

// lateSeries is a number of late writes that are close together in the log.
type lateSeries struct {
	writes int
	began  time.Time // when the first one was executed
	logEnd uint64    // the follower's last index when the last one was executed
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

// Executed records the final delay of a write that was timed from started until now. logEnd is the index of the
// follower's last entry.
func (c *Complaints) Executed(started time.Time, delay Delay, logEnd uint64, now time.Time) {
	if delay.Excess >= SlowMargin {
		if started.Before(c.lastLate) { // one stall delays the writes of all front ends, but counts only once
			return
		}
		c.lastLate = now
	}

	switch {
	case delay.Excess < SlowMargin: // a bug may delay only one kind of write, so the series continues
	case delay.IsStrained:
		c.series = lateSeries{}
	case c.series.writes == 0 || logEnd > c.series.logEnd+seriesGap:
		c.series = lateSeries{writes: 1, began: now, logEnd: logEnd}
	default:
		c.series.writes++
		c.series.logEnd = logEnd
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

	isLongSeries := c.series.writes >= seriesWrites && c.lastLate.Sub(c.series.began) >= seriesTime
	if isLongSeries && now.Sub(c.lastLate) < lateWindow {
		return cluster.DelaysWrites, Delay{Excess: SlowMargin}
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
