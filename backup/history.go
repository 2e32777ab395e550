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

// The kinds of part that follow the state from format version 3 on. Every part except endPart has a subject, which says
// what it belongs to, then a length and data.
const (
	endPart     = 0
	recordsPart = 1 // subject: a city; data: its next level-1 records, as whole lines
	voidPart    = 2 // subject: a city; no data. The reader must discard that city's records so far
	segmentPart = 3 // subject: its number, 8 bytes; data: the packed segment, none if the backup lacks it
)

// State is the part of an fsm.Machine or an fsm.Snapshot that describes its history.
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
	Segments uint64      // number of sealed segments in the backup
	Missing  uint64      // number of sealed segments that are missing
	LostLogs []dems.City // the cities whose level-1 records are missing

	// A history cannot have gaps, so a restored cluster keeps only what follows the last missing segment. For example,
	// if a backup has the segments 1, 2, 4 and 5, KeepFrom is 4 and Stranded is 2.

	KeepFrom uint64        // the segment after the last missing one; 0 if none is missing
	Stranded uint64        // how many segments of the backup come before KeepFrom
	After    dems.Position // the earliest position from which a restored cluster's change feed can resume
	Oldest   time.Time     // time of the first fact that a restored cluster keeps; zero if there is none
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

// add counts the sealed segment with number. isHeld says whether the backup has it. Numbers must ascend.
func (c *Coverage) add(number uint64, isHeld bool) {
	if isHeld {
		c.Segments++
		return
	}

	c.Missing++
	c.KeepFrom, c.Stranded = number+1, c.Segments
}
