package ledger

import (
	"slices"
	"strings"
	"testing"

	"dems"
)

var (
	montreal = dems.City{'M', 'T', 'L'}
	upper    = dems.UserID{City: montreal, Role: dems.Customer, Name: "Ann"}
	lower    = dems.UserID{City: montreal, Role: dems.Customer, Name: "ann"}

	january, february = dems.Date{Year: 31, Month: 1, Day: 15}, dems.Date{Year: 31, Month: 2, Day: 15}
)

func play(name string) dems.EventKey {
	return dems.KeyOf("play", dems.EventID{City: toronto, Name: name})
}

// The places of changes in the season.
const (
	typeAdded, firstAdded, secondAdded, postponed, confirmed, secondRemoved = 0, 1, 2, 7, 8, 10
)

// season returns changes that keep a monthly limit of one: a play is postponed into the month of another one,
// whose booking is then moved to a third.
func season() []dems.Change {
	put := func(name string, date dems.Date) dems.Command {
		patch := dems.NewPatch(dems.Details{Title: "Hamlet", Date: date})
		return dems.Command{Op: dems.AddEvent, Event: play(name), Capacity: 2, Patch: patch}
	}
	asks := func(op dems.Op, customer dems.UserID, name string) dems.Command {
		return dems.Command{Op: op, Customer: customer, Event: play(name)}
	}

	changes := []dems.Change{
		{
			Command: dems.Command{Op: dems.AddType, Event: dems.KeyOf("play", dems.EventID{}), Label: "Plays"},
			Outcome: dems.Created,
		},
		{Command: put("first", january), Outcome: dems.Created, Revision: 1},
		{Command: put("second", february), Outcome: dems.Created, Revision: 2},
		{Command: put("third", dems.Date{Year: 31, Month: 3, Day: 1}), Outcome: dems.Created, Revision: 3},
		{Command: asks(dems.HoldSeat, upper, "first"), Expires: noon},
		{Command: asks(dems.BookEvent, lower, "first")},
		{Command: asks(dems.BookEvent, upper, "second")},
		{
			Command: put("first", february), Outcome: dems.Updated, Revision: 4,
			Before: &dems.Details{Date: january}, Holders: []dems.UserID{lower, upper},
		},
		{Command: asks(dems.BookEvent, upper, "first")}, // the hold has taken the seat
		{Command: asks(dems.CancelEvent, lower, "first")},
		{
			Command: dems.Command{Op: dems.RemoveEvent, Event: play("second")}, Title: "Hamlet", Date: february,
			Affected: []dems.Affected{{Customer: upper, Outcome: dems.Rebooked, Event: play("third")}},
		},
	}
	for i := range changes {
		changes[i].ID, changes[i].Time = dems.Position{Index: uint64(i + 1)}, noon
	}
	return changes
}

// followUnder returns the ledger after some changes under some possible limits, and the first error.
func followUnder(changes []dems.Change, limits ...*int) (*Ledger, error) {
	l, err := New(dems.Position{}, nil)
	l.SetMonthlyLimit(limits...)
	for i := 0; err == nil && i < len(changes); i++ {
		err = l.Apply(&changes[i])
	}
	return l, err
}

func TestBrokenPromisesOfOwnEvents(t *testing.T) {
	if _, err := followUnder(season(), new(1)); err != nil {
		t.Fatal(err)
	}

	retitled := dems.NewPatch(dems.Details{Title: "Pippi", Date: february})
	for _, test := range []struct {
		want  string
		alter func(c []dems.Change)
	}{
		{"play cannot be updated", func(c []dems.Change) { c[typeAdded].Outcome = dems.Updated }},
		{"the type of play/TOR:first", func(c []dems.Change) { c[typeAdded].Event.TypeName = "opera" }},
		{"has no date", func(c []dems.Change) { c[firstAdded].Patch = nil }},
		{"are not told of its new date", func(c []dems.Change) { c[postponed].Before = nil }},
		{"other former values", func(c []dems.Change) { c[postponed].Before.Venue = "Hall" }},
		{"the holders are not", func(c []dems.Change) { slices.Reverse(c[postponed].Holders) }},
		{"the holders are not", func(c []dems.Change) { c[postponed].Holders = nil }},
		{"another title or date", func(c []dems.Change) { c[secondRemoved].Date = january }},
		{"no replacement", func(c []dems.Change) { c[secondRemoved].To = play("first") }},
		{"no replacement", func(c []dems.Change) { c[secondRemoved].Affected[0].Event = play("first") }},
		{"no replacement", func(c []dems.Change) { c[secondAdded].Patch, c[secondRemoved].Title = retitled, "Pippi" }},
		{"MTLC:ann exceeds the monthly limit", func(c []dems.Change) {
			c[confirmed].Customer, c[confirmed].Event = lower, play("second")
		}},
	} {
		changes := season()
		test.alter(changes)
		if _, err := followUnder(changes, new(1)); err == nil || !strings.Contains(err.Error(), test.want) {
			t.Errorf("%q: %v", test.want, err)
		}
	}
}

func TestPossibleLimits(t *testing.T) {
	for i, test := range []struct {
		limits []*int
		fits   bool
	}{
		{nil, true}, {[]*int{nil}, true}, {[]*int{new(0)}, false}, {[]*int{new(1), new(0)}, true},
	} {
		if _, err := followUnder(season(), test.limits...); (err == nil) != test.fits {
			t.Errorf("case %d: %v", i, err)
		}
	}
}

func TestExportsOfOwnEventsGoOn(t *testing.T) {
	changes := season()
	whole, _ := followUnder(changes)
	if !slices.ContainsFunc(whole.lines(), func(line dems.ExportLine) bool { return line.Label == "Plays" }) {
		t.Error("the export lacks the type")
	}

	for i := range changes {
		part, _ := followUnder(changes[:i+1])
		l, err := New(changes[i].ID, part.lines())
		for j := i + 1; err == nil && j < len(changes); j++ {
			l.SetMonthlyLimit(new(1))
			err = l.Apply(&changes[j])
		}
		if err != nil || l.Differences(whole.lines()) != nil {
			t.Errorf("from the export after change %d: %v", i, err)
		}
	}
}
