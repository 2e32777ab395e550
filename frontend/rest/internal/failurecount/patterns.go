package failurecount

import "time"

const (
	// leastLength is how long a series or a streak must last to need an operator. Anything shorter is a single burst.
	leastLength = time.Minute
	// seriesGap is the pause that ends a series.
	seriesGap = time.Minute
	// maxStep is the most that one pause adds to the length of a series, so that two short bursts do not make a long one.
	maxStep = 30 * time.Second
	// leastStreak is how many failures in a row make a streak.
	leastStreak = 3
	// streakMemory is how long a streak is still reported if its route gets no more requests. The alarm clears a minute
	// after that, and so within 15 minutes of the last failure.
	streakMemory = 13 * time.Minute
)

func isAnotherUser(user, previous string) bool { return user != previous || user == Anybody }

// series measures how long failures have been affecting different users. It grows only when a failure is for a
// different user than the previous one. A single user who retries for hours therefore doesn't extend a short burst that
// also affected others.
type series struct {
	user      string    // of the last failure
	failedAt  time.Time // when that was
	changedAt time.Time // when a failure was last for another user than the one before
	length    time.Duration
}

func (s *series) add(user string, now time.Time) {
	switch {
	case now.Sub(s.failedAt) >= seriesGap:
		*s = series{changedAt: now}
	case isAnotherUser(user, s.user):
		s.length += min(now.Sub(s.changedAt), maxStep)
		s.changedAt = now
	}

	s.user = user
	s.failedAt = now
}

func (s *series) isLasting(now time.Time) bool {
	return s.length > leastLength && now.Sub(s.changedAt) < seriesGap
}

// streak is the failures of one route since its last success.
type streak struct {
	count   int
	beganAt time.Time
	user    string    // of the last failure
	repeats int       // how many of the last failures were for user
	metAt   time.Time // when a failure last met all the conditions in add
}

func (s *streak) add(user string, now time.Time) {
	if s.count == 0 {
		s.beganAt = now
	}
	if isAnotherUser(user, s.user) {
		s.repeats = 0
	}
	s.count++
	s.repeats++
	s.user = user

	// The streak needs an operator if it has at least leastStreak failures, the last leastStreak of them weren't all
	// for one user, and it has lasted longer than leastLength. That time is measured from the start of the streak,
	// because clients retry: the last three failures are often only seconds apart, even if the previous customer failed
	// an hour ago.
	hasSeveralUsers := s.repeats < leastStreak
	if s.count >= leastStreak && hasSeveralUsers && now.Sub(s.beganAt) > leastLength {
		s.metAt = now
	}
}

func (s *streak) isLasting(now time.Time) bool { return now.Sub(s.metAt) < streakMemory }
