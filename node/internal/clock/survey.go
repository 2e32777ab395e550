package clock

import (
	"context"
	"maps"
	"time"

	"dems/cluster"
	"dems/quorum"
)

// tolerance is how far a clock may be off without being a problem.
const tolerance = 2 * time.Second

// Survey reads the clocks of all voters whenever Compare has seen one that differs or is silent, until ctx ends. It
// waits for far nodes, whose statuses come too late for Compare. So it also finds an absent one that is back.
func (c *Clock) Survey(ctx context.Context, voters func() quorum.Voters) {
	for c.surveyDue.Wait(ctx, time.Hour) {
		c.survey(ctx, voters())
	}
}

func (c *Clock) survey(ctx context.Context, voters quorum.Voters) {
	ctx, cancel := context.WithTimeout(ctx, farTimeout+stragglerTimeout) // long enough to find a voter absent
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

	if !c.agreed.Load() && width(bounds) <= tolerance {
		c.correct(bounds.AtMost.Sub(c.config.Own()).Round(time.Minute))
	}
}

// clockProblem returns the problem of a clock beside the time that a majority confirms, or nil.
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

// noteStatuses asks for a survey, unless all voters have just shown this node's time.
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
