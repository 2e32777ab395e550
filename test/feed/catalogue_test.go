package feed

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"testing"

	"dems"
	"dems/client"
	"dems/cluster"
	"dems/internal/oracle/ledger"
)

func eventOf(eventType, id string) dems.EventKey {
	parsed, _ := dems.ParseEventID(id)
	return dems.KeyOf(eventType, parsed)
}

func addType(name, label string) dems.Command {
	return dems.Command{Op: dems.AddType, By: user("TORM:alice"), Event: dems.KeyOf(name, dems.EventID{}), Label: label}
}

// addEventWith returns the command that creates or updates an event with details. A capacity of 0 leaves it unchanged.
func addEventWith(event dems.EventKey, capacity uint32, details dems.Details) dems.Command {
	command := addEvent(event, capacity)
	command.Patch = dems.NewPatch(details)
	return command
}

// removeEvent returns the command that removes event, and moves its bookings to the event to, unless that is zero.
func removeEvent(event, to dems.EventKey) dems.Command {
	return dems.Command{Op: dems.RemoveEvent, By: managerOf(event), Event: event, To: to}
}

// expectLines requests target with token. The response must have one line for each text in want, which contains that
// text. Without any texts, it must be empty.
func (f *front) expectLines(token, target string, want ...string) {
	f.t.Helper()
	_, body := f.get(http.StatusOK, token, target)
	if !slices.EqualFunc(slices.Collect(strings.Lines(string(body))), want, strings.Contains) {
		f.t.Errorf("%s for %s:\n%s\nwant lines with\n%s", target, token, body, strings.Join(want, "\n"))
	}
}

func TestWhoLearnsOfNewDatesTypesAndRemovals(t *testing.T) {
	run(t, func(s *scenario) {
		hamlet, talk := eventOf("play", "TOR:hamlet"), seminar("TORM010231")
		holding := byCustomer(dems.HoldSeat, user("MTLC:ann"), hamlet)
		holding.Seconds = dems.MaxHoldSeconds

		// A plural means the same type, so "plays" only changes the label of "play". IDs of customers are
		// case-sensitive: ann holds a seat, and Ann books one.
		s.do(addType("play", `"Plays" <é>`), addType("opera", ""), addType("plays", "Plays"), addEvent(talk, 5),
			addEventWith(hamlet, 5, dems.Details{Title: "Hamlet", Date: dems.Date{Year: 31, Month: 1, Day: 15}}),
			holding, byCustomer(dems.BookEvent, user("MTLC:Ann"), hamlet), byCustomer(dems.BookEvent, user("TORC:auth0|a:b"), hamlet))

		// Managers of all cities see new types, and customers don't.
		types := []string{
			`"eventType":"play","label":"\"Plays\" <é>"`, `"eventType":"opera"`, `"eventType":"play","label":"Plays"`,
		}
		s.expectLines("OTWM:bob", "/v1/changes", types...)
		s.expectLines("OTWM:bob", "/v1/export", `{"kind":"type","op":"addType","eventType":"opera"}`, types[2])
		s.expectLines(auditor, "/v1/changes?eventType=operas", types[1])
		s.expectLines("TORC:nobody", "/v1/changes")

		_, end := s.pages(auditor, "0", "")
		later := "/v1/changes?after=" + end
		s.do(addEventWith(hamlet, 0, dems.Details{Date: dems.Date{Year: 31, Month: 1, Day: 22}}), removeEvent(hamlet, talk))

		// Ann keeps her ticket when she is rebooked.
		const before, caption = `"before":{"date":"2031-01-15"},"holders":`, `"title":"Hamlet","date":"2031-01-22",`
		const moved = `"outcome":"rebooked","eventID":"TORM010231","eventType":"seminar","seats":1,"ticket":1,"tickets":[1],"used":0}`
		whole := []string{before + `["MTLC:Ann","TORC:auth0|a:b","MTLC:ann"]`, `"to":"seminar/TORM010231"`}
		for _, filter := range []string{"", "&eventType=play", "&eventID=tor:HAMLET", "&customerID=TORC:auth0%7Ca:b"} {
			s.expectLines(auditor, later+filter, whole...)
		}
		s.expectLines(auditor, later+"&eventType=seminar", whole[1])
		s.expectLines(auditor, later+"&eventType=opera")
		s.expectLines(auditor, later+"&customerID=MTLC:ANN")

		// Customers see only their own part of both changes.
		s.expectLines("MTLC:Ann", later, before+`["MTLC:Ann"]`, caption+`"affected":[{"customerID":"MTLC:Ann",`+moved+"]")
		s.expectLines("MTLC:ann", later, before+`["MTLC:ann"]`, caption+`"affected":[],"effects":[{"customerID":"MTLC:ann"`)
	})
}

// Level 3 adds fields to the changes for a new venue and for a removal. Changes from before the raise must not get
// them.
func TestChangesOfLevel2StayAsTheyWere(t *testing.T) {
	event := seminar("TORM010231")
	moveAndRemove := []dems.Command{
		addEventWith(event, 1, dems.Details{Title: "Talk"}), addEventWith(event, 1, dems.Details{Venue: "Hall"}),
		removeEvent(event, dems.EventKey{}),
	}
	runFrom(t, oldData(cluster.Level2, moveAndRemove...), func(s *scenario) {
		s.do(moveAndRemove...)

		s.expectLines(auditor, "/v1/changes",
			`"revision":1}`, `"revision":2}`, `"outcome":"removed","affected":[]}`,
			`"revision":3}`, `"revision":4,"before":{},"holders":[]}`,
			`"outcome":"removed","title":"Talk","date":"2031-02-01","affected":[]}`)

		// A reader that stopped before the raise continues across it.
		stopped := s.changes(auditor, "")[1].ID
		if got := namesOf(s.changes(auditor, "after="+stopped.String())); got != "removeEvent addEvent addEvent removeEvent" {
			s.t.Errorf("after %s: %s", stopped, got)
		}
	})
}

// randomOwnCommand is like randomCommand, but adds custom IDs and types, changed dates, and removals with a target
// event. Values that are listed twice are twice as likely.
func randomOwnCommand(random *rand.Rand) dems.Command {
	pick := func(texts ...string) string { return texts[random.IntN(len(texts))] }
	event := func() dems.EventKey {
		return eventOf(pick("play", "play", "seminar"), pick("TOR:a", "TOR:b", "TOR:c", "TORM020531"))
	}

	command := randomCommand(random)
	command.Event = event()
	command.Customer = user(pick("MTLC:ann", "MTLC:Ann", "MTLC0001", "TORC:auth0|a:b"))

	switch command.Op {
	case dems.AddEvent:
		details := dems.Details{Title: pick("Hamlet", "Hamlet", "Pippi"), Venue: pick("", "Hall", "Tent")}
		details.Date, _ = dems.ParseDate(pick("2031-05-02", "2031-05-02", "2031-05-20", "2031-06-01"))
		return addEventWith(command.Event, command.Capacity, details)
	case dems.RemoveEvent:
		return removeEvent(command.Event, []dems.EventKey{{}, event()}[random.IntN(2)])
	case dems.SwapEvent:
		command.OldEvent = event()
	}
	command.By = command.Customer
	return command
}

// A ledger is an independent model that rebuilds the state from changes. One starts empty, and another starts from each
// round's export. All must match every later export, while the monthly limit changes and n1 returns wrong results.
func TestExportAndFeedGiveOwnEvents(t *testing.T) {
	run(t, func(s *scenario) {
		const seed = 31 // any seed that passes the coverage check at the end
		random := rand.New(rand.NewPCG(seed, 0))
		first, _ := ledger.New(dems.Position{}, nil)
		ledgers := []*ledger.Ledger{first}
		var seen []byte

		s.Inject("n1", cluster.WrongResults)
		for round, limit := range []*int{new(3), nil, new(1), new(2)} {
			s.change(cluster.Change{Kind: cluster.PutSettings, Settings: dems.Settings{MonthlyLimit: limit}})
			s.do(addType("play", fmt.Sprint("Round ", round)))
			for range 150 {
				command := randomOwnCommand(random)
				command.Seconds *= dems.MaxHoldSeconds // 0 or 1 before; no hold may expire between the changes and the export
				s.try(command)
			}

			lines, _ := s.pages(auditor, first.Position().String(), "")
			_, body := s.get(http.StatusOK, auditor, "/v1/export")
			changes, export := linesOf(s.t, lines, client.ParseChange), linesOf(s.t, body, client.ParseExportLine)
			for _, l := range ledgers {
				l.SetMonthlyLimit(limit)
				s.follow(l, changes, export)
			}

			continued, err := ledger.New(first.Position(), export)
			if err != nil {
				s.t.Fatal(err)
			}
			ledgers, seen = append(ledgers, continued), append(seen, lines...)
		}

		for _, text := range []string{`"holders":["`, `"to":"`, `"rebooked"`, `"swapped"`, `"waitlist"`} {
			if !bytes.Contains(seen, []byte(text)) {
				s.t.Errorf("with the seed %d, no change has %s", seed, text)
			}
		}
	})
}

// follow applies changes to a ledger, which then has to equal an export.
func (f *front) follow(l *ledger.Ledger, changes []dems.Change, export []dems.ExportLine) {
	f.t.Helper()
	for i := range changes {
		if err := l.Apply(&changes[i]); err != nil {
			f.t.Fatal(err)
		}
	}
	if differences := l.Differences(export); differences != nil {
		f.t.Fatal(strings.Join(differences, "\n"))
	}
}
