package importer

import (
	"cmp"
	"fmt"
	"strings"

	"dems"
	"dems/internal/importing/sheet"
	"dems/internal/importing/sheet/when"
)

// Forecast is what a dry run with some advice has shown.
type Forecast struct {
	// Arriving is how many rows would be in the cluster afterwards. While the event is not known, it is how many can be
	// read.
	Arriving int    `json:"arriving"`
	Counts   Counts `json:"counts"`
	// First describes the first row that would be sent, and Refusal says why the first rejected row is rejected. Either
	// may be empty.
	First   string `json:"first,omitzero"`
	Refusal string `json:"refusal,omitzero"`

	plan *Plan // while it is previewed

	lacksCategory bool // a row is rejected with unknown_category
	lacksEvent    bool // a row is rejected with event_not_found
	hasBlank      bool // the forecast uses a stand-in for the event or the date; see the function hasBlank
}

// try previews a plan.
func (p *Plan) try(hasBlank bool) (*Forecast, error) {
	forecast := &Forecast{plan: p, hasBlank: hasBlank}
	tally := p.NewTally(forecast)
	err := p.Preview(tally)
	forecast.plan = nil

	for _, group := range p.Problems.Groups { // only --skip-invalid causes these, so the first run has not named them
		if first := group.Examples[0]; first.Kind == kindParty && forecast.Refusal == "" {
			forecast.Refusal = fmt.Sprintf("%s: %s", first.Location, first.Cause)
		}
	}

	forecast.Counts = tally.Counts
	forecast.Arriving = tally.Created + tally.Updated + tally.Booked + tally.Other + tally.Unchanged
	return forecast, err
}

// Refused implements Listener.
func (t *Forecast) Refused(row Step, code, detail string) error {
	if t.Refusal == "" {
		t.Refusal = fmt.Sprintf("%s: %s: %s", row.Location, code, detail)
	}
	t.lacksCategory = t.lacksCategory || code == dems.UnknownCategory.String()
	t.lacksEvent = t.lacksEvent || code == dems.EventNotFound.String()
	return nil
}

// Planned implements Listener.
func (t *Forecast) Planned(row Step) error {
	if t.First != "" {
		return nil
	}

	c, after := &row.Command, row.After()
	parts := []string{cmp.Or(c.Event.String(), c.Op.String())}
	switch start := dems.StartOf(c.Event.ID, &after); {
	case c.Customer.Valid() && t.hasBlank:
		parts = []string{t.plan.DescribeSeats(c.Event, c.Party) + " for " + c.Customer.String()}
	case c.Customer.Valid():
		parts = []string{t.plan.DescribeSeats(c.Event, c.Party) + " for " + c.Customer.String(), "at " + c.Event.String()}
	case start.Date.Valid():
		parts = []string{describe(after.Title, after.StartTime, after.Venue)}
		if !t.hasBlank {
			parts = append(parts, "on "+when.Midnight(start.Date).Format("Monday, 2 January 2006"))
		}
		if end := strings.TrimSpace(after.EndDate.String() + " " + after.EndTime.String()); end != "" && !t.hasBlank {
			parts = append(parts, "until "+end)
		}
	}

	t.First = fmt.Sprintf("%s is %s", row.Location, strings.Join(parts, ", "))
	return nil
}

// hasBlank reports whether the value of flag has a placeholder that the user must fill in.
func hasBlank(flag sheet.Flag) bool { return flag.StandIn != "" }
