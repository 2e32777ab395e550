package condition

import (
	"sync"
	"time"
)

// maxSubjects bounds the memory of a Set, and the lines that it can write per Interval.
const maxSubjects = 256

// A Set holds one Condition per subject, such as a node or a file. The zero value is ready to use, and is safe for
// concurrent use.
type Set[Subject comparable] struct {
	mu         sync.Mutex
	conditions map[Subject]*Condition
	overflow   Condition // shared by the subjects for which there is no room
}

// Of returns the condition of subject.
func (s *Set[Subject]) Of(subject Subject) *Condition {
	s.mu.Lock()
	defer s.mu.Unlock()

	if c := s.conditions[subject]; c != nil {
		return c
	}
	if len(s.conditions) >= maxSubjects {
		for other, c := range s.conditions {
			if c.isStale() {
				delete(s.conditions, other)
			}
		}
	}
	if len(s.conditions) >= maxSubjects {
		return &s.overflow
	}

	if s.conditions == nil {
		s.conditions = map[Subject]*Condition{}
	}
	c := &Condition{}
	s.conditions[subject] = c
	return c
}

// isStale reports whether c does not hold, and has written no line that still limits the next one.
func (c *Condition) isStale() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.since.IsZero() && time.Since(c.loggedAt) >= burst*Interval
}
