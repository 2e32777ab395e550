package state

import "dems/cluster"

// IsOutdated reports whether the state needs an entry with the time now, although nothing is due.
func (s *State) IsOutdated(now cluster.Time) bool {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.machine.IsOutdated(now)
}
