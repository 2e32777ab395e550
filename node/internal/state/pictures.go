package state

import (
	"time"

	"dems/fsm"

	"github.com/hashicorp/raft"
)

// PicturePeriod is how often a picture of the events is taken while they change. A picture is shown
// until the next one is taken or nothing was applied for another period, so it is hardly older than
// two periods.
const PicturePeriod = 250 * time.Millisecond

// pictures has the events as they were a moment ago, for people who browse. They neither wait for
// writes nor hold them up.
//
// All nodes take a picture after the same entries: the first of each period. So they can show the
// same events, however fast those change. While nothing changes, a node shows its newest state.
type pictures struct {
	last    *fsm.Picture // nil: none since the node has started or installed a snapshot
	stamp   stamp        // of the last entry
	applied time.Time    // when it was applied here
}

// stamp is the time of an entry, in Unix milliseconds. It has two clocks, so that neither a
// leader nor a front end whose clock stands still can keep old events on show.
type stamp struct {
	leader   int64  // when the leader appended the entry
	commands uint64 // the latest time that front ends gave to commands
}

// samePeriod reports whether two entries lie in the same period of some length.
func (s stamp) samePeriod(other stamp, period time.Duration) bool {
	length := period.Milliseconds()
	return s.leader/length == other.leader/length && s.commands/uint64(length) == other.commands/uint64(length)
}

// follow takes a picture if an entry that was just applied begins a period, changes a plan, or gives an event one. So
// a manager reads back the plan that was just put, and a new event has its map at once. It reports whether it has.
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

// shown returns the picture to show, or nil if the caller has to take one of the current state. index is that of the
// current state, and others is an index for which other nodes have answered, or 0.
func (p *pictures) shown(index, others uint64) *fsm.Picture {
	switch {
	case p.last == nil:
		return nil
	case p.last.Index() == index: // it is that of the current state
		return p.last
	case time.Since(p.applied) >= PicturePeriod: // the log is quiet, so no entry will bring a newer picture
		return nil
	case index == others: // other nodes have found the log quiet a moment before this one would
		return nil
	}
	return p.last
}

// Picture returns the events as they were a moment ago. See shown for others.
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
