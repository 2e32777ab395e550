package message

import (
	"fmt"
	"strconv"
	"time"

	"dems"
)

var monthKeys = [...]struct{ long, short string }{
	time.January:   {long: "mail.month.january", short: "mail.shortMonth.january"},
	time.February:  {long: "mail.month.february", short: "mail.shortMonth.february"},
	time.March:     {long: "mail.month.march", short: "mail.shortMonth.march"},
	time.April:     {long: "mail.month.april", short: "mail.shortMonth.april"},
	time.May:       {long: "mail.month.may", short: "mail.shortMonth.may"},
	time.June:      {long: "mail.month.june", short: "mail.shortMonth.june"},
	time.July:      {long: "mail.month.july", short: "mail.shortMonth.july"},
	time.August:    {long: "mail.month.august", short: "mail.shortMonth.august"},
	time.September: {long: "mail.month.september", short: "mail.shortMonth.september"},
	time.October:   {long: "mail.month.october", short: "mail.shortMonth.october"},
	time.November:  {long: "mail.month.november", short: "mail.shortMonth.november"},
	time.December:  {long: "mail.month.december", short: "mail.shortMonth.december"},
}

var weekdayKeys = [...]string{
	time.Sunday:    "mail.weekday.sunday",
	time.Monday:    "mail.weekday.monday",
	time.Tuesday:   "mail.weekday.tuesday",
	time.Wednesday: "mail.weekday.wednesday",
	time.Thursday:  "mail.weekday.thursday",
	time.Friday:    "mail.weekday.friday",
	time.Saturday:  "mail.weekday.saturday",
}

var slotKeys = map[dems.Slot]string{dems.Morning: "slot.morning", dems.Afternoon: "slot.afternoon", dems.Evening: "slot.evening"}

// longDate returns a text such as "Monday 1 March 2027", or nil if day is not valid.
func longDate(day dems.Date) wording {
	if !day.Valid() {
		return nil
	}
	return longDateOf(midnightOf(day))
}

func longDateOf(moment time.Time) wording {
	weekday := entry(weekdayKeys[moment.Weekday()])
	month := entry(monthKeys[moment.Month()].long)
	return entry("mail.date.long", "weekday", weekday, "day", dayOfMonth(moment), "month", month, "year", moment.Year())
}

// shortDate returns a text such as "1 Mar 2027". day must be valid.
func shortDate(day dems.Date) wording {
	moment := midnightOf(day)
	month := entry(monthKeys[moment.Month()].short)
	return entry("mail.date.short", "day", dayOfMonth(moment), "month", month, "year", moment.Year())
}

func midnightOf(day dems.Date) time.Time {
	return time.Date(2000+int(day.Year), time.Month(day.Month), int(day.Day), 0, 0, 0, 0, time.UTC)
}

func dayOfMonth(moment time.Time) wording {
	if moment.Day() == 1 { // French writes 1er
		return entry("time.firstOfMonth")
	}
	return verbatim(strconv.Itoa(moment.Day()))
}

// clock returns a text such as "09:30" or "9 h 30". timeOfDay must not be zero.
func clock(timeOfDay dems.TimeOfDay) wording {
	hour, minute := timeOfDay.Clock()
	hourText := verbatim(strconv.Itoa(hour))
	if hour < 10 {
		hourText = entry("time.hourBeforeTen", "hour", hour)
	}

	if minute == 0 {
		return entry("time.onTheHour", "hour", hourText)
	}
	return entry("time.ofDay", "hour", hourText, "minute", fmt.Sprintf("%02d", minute))
}

// at returns timeOfDay as it follows a date, or nil if it is zero.
func at(timeOfDay dems.TimeOfDay) wording {
	if timeOfDay == 0 {
		return nil
	}
	return entry("time.at", "time", clock(timeOfDay))
}

// dateAndTime joins date and times, either of which can be nil.
func dateAndTime(date, times wording) wording {
	switch {
	case date == nil:
		return times
	case times == nil:
		return date
	}
	return entry("time.withDate", "date", date, "time", times)
}
