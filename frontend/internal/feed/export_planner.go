package feed

import (
	"context"
	"math"
	"math/rand/v2"
	"time"

	"dems"
	"dems/cluster"
	"dems/frontend/internal/hedge"
	"dems/internal/program/crash"
)

// All nodes must export the same state, so a request has two log indexes. A node first waits for MinIndex, and then for
// Index, at which it exports. It fails if it has already passed Index. If no entry arrives for 100 ms, or a second is over,
// it stops waiting for Index, and exports its current state.
//
// The first attempt sets MinIndex to the newest known index. That works on an idle cluster, and usually on a busy one. But
// nodes that get the request at different times can stop waiting at different entries. So later attempts measure how fast
// the log grows, and put MinIndex in the future, too. All nodes then begin to wait for Index right after the same entry.

const (
	// maxExportAttempts limits how often the nodes are asked for one export.
	maxExportAttempts = 16
	// firstLead is the number of entries from MinIndex to Index in the first attempt. In later ones, it is the number that
	// arrives in leadTime, plus one.
	firstLead = 8
	leadTime  = 100 * time.Millisecond
	// beginSlack is added to the time in which the nodes are expected to reach a MinIndex in the future.
	beginSlack = 500 * time.Millisecond
)

// exportMargins lists how long after a request's arrival the nodes should reach MinIndex. Attempts use them in turn,
// because a slow node needs a larger margin.
var exportMargins = [...]time.Duration{25 * time.Millisecond, 200 * time.Millisecond, 700 * time.Millisecond}

// exportPlanner creates the attempts of one export. It needs no lock, because an attempt has finished planning before the
// next one begins.
type exportPlanner struct {
	follower *Follower
	cluster  cluster.ID
	city     dems.City
	deadline time.Time // from the third attempt on, only one begins later

	attempts  int       // how many have begun
	isLast    bool      // none follows the current one
	lastIndex uint64    // the newest known index at the previous attempt
	lastTime  time.Time // when that was known
}

// next returns the next attempt, or nil if the export has had enough.
func (p *exportPlanner) next() hedge.Attempt[*exportRun] {
	if p.attempts == maxExportAttempts || p.isLast {
		return nil
	}
	p.attempts++
	// The last attempt has the same plan as the first. So one in between tries a future MinIndex, however long the first took.
	p.isLast = p.attempts > 2 && time.Now().After(p.deadline)

	return func(ctx context.Context, stall func(time.Duration)) (run *exportRun, err error) {
		err = crash.Catch(p.follower.logger, "an export", func() (err error) {
			if run, err = p.plan(ctx); err != nil {
				return err
			}
			return run.confirm(ctx, stall)
		})
		return run, err
	}
}

// plan returns the current attempt, with its request.
func (p *exportPlanner) plan(ctx context.Context) (*exportRun, error) {
	// The context of an export has no deadline, so this wait needs its own. fresh waits for at most two refreshes, the
	// running one and the next, so the timeout expires only if Run is stuck.
	ctx, cancel := context.WithTimeout(ctx, 3*refreshTimeout)
	defer cancel()

	f, began := p.follower, time.Now()
	if _, err := f.fresh(ctx); err != nil { // brings minIndex up to date
		return nil, err
	}
	roundTrip := time.Since(began)

	run := &exportRun{
		follower: f, cluster: p.cluster, view: f.members.View(),
		sources: hedge.Sources{Workers: f.workers, Judge: f.judge, Kind: cluster.ExportRead},
	}
	newest := f.minIndex(run.view)
	run.request = cluster.ExportRequest{Ticket: rand.Uint64(), City: p.city, MinIndex: newest, Index: newest + firstLead}

	// The log may have stopped growing since, so the last attempt doesn't wait for entries that may never come.
	if p.attempts > 1 && newest > p.lastIndex && !p.isLast {
		perSecond := float64(newest-p.lastIndex) / time.Since(p.lastTime).Seconds()
		// newest is half a round trip old, the request takes another half, and some nodes are ahead of the others.
		ahead := roundTrip*3/2 + exportMargins[(p.attempts-2)%len(exportMargins)]
		run.request.MinIndex += uint64(math.Ceil(perSecond * ahead.Seconds()))
		run.request.Index = run.request.MinIndex + 1 + uint64(perSecond*leadTime.Seconds())
		run.beginsWithin = 2*ahead + beginSlack
	}
	p.lastIndex = newest
	p.lastTime = time.Now()
	return run, nil
}
