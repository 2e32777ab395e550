package backups

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"time"

	"dems"
	"dems/cluster"
	"dems/internal/harmless"
	"dems/internal/program/condition"
	"dems/internal/stored/backupjob"
	"dems/internal/wait"
)

// proofPeriod is how often a Proof reads the record of the backup jobs.
const proofPeriod = 250 * time.Millisecond

// These errors are public. They are marked as harmless because the status reports their cause.
var (
	errSalesStopped = harmless.Mark(dems.Errorf(dems.Unavailable, "Sales have stopped, because the server has lost recent "+
		"changes. Ask an operator for help."))
	errComparing = harmless.Mark(dems.Errorf(dems.Unavailable, "The server is checking its data. Try again."))
)

// finding is what a comparison has shown about the newest saved entry.
//
//	from                    to           when
//	any                     any          Compare runs
//	undecided, suspected    present      Run finds the entry in the log, or the nodes have compacted it
//	undecided, suspected    lost         Run has confirmed that the log lacks or contradicts the entry
//	suspected               undecided    a new entry shows that the nodes which lack the entry are late, or lying
//	any                     present      a backup job has saved a later entry, so it has recorded any loss itself
type finding int

const (
	present   finding = iota
	undecided         // too few nodes have responded; sales continue
	suspected         // most nodes say that they lack it; sales wait until a new entry shows whether that is true
	lost
)

// Proof knows whether the backups on this server have changes that the cluster has lost, and then stops sales.
//
// The backup jobs find such a loss, and record it. But they need a running cluster for that, which would sell
// meanwhile. So Proof also compares the cluster with their newest entry, before the first write to each new leader.
type Proof struct {
	Stamp  string // see package backupjob; may be ""
	Log    *LogReader
	Logger *slog.Logger

	stopped condition.Condition

	mu        sync.Mutex
	record    backupjob.Saved // the loss that a job has found
	hasRecord bool
	newest    backupjob.Saved // the entry that finding is about
	finding   finding
}

// Compare asks the nodes for the newest saved entry. It proposes nothing, so the caller may hold up writes meanwhile.
func (p *Proof) Compare(ctx context.Context) {
	if p.Stamp == "" {
		return
	}

	view, newest := p.Log.Members.View(), p.readFiles()
	found := present
	if newest.Concerns(&view.Configuration.Topology) && view.HasVoters() {
		extents, err := p.Log.surveyExtents(ctx, view, comparisonWith(newest))
		found = findingOf(extents, err, newest, suspected)
	}

	p.mu.Lock()
	defer p.mu.Unlock()
	// A loss stays proven, although the nodes may be silent now, or have compacted the entry that contradicted it.
	if p.finding != lost || !p.newest.Equal(newest) {
		p.newest, p.finding = newest, found
	}
}

func comparisonWith(newest backupjob.Saved) cluster.EntriesRequest {
	return cluster.EntriesRequest{After: newest.Index, OnlyHash: true}
}

// findingOf interprets the result of a survey about newest. ifBehind is the finding if most nodes lack its index.
func findingOf(extents *survey, err error, newest backupjob.Saved, ifBehind finding) finding {
	switch {
	case errors.Is(err, errMayBeBehind):
		return suspected
	case err != nil:
		return undecided
	case extents.isBehind(newest.Index):
		return ifBehind
	case newest.Contradicts(extents.agreed(previousOf)):
		return lost
	}
	return present
}

// Run follows the record of the backup jobs, and decides what Compare has left open, until ctx is done.
func (p *Proof) Run(ctx context.Context) {
	var comparedAt uint64 // the LeaderChanges of the view at the last comparison
	for p.Stamp != "" && ctx.Err() == nil {
		// The status must report a loss even if nobody tries to write.
		if view := p.Log.Members.View(); view.HasLeader() && view.HasVoters() && view.LeaderChanges != comparedAt {
			p.Compare(ctx)
			comparedAt = view.LeaderChanges
		}
		p.readFiles()
		p.decide(ctx)

		if _, isProven := p.Loss(); isProven {
			p.stopped.Report(p.Logger, slog.LevelError, "sales and email have stopped, because the cluster was rolled back; "+
				"follow docs/operating/rolled-back-server.md")
		} else {
			p.stopped.Clear(p.Logger, "sales and email continue")
		}
		wait.For(ctx, proofPeriod)
	}
}

// readFiles updates the record, and returns the newest saved entry.
func (p *Proof) readFiles() (newest backupjob.Saved) {
	p.mu.Lock()
	defer p.mu.Unlock()

	// A job records a loss before it saves a later entry, so this order cannot miss both.
	newest = backupjob.LastSaved(p.Stamp)
	p.record, p.hasRecord = backupjob.Rollback(p.Stamp)
	if !newest.Equal(p.newest) {
		p.finding = present
	}
	return newest
}

// decide completes a comparison that Compare has left open.
func (p *Proof) decide(ctx context.Context) {
	p.mu.Lock()
	newest, before := p.newest, p.finding
	p.mu.Unlock()
	view := p.Log.Members.View()
	if before != undecided && before != suspected || !newest.Concerns(&view.Configuration.Topology) {
		return
	}

	extents, err := p.Log.confirmedExtents(ctx, view, comparisonWith(newest))

	p.mu.Lock()
	defer p.mu.Unlock()
	if p.finding == before && p.newest.Equal(newest) {
		p.finding = findingOf(extents, err, newest, lost)
	}
}

// Loss returns the newest saved data that the cluster has lost, unless an operator has accepted that. The result is zero
// if there is none. It is not proven if the record of the backup jobs is damaged.
func (p *Proof) Loss() (data backupjob.Saved, isProven bool) {
	data, isProven, _ = p.assess()
	return data, isProven
}

// Stop returns the error for a sale if sales are stopped, and otherwise nil.
func (p *Proof) Stop() error {
	switch _, isProven, isSuspected := p.assess(); {
	case isProven:
		return errSalesStopped
	case isSuspected:
		return errComparing
	}
	return nil
}

func (p *Proof) assess() (data backupjob.Saved, isProven, isSuspected bool) {
	if p.Stamp == "" {
		return data, false, false
	}
	topology := &p.Log.Members.View().Configuration.Topology

	p.mu.Lock()
	defer p.mu.Unlock()

	isDamaged := p.hasRecord && p.record.Cluster == cluster.ID{}
	if p.record.Concerns(topology) || isDamaged && !p.record.IsAccepted(topology) {
		data, isProven = p.record, p.record.Index != 0
	}
	if p.finding == lost && p.newest.Concerns(topology) {
		if p.newest.At.After(data.At) {
			data = p.newest
		}
		isProven = true
	}
	return data, isProven, p.finding == suspected && p.newest.Concerns(topology)
}
