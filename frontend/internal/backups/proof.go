package backups

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"dems/cluster"
	"dems/frontend/internal/writes"
	"dems/internal/program/condition"
	"dems/internal/stored/backupjob"
	"dems/internal/wait"
)

// proofPeriod is how often a Proof reads the record of the backup jobs.
const proofPeriod = 250 * time.Millisecond

// Proof knows whether the backups on this server have changes that the cluster has lost, and then stops sales.
//
// The backup jobs find such a loss, and record it. But they need a running cluster for that, which would sell
// meanwhile. So Proof also compares the cluster with their newest entry, before the first write to each new leader. Disks
// are rolled back only while their nodes are stopped, so a rollback is always followed by such a change.
type Proof struct {
	Stamp  string // see package backupjob; may be ""
	Log    *LogReader
	Logger *slog.Logger

	stopped condition.Condition
	reads   atomic.Uint64 // counts the calls of readFiles

	mu         sync.Mutex
	lastRead   uint64          // the number of the call of readFiles that has last updated these fields
	record     backupjob.Saved // the loss that a job has found
	hasRecord  bool
	newest     backupjob.Saved // the entry that finding is about
	finding    writes.Finding
	comparedAt uint64 // the LeaderChanges of the view at the last comparison
}

// Compare asks the nodes for the newest saved entry, unless they have answered that under the current leader. It proposes
// nothing, so the caller may hold up writes meanwhile.
func (p *Proof) Compare(ctx context.Context) {
	view := p.Log.Members.View()
	if p.Finding() != writes.Unverified || !view.HasLeader() || !view.HasVoters() {
		return
	}

	newest, found := p.readFiles(), writes.NothingLost
	if newest.Concerns(&view.Configuration.Topology) {
		extents, err := p.Log.surveyExtents(ctx, view, comparisonWith(newest))
		found = findingOf(extents, err, newest, writes.LossSuspected)
	}

	p.mu.Lock()
	defer p.mu.Unlock()
	// A concurrent call may have had more success. And a loss stays proven, although the nodes may have compacted the entry
	// that contradicted it.
	isSettled := p.comparedAt >= view.LeaderChanges && p.finding != writes.Unverified
	if isSettled || p.finding == writes.LossProven && p.newest.Equal(newest) && newest.Concerns(&view.Configuration.Topology) {
		return
	}
	p.newest = newest
	p.finding = found
	p.comparedAt = view.LeaderChanges
}

func comparisonWith(newest backupjob.Saved) cluster.EntriesRequest {
	return cluster.EntriesRequest{After: newest.Index, OnlyHash: true}
}

// findingOf interprets the result of a survey about newest. ifBehind is the finding if most nodes lack its index.
func findingOf(extents *survey, err error, newest backupjob.Saved, ifBehind writes.Finding) writes.Finding {
	switch {
	case errors.Is(err, errMayBeBehind):
		return writes.LossSuspected
	// The log has the index, but its entry can't be compared. That is left to the backup jobs, which have a token.
	case errors.Is(err, errLagging), err != nil && extents.isRefused:
		return writes.NothingLost
	// Most nodes are down, or are still replaying their logs. They could not confirm a sale either.
	case err != nil:
		return writes.Unverified
	case extents.isBehind(newest.Index):
		return ifBehind
	case newest.Contradicts(extents.agreed(previousOf)):
		return writes.LossProven
	}
	return writes.NothingLost
}

// Run follows the record of the backup jobs, and decides what Compare has left open, until ctx is done.
func (p *Proof) Run(ctx context.Context) {
	for p.Stamp != "" && ctx.Err() == nil {
		p.readFiles()
		p.Compare(ctx) // the status must report a loss even if nobody tries to write
		p.decide(ctx)

		if p.Finding() == writes.LossProven {
			p.stopped.Report(p.Logger, slog.LevelError, "sales and email have stopped, because the cluster was rolled back; "+
				"follow docs/operating/rolled-back-server.md")
		} else {
			p.stopped.Clear(p.Logger, "sales and email continue")
		}
		wait.For(ctx, proofPeriod)
	}
}

// readFiles updates the record, and returns the newest saved entry. A proof outlasts its file, because sales must not
// resume before the lost ticket numbers have been skipped.
func (p *Proof) readFiles() (newest backupjob.Saved) {
	// Every sale needs p.mu, so it is not held while the disk is read.
	number := p.reads.Add(1)

	// A job records a loss before it saves a later entry, so this order cannot miss both.
	newest = backupjob.LastSaved(p.Stamp)
	record, hasRecord := backupjob.Rollback(p.Stamp)
	topology := &p.Log.Members.View().Configuration.Topology

	p.mu.Lock()
	defer p.mu.Unlock()

	// A job replaces the entry without recording its loss if the nodes have compacted that index by then.
	if isProof := p.finding == writes.LossProven && p.newest.Concerns(topology); isProof || newest.Index == 0 {
		newest = p.newest
	}
	if number < p.lastRead { // a later call has overtaken this one
		return newest
	}

	p.lastRead = number
	if isProof := p.record.Index != 0 && p.record.Concerns(topology); !isProof || record.Index != 0 {
		p.record = record
		p.hasRecord = hasRecord
	}
	if !newest.Equal(p.newest) && p.finding != writes.Unverified {
		p.finding = writes.NothingLost
	}
	return newest
}

// decide confirms or dismisses a suspected loss.
func (p *Proof) decide(ctx context.Context) {
	if p.Finding() != writes.LossSuspected {
		return
	}
	p.mu.Lock()
	newest := p.newest
	p.mu.Unlock()

	extents, err := p.Log.confirmedExtents(ctx, p.Log.Members.View(), comparisonWith(newest))

	p.mu.Lock()
	defer p.mu.Unlock()
	if p.finding == writes.LossSuspected && p.newest.Equal(newest) {
		p.finding = findingOf(extents, err, newest, writes.LossProven)
	}
}

// Finding returns what is known about a rollback, without asking any node.
func (p *Proof) Finding() writes.Finding {
	_, finding := p.assess()
	return finding
}

// Loss returns the newest saved data that the cluster has lost, unless an operator has accepted that. The result is zero
// if there is none. It is not proven if the record of the backup jobs doesn't identify the data.
func (p *Proof) Loss() (data backupjob.Saved, isProven bool) {
	data, finding := p.assess()
	return data, finding == writes.LossProven
}

func (p *Proof) assess() (lost backupjob.Saved, finding writes.Finding) {
	if p.Stamp == "" {
		return lost, writes.NothingLost
	}
	view := p.Log.Members.View()
	topology := &view.Configuration.Topology

	p.mu.Lock()
	defer p.mu.Unlock()

	isDamaged := p.hasRecord && p.record.Cluster == cluster.ID{}
	if p.record.Concerns(topology) || isDamaged && !p.record.IsAccepted(topology) {
		lost = p.record
	}
	if p.newest.Concerns(topology) {
		finding = p.finding
	}

	switch {
	case finding == writes.LossProven && p.newest.At.After(lost.At):
		return p.newest, writes.LossProven
	case finding == writes.LossProven || lost.Index != 0:
		return lost, writes.LossProven
	case p.comparedAt != view.LeaderChanges:
		return lost, writes.Unverified
	}
	return lost, finding
}
