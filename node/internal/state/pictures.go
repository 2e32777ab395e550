package state

import (
	"time"

	"dems/fsm"

	"github.com/hashicorp/raft"
)

// PicturePeriod is how often a picture of the events is taken while they change. A picture is used until the next one
// is taken, or until no entry has been applied for one period. It is therefore at most about two periods old.
const PicturePeriod = 250 * time.Millisecond

// pictures holds a recent read-only view of the events, from which browsing requests are served. Those requests neither
// wait for writes nor delay them.
//
// The timestamps in the entries divide the log into periods, and every node takes a picture after the first entry of
// each period. The nodes therefore return identical pages, however fast the events change. When no entries arrive, a
// node shows its current state.
type pictures struct {
	last    *fsm.Picture // nil if none was taken since the node started or installed a snapshot
	stamp   stamp        // of the last applied entry
	applied time.Time    // when this node applied that entry, by its own clock
}

// stamp is the time of an entry according to two clocks, in Unix milliseconds. A new period begins when either clock
// enters one, because each of them can stand still. The leader's clock can be faulty. And after one command from a
// front end whose clock is ahead, the latest command time stays the same until the other clocks catch up.
type stamp struct {
	leader   int64  // when the leader appended the entry
	commands uint64 // the latest time that any front end has put on a command
}

// samePeriod reports whether s and other are in the same period by both clocks. period is the length of the periods.
func (s stamp) samePeriod(other stamp, period time.Duration) bool {
	length := period.Milliseconds()
	return s.leader/length == other.leader/length && s.commands/uint64(length) == other.commands/uint64(length)
}

// follow is called after entry was applied to machine. It takes a picture if entry is the first of a period, and
// reports whether it took one.
//
// It also takes one if entry has changed a seating plan, or assigned one to an event. A manager can then read back a
// plan right after uploading it, and a new event has its seat map immediately.
func (p *pictures) follow(entry *raft.Log, machine *fsm.Machine) (isTaken bool) {
	before := p.stamp
	p.stamp = stamp{leader: entry.AppendedAt.UnixMilli(), commands: machine.Clock()}
	p.applied = time.Now()

	changesPlans := p.last != nil && !p.last.HasPlansOf(machine)
	isTaken = changesPlans || !p.stamp.samePeriod(before, PicturePeriod)
	if isTaken {
		p.last = machine.Picture()
	}
	return isTaken
}

// shown returns the picture to show, or nil if the caller has to take a new one of the current state. index is the
// index of the current state. others is the index at which other nodes have answered the same query, or 0.
func (p *pictures) shown(index, others uint64) *fsm.Picture {
	switch {
	case p.last == nil:
		return nil
	case p.last.Index() == index: // the picture is up to date
		return p.last
	case time.Since(p.applied) >= PicturePeriod: // no entries are arriving that would trigger a new picture
		return nil
	case index == others: // other nodes reached the case above slightly earlier, and this node must match them
		return nil
	}
	return p.last
}

// Picture returns a recent picture of the events. others is the index at which other nodes have answered the same
// query, or 0. If the current state has that index, the picture is of the current state.
func (s *State) Picture(others uint64) (shown *fsm.Picture) {
	s.mu.RLock()
	shown = s.pictures.shown(s.machine.Index(), others)
	s.mu.RUnlock()
	if shown != nil {
		return shown
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if shown = s.pictures.shown(s.machine.Index(), others); shown == nil {
		shown = s.machine.Picture()
		s.pictures.last = shown
	}
	return shown
}
