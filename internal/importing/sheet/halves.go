package sheet

import (
	"fmt"
	"time"

	"dems/internal/importing/sheet/when"
)

const noon = 12 * time.Hour

// clockSurvey collects evidence from all times in a file, to decide whether those without AM or PM are ambiguous.
type clockSurvey struct {
	fullDay    bool          // some times use the 24-hour clock
	marked     bool          // some starts have AM or PM
	lastMarked time.Duration // the latest of those
	morning    time.Duration // the earliest start that is known to be before noon, or 0

	day   string        // the date of the last row
	first time.Duration // the first start on that day

	flag *Flag // caches the advised --earliest
}

func (s *clockSurvey) observeStart(clock when.Clock, day string) {
	const dawn = 6 * time.Hour

	if day != s.day || s.first == 0 {
		s.day, s.first = day, clock.Time
	}

	// A day that goes from 9:00 to 1:00 has begun in the morning.
	began := s.first
	if clock.Notation == when.Marked {
		s.marked, s.lastMarked = true, max(s.lastMarked, clock.Time)
		began = clock.Time
	} else if clock.Time%noon >= s.first%noon {
		return
	}
	if began >= dawn && began < noon && (s.morning == 0 || began < s.morning) {
		s.morning = began
	}
}

// doubts reports whether the start time clock could just as well be twelve hours later. Few events begin before 8:00,
// and one at 8:00 among others at 9 PM is hardly in the morning.
func (s *clockSurvey) doubts(clock when.Clock) bool {
	const usualStart, near = 8 * time.Hour, 2 * time.Hour

	switch {
	case !clock.IsOpen() || clock.Time >= noon || s.fullDay && !s.marked:
		return false
	case clock.Time < usualStart:
		return true
	case s.fullDay && clock.Notation != when.OneDigit:
		return false
	}
	return clock.Time+noon < s.lastMarked+near && (s.morning == 0 || clock.Time < s.morning)
}

// settleStart handles a start time without AM or PM when nothing else in its row decides. It applies --earliest, or
// else reports a problem if the time is in doubt.
func (p *rowParser) settleStart(start *point) {
	s, clock := &p.reading.clocks, start.clock
	if earliest := p.options.Earliest; earliest != nil {
		if clock.IsOpen() && clock.Time < *earliest {
			start.clock = when.Clock{Time: clock.Time + noon, Notation: when.Marked}
		}
		return
	}
	if !s.doubts(clock) {
		return
	}

	if s.flag == nil {
		hour := int(noon / time.Hour)
		if s.morning != 0 {
			hour = int(s.morning / time.Hour)
		}
		s.flag = &Flag{Name: FlagEarliest, Value: fmt.Sprint(hour), Why: fmt.Sprintf("a guess: times without AM "+
			"or PM are in the afternoon or evening if they are before %d:00; use 0 if the file uses a 24-hour "+
			"clock", hour)}
	}
	p.fail(start.clockColumn, "this could be before or after noon: add AM or PM, or pass --earliest").advise(s.flag)
}
