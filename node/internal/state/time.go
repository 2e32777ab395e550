package state

import "dems/cluster"

// IsOutdated reports whether the leader should propose a time entry with the time now, even if nothing is due. That is
// the case on a new day, for example, when more events are over. See fsm.Machine.IsOutdated.
func (s *State) IsOutdated(now cluster.Time) bool {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.machine.IsOutdated(now)
}
