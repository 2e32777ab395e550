package clock

import (
	"context"
	"maps"
	"time"

	"dems/cluster"
	"dems/quorum"
)

// tolerance is how far a clock may differ from the majority's before the node reports a problem.
const tolerance = 2 * time.Second

// Survey keeps Problem up to date until ctx ends. It reads the clocks of all voters whenever Compare has seen a voter
// that is silent or has a different time, and at least once an hour. Unlike Compare, it waits for distant nodes. It
// therefore also notices when a voter that was marked as absent responds again.
func (c *Clock) Survey(ctx context.Context, voters func() quorum.Voters) {
	for c.surveyDue.Wait(ctx, time.Hour) {
		c.survey(ctx, voters())
	}
}

func (c *Clock) survey(ctx context.Context, voters quorum.Voters) {
	ctx, cancel := context.WithTimeout(ctx, farTimeout+stragglerTimeout) // long enough to mark a voter as absent
	defer cancel()

	ids := make([]cluster.NodeID, len(voters))
	for i, voter := range voters {
		ids[i] = voter.Node
	}
	readings := maps.Collect(c.readOthers(ctx, ids))

	bounds, isRead := c.estimate(readings, ids, len(ids))
	if !isRead {
		c.problem.Store(nil)
		return
	}
	c.problem.Store(clockProblem(c.config.Own(), bounds))

	// Compare may have failed to determine the correction only because the statuses of distant nodes came too late.
	if !c.agreed.Load() && width(bounds) <= tolerance {
		c.correct(bounds.AtMost.Sub(c.config.Own()).Round(time.Minute))
	}
}

// clockProblem returns the problem WrongClock if own, the time on this node's clock, is too far from confirmed, or if
// confirmed is too uncertain to tell. Otherwise it returns nil.
func clockProblem(own time.Time, confirmed cluster.Time) *cluster.Problem {
	problem := func(format string, by time.Duration) *cluster.Problem {
		return new(cluster.Problemf(cluster.WrongClock, format, by.Round(time.Second)))
	}
	const advice = " the majority's. If another node fails, holds may expire and sales may open that much later. Set the clock."

	switch ahead, behind := own.Sub(confirmed.AtMost), confirmed.AtLeast.Sub(own); {
	case ahead > tolerance:
		return problem("Its clock is %v ahead of"+advice, ahead)
	case behind > tolerance:
		return problem("Its clock is %v behind"+advice, behind)
	case width(confirmed) > tolerance+farTimeout:
		return problem("The clocks differ by %v, and too few nodes respond to tell which is right. Holds may expire and "+
			"sales may open that much later. Set the clocks.", width(confirmed))
	}
	return nil
}

// noteStatuses clears the problem if statuses shows that all other voters agree with this node's clock. Otherwise it
// wakes Survey.
func (c *Clock) noteStatuses(statuses map[cluster.NodeID]cluster.NodeStatus, voters quorum.Voters) {
	own := c.config.Own()
	for _, voter := range voters {
		status, answers := statuses[voter.Node]
		agrees := answers && status.Time.Sub(own).Abs() <= tolerance && !c.isAbsent(voter.Node)
		if voter.Node != c.config.Self && !agrees {
			c.surveyDue.Set()
			return
		}
	}
	c.problem.Store(nil)
}

// Problem returns what is wrong with this node's clock, or nil.
func (c *Clock) Problem() *cluster.Problem { return c.problem.Load() }
