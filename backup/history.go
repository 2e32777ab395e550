package backup

import (
	"fmt"
	"strings"
	"time"

	"dems"
	"dems/cluster"
	"dems/fsm"
	"dems/internal/feature"
)

// The kinds of part that follow the state from version 3 on. Every part but the end has a subject, a
// length and data.
const (
	endPart     = 0
	recordsPart = 1 // subject: a city; data: the next level-1 records of it, whole lines
	voidPart    = 2 // subject: a city; no data. The records of that city so far do not count
	segmentPart = 3 // subject: its number, 8 bytes; data: the packed segment, none if the backup lacks it
)

// State is a machine or a snapshot of one.
type State interface {
	Level() cluster.Level
	Logs() []fsm.CityLog
	History() cluster.History
}

// HistoryOf returns the history that belongs to a state. At level 1 that is its city logs.
func HistoryOf(state State) cluster.History {
	if feature.Has(state.Level(), feature.History) {
		return state.History()
	}

	var history cluster.History
	for _, log := range state.Logs() {
		kept := cluster.Level1Log{City: log.City, Records: log.Records, Chain: log.Chain}
		history.Level1 = append(history.Level1, kept)
	}
	return history
}

// Level1Logs returns the logs of a history that have level-1 records and were not dropped.
func Level1Logs(history *cluster.History) (logs []fsm.CityLog) {
	for _, log := range history.Level1 {
		if log.Records > 0 && !log.Gone {
			logs = append(logs, fsm.CityLog{City: log.City, Records: log.Records, Chain: log.Chain})
		}
	}
	return logs
}

// Coverage says how much of its state's history a backup holds. The open segment is part of the state.
type Coverage struct {
	Segments uint64      // sealed ones that it holds
	Missing  uint64      // sealed ones that it lacks
	LostLogs []dems.City // whose level-1 records it lacks

	// A history has no holes, so that of a restored cluster begins after the last missing segment.

	KeepFrom uint64        // number of the segment after that one; 0 if none is missing
	Stranded uint64        // segments that the backup holds before it
	After    dems.Position // the earliest position from which the feed of a restored cluster goes on
	Oldest   time.Time     // of the first fact that it keeps; zero if there is none
}

// IsWhole reports whether the backup holds all history that its state knows of.
func (c *Coverage) IsWhole() bool { return c.Missing == 0 && len(c.LostLogs) == 0 }

// Lack says in a sentence what the backup lacks; "" if it is whole.
func (c *Coverage) Lack() string {
	var parts []string
	if c.Missing > 0 {
		parts = append(parts, fmt.Sprintf("%d of %d sealed segments", c.Missing, c.Missing+c.Segments))
	}
	if len(c.LostLogs) > 0 {
		parts = append(parts, "the level-1 records of "+strings.Trim(fmt.Sprint(c.LostLogs), "[]"))
	}
	if len(parts) == 0 {
		return ""
	}

	text := "the backup is missing " + strings.Join(parts, " and ")
	if c.Stranded > 0 {
		text += fmt.Sprintf("; a restored cluster also drops the %d before the last missing segment", c.Stranded)
	}
	return text
}

// add counts the next sealed segment.
func (c *Coverage) add(number uint64, isHeld bool) {
	if isHeld {
		c.Segments++
		return
	}

	c.Missing++
	c.KeepFrom, c.Stranded = number+1, c.Segments
}
