package archive

import (
	"context"
	"slices"

	"dems"
	"dems/cluster"
	"dems/fsm"
	"dems/node/citylog"
)

// Follow takes the history after an entry, and the segments that the entry has sealed. The caller holds the lock of
// the state, so Follow never waits.
func (a *Archive) Follow(state cluster.History, sealed []cluster.SealedSegment) {
	a.segments.Follow(state, sealed)
}

// AwaitRoom waits while too many sealed segments are not written yet.
func (a *Archive) AwaitRoom() { a.segments.AwaitRoom() }

// Append takes the level-1 records of some entries, after their Follow.
func (a *Archive) Append(records []fsm.Record) {
	if len(records) > 0 && a.config.NoCityLogs {
		a.warnOfLevel1()
	}

	a.logs.Append(records)
	a.archiveLevel1()
}

// warnOfLevel1 says once why a node writes city logs although it was told not to. A node that only
// replays the time before a raise says nothing.
func (a *Archive) warnOfLevel1() {
	if a.hasWarned || !a.config.Phase.Ready.Load() || a.segments.View().HasBegun() {
		return
	}

	a.hasWarned = true
	a.config.Logger.Warn("at level 1 the city logs are replicated data, so this node writes them despite --no-city-logs " +
		"until you run demsctl cluster upgrade")
}

// OfferReads writes ordered reads into the cities' logs of reads.
func (a *Archive) OfferReads(cities dems.Cities, facts []cluster.Fact) {
	if a.config.NoCityLogs {
		return
	}

	var reads []citylog.Read
	for i := range facts {
		reads = AppendRead(reads, cities, &facts[i].Command, &facts[i].Result)
	}
	a.logs.OfferReads(reads)
}

// AppendReads writes reads that were not ordered into the cities' logs of reads.
func (a *Archive) AppendReads(ctx context.Context, reads []citylog.Read) error {
	if a.config.NoCityLogs {
		return nil
	}
	return a.logs.AppendReads(ctx, reads)
}

// AppendRead appends the record of a read for each city that it concerns.
func AppendRead(reads []citylog.Read, cities dems.Cities, command *dems.Command, result *dems.Result) []citylog.Read {
	line := fsm.AppendRecord(nil, command, result)
	for _, city := range fsm.RecordCities(nil, cities, command, result.Code) {
		reads = append(reads, citylog.Read{City: city, Line: line})
	}
	return reads
}

// BeforeInstall takes the history of a snapshot from the leader, before that becomes the node's state.
func (a *Archive) BeforeInstall(state cluster.History) error { return a.segments.Restored(state) }

// Installed has the city logs follow a snapshot from the leader, once that is the node's state.
func (a *Archive) Installed(machine *fsm.Machine) {
	if !machine.History().HasBegun() {
		a.logs.Add(machine.Cities())
	}
	a.logs.Restored(recordsOf(machine))
	a.archiveLevel1()
}

// archiveLevel1 has the records of level 1 moved at the raise, and dropped at a trim. It follows their last
// Append.
func (a *Archive) archiveLevel1() {
	view := a.segments.View()
	if !view.HasBegun() || a.isArchived && slices.Equal(view.Level1, a.archived) {
		return
	}

	a.isArchived, a.archived = true, view.Level1
	a.logs.Archive(keptCities(view.Level1))
}
