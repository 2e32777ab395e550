package outbox_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"dems"
	"dems/internal/contact"
	"dems/internal/language"
)

const bobIsDropped = "bob: No longer on the waiting list: Talk"

var (
	bobJoins       = commandFor(dems.JoinWaitlist, "bob", "Talk")
	bobWaitsForTwo = commands{book("cat", "Talk", 2), forTwo(bobJoins)}
	oneSeatEach    = update("Talk", dems.Details{SeatsPerCustomer: 1})
)

func forTwo(command dems.Command) dems.Command {
	command.Seats = 2
	return command
}

func inCategory(name string, command dems.Command) dems.Command {
	command.Category = name
	return command
}

func withCategories(text string) dems.Command {
	categories, _ := dems.ParseCategories(text)
	return update("Talk", dems.Details{Categories: categories})
}

// expectCause checks that the only message has summary, and the catalogue's text for cause.
func (w *world) expectCause(summary, cause string) {
	w.Helper()
	text := strings.Join(strings.Fields(w.expect(promptly, summary)[0].Text), " ")
	if want := language.English().Text("mail.dropped." + cause); !strings.Contains(text, want) {
		w.Errorf("want %q in:\n%s", want, text)
	}
}

func TestDroppedGuestIsToldWhy(t *testing.T) {
	for name, test := range map[string]struct {
		given, when commands
		cause       string // empty if she gets no message
	}{
		"fewer seats per customer": {given: bobWaitsForTwo, when: commands{oneSeatEach}, cause: "tooManySeats"},
		"her category is removed": {
			given: commands{withCategories("pit=2,box=2"), inCategory("box", book("cat", "Talk", 2)), inCategory("pit", bobJoins)},
			when:  commands{withCategories("box=2")}, cause: "unknownCategory",
		},
		"a manager removes her":  {given: bobWaits, when: commands{commandFor(dems.LeaveWaitlist, "bob", "Talk")}, cause: "byOrganiser"},
		"the event is then gone": {given: bobWaitsForTwo, when: commands{oneSeatEach, remove("Talk")}, cause: "tooManySeats"},
		"it is then postponed":   {given: bobWaitsForTwo, when: commands{oneSeatEach, talkMoves}, cause: "tooManySeats"},
		"she is dropped twice": {
			given: bobWaitsForTwo, when: commands{oneSeatEach, bobJoins, commandFor(dems.LeaveWaitlist, "bob", "Talk")}, cause: "byOrganiser",
		},

		"she leaves":           {given: bobWaits, when: commands{bobLeaves}},
		"she has joined again": {given: bobWaitsForTwo, when: commands{oneSeatEach, bobJoins}},
		"she takes a free seat instead": {
			given: commands{book("cat", "Talk", 1), forTwo(bobJoins)}, when: commands{held(order("bob", 1, "Talk"))},
		},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, func(w *world) {
				w.do(test.given...)
				w.start("fe1")
				w.expectNoMail(promptly + time.Millisecond)

				w.do(test.when...)
				if test.cause != "" {
					w.expectCause(bobIsDropped, test.cause)
				}
				w.expectNoMail(onceSettled)
			})
		})
	}
}

func TestGuestAtTheMonthlyLimitIsToldThatHerTurnHasPassed(t *testing.T) {
	inWorld(t, func(w *world) {
		visitor := dems.UserID{City: dems.City{'M', 'T', 'L'}, Role: dems.Customer, Name: "eve"}
		put, err := contact.Command(manager, dems.ContactWrite{Customer: visitor, Email: "eve@example.org"}, time.Now())
		w.must(err)
		w.do(book("cat", "Talk", 2), dems.Command{Op: dems.JoinWaitlist, By: visitor, Customer: visitor, Event: event("Talk")})
		for i := range 3 { // the limit
			title := fmt.Sprint("Tour", i)
			w.do(addEvent(title, 1), dems.Command{Op: dems.BookEvent, By: visitor, Customer: visitor, Event: event(title)})
		}
		w.do(put)
		w.start("fe1")
		w.expectNoMail(promptly)

		w.do(catLeaves)
		w.expectCause("eve: No longer on the waiting list: Talk", "monthlyLimit")
	})
}

func TestWaitingListHearsThatSalesHaveClosed(t *testing.T) {
	inWorld(t, func(w *world) {
		w.do(bobWaits...)
		w.do(update("Talk", dems.Details{Closes: time.Now().Add(time.Minute)}))
		f := w.start("fe1")
		w.expectNoMail(promptly)
		f.stop()

		w.pass(time.Minute)
		if untold := w.startWithoutMail("fe2").untold(event("Talk")); len(untold) != 1 || untold[0].Kind != "dropped" {
			w.Errorf("got the unsent messages %+v, want one of the kind dropped", untold)
		}
		w.start("fe1")
		w.expectCause(bobIsDropped, "salesClosed")
	})
}

// A front end of 0.12.0 could take over, and would fail to decode the record.
func TestDroppedGuestGetsNoRecordAtLevel10(t *testing.T) {
	inLevel10(t, func(w *world) {
		w.do(bobWaitsForTwo...)
		f := w.start("fe1")
		w.expectNoMail(promptly)
		w.respond(serverDown, everyAddress)

		w.do(oneSeatEach)
		w.expectNoMail(promptly)
		if untold := f.untold(event("Talk")); len(untold) > 0 {
			w.Errorf("got the unsent messages %+v, want none", untold)
		}
	})
}
