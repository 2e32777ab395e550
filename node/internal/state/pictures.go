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
	period  period       // of the last entry
	applied time.Time    // when it was applied here
}

// period is the time of an entry in units of PicturePeriod. It has two clocks, so that neither a
// leader nor a front end whose clock stands still can keep old events on show.
type period struct {
	leader   int64  // when the leader appended the entry
	commands uint64 // the latest time that front ends gave to commands
}

func periodOf(entry *raft.Log, machine *fsm.Machine) period {
	length := PicturePeriod.Milliseconds()
	return period{entry.AppendedAt.UnixMilli() / length, machine.Clock() / uint64(length)}
}

// follow takes a picture if an entry that was just applied begins a period.
func (p *pictures) follow(entry *raft.Log, machine *fsm.Machine) {
	p.applied = time.Now()
	if period := periodOf(entry, machine); period != p.period {
		p.period, p.last = period, machine.Picture()
	}
}

// shown returns the picture to show, or nil if that is one of the present state. Others is an index
// for which other nodes have answered, or 0: perhaps this node does not know yet that no entry
// follows.
func (p *pictures) shown(index, others uint64) *fsm.Picture {
	if p.last == nil || p.last.Index() != index && (index == others || time.Since(p.applied) >= PicturePeriod) {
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

// Present calls look with the state, like View, and returns the events at the same index.
func (s *State) Present(look func(*fsm.Machine)) *fsm.Picture {
	s.mu.Lock()
	defer s.mu.Unlock()
	look(s.machine)
	return s.machine.Picture()
}
