package sheet

import (
	"slices"
	"time"

	"dems"
	"dems/internal/importing/sheet/when"
)

// findWeekdays returns the index of an unread column that has the days of the week of the dates, or -1.
func (l *layout) findWeekdays() int {
	if l.given[colDate] != "" {
		return -1
	}

	namesDay := func(text string) bool { return when.ParseWeekdays(text) != 0 }
	spellsDay := func(text string) bool { return len(text) > len("MA") && namesDay(text) }
	for i, meaning := range l.meanings {
		if meaning.standing == mapped || slices.Contains(l.index[:], i) {
			continue
		}

		isHeadedSo := meaning.column == colDate || likePeriod.MatchString(l.folded[i]) || l.folded[i] == "dow"
		isOfOtherDay := likeEnd.MatchString(l.folded[i]) || likeRecord.MatchString(l.folded[i])
		isBesideDate := l.has(colDate) && (i == l.index[colDate]-1 || i == l.index[colDate]+1) && !isOfOtherDay
		if isHeadedSo && l.profiles[i].mostly(namesDay) || isBesideDate && l.profiles[i].mostly(spellsDay) {
			return i
		}
	}
	return -1
}

// weekdays returns what the row's column of weekdays says.
func (p *rowParser) weekdays() when.Weekdays {
	if p.weekdayIndex < 0 || p.weekdayIndex >= len(p.record.Cells) {
		return 0
	}
	return when.ParseWeekdays(p.record.Cells[p.weekdayIndex])
}

// checkWeekday rejects a row whose weekday column fits neither written, the date in the file, nor the date of start,
// which is in the venue's time zone.
func (p *rowParser) checkWeekday(written dems.Date, start point) {
	named := p.weekdays()
	if !start.date.Valid() || named.Allow(written) || named.Allow(start.date) {
		return
	}
	if isNight := start.clock.Valid() && start.clock.Time < endOfNight; isNight && named.Allow(addDays(start.date, -1)) {
		return
	}

	ignoring := p.flag(p.weekdayIndex, colIgnored, "trusts the dates, and ignores the days of the week")
	p.fail(start.dateColumn, "%s is a %s, but the column %s has %s: correct the date or its year, or pass %s",
		spell(start.date), when.Midnight(start.date).Weekday(), p.heading(p.weekdayIndex), Excerpt(p.record.Cells[p.weekdayIndex]),
		ignoring).Answers = []Flag{*ignoring}
}

// endOfNight is the time until which many programmes list the hours after midnight under the previous day.
const endOfNight = 6 * time.Hour
