package main

import (
	"fmt"
	"time"

	"dems"
	"dems/cmd/internal/cli"
)

// spellDate prints the date of a short ID in words, if the output goes to a terminal. An ID such as TORM270115 is valid
// even if it was meant as yymmdd, so only the user can notice that mistake.
func spellDate(p *cli.Program, id dems.EventID) {
	switch {
	case !id.Valid() || id.IsOwn():
	case p.Output == "table" && cli.IsTerminal(p.Stdout):
		fmt.Fprintln(p.Stdout, dateInWords(id, time.Now()))
	case p.Chatty:
		fmt.Fprintln(p.Stderr, dateInWords(id, time.Now()))
	}
}

// dateInWords says when an event is, and whether its day is over in the time zone of now.
func dateInWords(id dems.EventID, now time.Time) string {
	day := time.Date(2000+int(id.Date.Year), time.Month(id.Date.Month), int(id.Date.Day), 0, 0, 0, 0, time.UTC)
	today := time.Date(now.Year(), now.Month(), now.Day(), 0, 0, 0, 0, time.UTC)

	text := fmt.Sprintf("%s is on %s, in the %s.", id, day.Format("Monday, 2 January 2006"), id.Slot)
	if day.Before(today) {
		text += "\nThat is in the past. A short event ID ends with the day, month and year (ddmmyy)."
	}
	return text
}
