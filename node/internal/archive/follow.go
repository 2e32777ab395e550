package archive

import (
	"context"
	"slices"

	"dems"
	"dems/cluster"
	"dems/fsm"
	"dems/node/citylog"
)

// Follow is called after each applied entry, with the resulting history and the segments that the entry has sealed. The
// caller holds the state's lock, so Follow never blocks.
func (a *Archive) Follow(state cluster.History, sealed []cluster.SealedSegment) {
	a.segments.Follow(state, sealed)
}

// AwaitRoom blocks while too many sealed segments are waiting to be written.
func (a *Archive) AwaitRoom() { a.segments.AwaitRoom() }

// Append appends records, the lines that applied entries produce at feature level 1, to the city logs. Follow must have
// been called for those entries.
func (a *Archive) Append(records []fsm.Record) {
	a.logs.Append(records)
	a.archiveLevel1()
}

// OfferReads adds facts, which are reads that went through the Raft log, to the logs of reads of the cities concerned.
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

// AppendReads adds reads that bypassed the Raft log to the cities' logs of reads.
func (a *Archive) AppendReads(ctx context.Context, reads []citylog.Read) error {
	if a.config.NoCityLogs {
		return nil
	}
	return a.logs.AppendReads(ctx, reads)
}

// AppendRead appends to reads the log line of command and result, once for each of cities that the command concerns.
func AppendRead(reads []citylog.Read, cities dems.Cities, command *dems.Command, result *dems.Result) []citylog.Read {
	line := fsm.AppendRecord(nil, command, result)
	for _, city := range fsm.RecordCities(nil, cities, command, result.Code) {
		reads = append(reads, citylog.Read{City: city, Line: line})
	}
	return reads
}

// BeforeInstall is called with the history of a Raft snapshot from the leader, before that snapshot replaces the node's
// state.
func (a *Archive) BeforeInstall(state cluster.History) error { return a.segments.Restored(state) }

// Installed is called after a Raft snapshot from the leader has become the node's state, machine. It tells the city
// logs which level-1 records they should now have.
func (a *Archive) Installed(machine *fsm.Machine) {
	if !machine.History().HasBegun() {
		a.logs.Add(machine.Cities())
	}
	a.logs.Restored(recordsOf(machine))
	a.archiveLevel1()
}

// archiveLevel1 has the level-1 records moved into the history once the feature level has been raised to 2, and updates
// which of them are kept after the history is trimmed. Otherwise it does nothing. It must run after the last level-1
// record has been appended.
func (a *Archive) archiveLevel1() {
	view := a.segments.View()
	if !view.HasBegun() || a.isArchived && slices.Equal(view.Level1, a.archived) {
		return
	}

	a.isArchived, a.archived = true, view.Level1
	a.logs.Archive(keptCities(view.Level1))
}
