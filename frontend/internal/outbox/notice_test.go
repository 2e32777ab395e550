package outbox_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"dems"
	"dems/frontend/internal/outbox"
	"dems/internal/contact"
)

type commands = []dems.Command

func reseat(number uint64, place string) dems.Command {
	command := onTicket(dems.ReseatTicket, number)
	command.Place, command.Exchange = place, true
	return command
}

func moveTo(day dems.Date) dems.Command { return update("Gala", dems.Details{Date: day}) }

func orderAt(name, place string) dems.Command {
	command := order(name, 1, "Talk")
	(*command.Items)[0].Places, (*command.Items)[0].Category = dems.NewPlaceList(place), "pit"
	return command
}

var (
	annAtGala    = commands{book("ann", "Gala", 2)} // tickets 1 and 2
	bobWaits     = commands{book("cat", "Talk", 2), commandFor(dems.JoinWaitlist, "bob", "Talk")}
	enableOffers = update("Talk", dems.Details{OfferSeconds: 3600}) // a freed seat is then offered, instead of being booked
	catLeaves    = commandFor(dems.CancelEvent, "cat", "Talk")
	seated       = commands{
		{Op: dems.PutPlan, Plan: &dems.Plan{ID: "TOR:hall", Rows: []dems.PlanRow{{Row: "A", Category: "pit", Places: "1-6"}}}},
		update("Talk", dems.Details{Plan: "TOR:hall"}), orderAt("ann", "/A/1"), orderAt("bob", "/A/2"),
	}
)

// The commands in given run before mail is turned on, and those in when all run before the sender next reads the change
// feed. Ann and Bob have email addresses, but Cat has none. Both events are on 1 May 2000 in the Attic, and Talk has
// two seats.
var situations = map[string]struct {
	given, when commands
	want        string // "recipient: subject" of each message, separated by "; "
	pictures    int    // the QR codes in each message, one per valid ticket
	text        string // a part of each message
}{
	"booked":         {when: annAtGala, want: "ann: Your tickets: Gala", pictures: 2},
	"ordered":        {when: commands{order("ann", 2, "Gala", "Talk")}, want: "ann: Your tickets: Gala and 1 more event", pictures: 4},
	"order enlarged": {given: commands{order("ann", 1, "Gala")}, when: commands{order("ann", 3, "Gala")}, want: "ann: Your tickets: Gala", pictures: 3},
	"smaller than its cart": {given: commands{held(order("ann", 2, "Gala", "Talk"))}, when: commands{order("ann", 1, "Gala")},
		want: "ann: Your ticket: Gala", pictures: 1},
	"replaced":    {given: annAtGala, when: commands{onTicket(dems.ReplaceTicket, 1)}, want: "ann: Your new tickets: Gala", pictures: 2},
	"transferred": {given: annAtGala, when: commands{transfer(1, "bob")}, want: "ann: Ticket cancelled: Gala; bob: Your ticket: Gala", pictures: 1},
	"swapped":     {given: annAtGala, when: commands{swap("ann", "Gala", "Talk")}, want: "ann: Your updated tickets: Talk", pictures: 2, text: "Gala"},
	"rebooked": {given: annAtGala, when: commands{rebook("Gala", "Talk")},
		want: "ann: Your event was cancelled. Your replacement tickets: Talk", pictures: 2, text: "Gala"},
	"reseated":       {given: seated, when: commands{reseat(1, "/A/5")}, want: "ann: Your updated ticket: Talk", pictures: 1, text: "seat 5"},
	"order reseated": {given: seated, when: commands{orderAt("ann", "/A/5")}, want: "ann: Your updated ticket: Talk", pictures: 1, text: "seat 5"},
	"seats exchanged": {given: seated, when: commands{reseat(1, "/A/2")},
		want: "ann: Your updated ticket: Talk; bob: Your updated ticket: Talk", pictures: 1},
	"from the waiting list": {given: bobWaits, when: commands{catLeaves}, want: "bob: Your ticket from the waiting list: Talk", pictures: 1},
	"resent": {given: annAtGala, when: commands{outbox.ResendCommand(guest("ann"), event("Gala"))},
		want: "ann: A copy of your tickets: Gala", pictures: 2},

	// Virtual time begins at midnight UTC on 1 January 2000, so the offer expires while it is still 1999 in Toronto.
	"offer": {given: bobWaits, when: commands{enableOffers, catLeaves}, want: "bob: A seat is on offer: Talk", text: "1999 (Toronto time)"},

	"booking cancelled": {given: annAtGala, when: commands{commandFor(dems.CancelEvent, "ann", "Gala")}, want: "ann: Tickets cancelled: Gala",
		text: "/#events/" + event("Gala").String()},
	"ticket cancelled": {given: annAtGala, when: commands{onTicket(dems.CancelTicket, 1)}, want: "ann: Ticket cancelled: Gala", pictures: 1},
	"order cancelled":  {given: commands{order("ann", 2, "Gala")}, when: commands{cancelOrder("ann")}, want: "ann: Tickets cancelled: Gala"},
	"order reduced": {given: commands{order("ann", 2, "Gala")}, when: commands{order("ann", 1, "Gala")},
		want: "ann: Ticket cancelled: Gala", pictures: 1},
	"removed": {given: commands{book("ann", "Gala", 1), order("ann", 1, "Gala")}, when: commands{remove("Gala")},
		want: "ann: Event cancelled: Gala", text: "Attic"},
	"postponed": {given: annAtGala, when: commands{update("Gala", dems.Details{Date: dems.Date{Month: 6, Day: 2}})},
		want: "ann: New date: Gala", pictures: 2, text: "1 May"},
	"another venue": {given: annAtGala, when: commands{update("Gala", dems.Details{Venue: "Cellar"})},
		want: "ann: New venue: Gala", pictures: 2, text: "Cellar"},
	"another venue after a postponement": {given: annAtGala,
		when: commands{update("Gala", dems.Details{Date: dems.Date{Month: 6, Day: 2}}), update("Gala", dems.Details{Venue: "Cellar"})},
		want: "ann: New date and venue: Gala", pictures: 2, text: "Previously: Monday 1 May 2000, Attic"},
	"postponed twice": {given: annAtGala, when: commands{moveTo(inJune), moveTo(inJuly)},
		want: "ann: New date: Gala", pictures: 2, text: "Previously: Monday 1 May"},
	"postponed and moved back": {given: annAtGala, when: commands{moveTo(inJune), moveTo(inMay)}},
	"a capital letter":         {given: annAtGala, when: commands{update("Gala", dems.Details{Venue: "attic"})}},
	"postponed before the tickets were sent": {when: commands{book("ann", "Gala", 2), moveTo(inJune)},
		want: "ann: Your tickets: Gala", pictures: 2, text: "new date"},
	"tickets cancelled singly": {given: commands{book("ann", "Gala", 4)},
		when: commands{onTicket(dems.CancelTicket, 1), onTicket(dems.CancelTicket, 2), onTicket(dems.CancelTicket, 3)},
		want: "ann: Tickets cancelled: Gala", pictures: 1, text: "3 tickets"},

	"removed while waiting":     {given: bobWaits, when: commands{rebook("Talk", "Gala")}, want: "bob: Event cancelled: Talk"},
	"added again while waiting": {given: bobWaits, when: commands{remove("Talk"), addEvent("Talk", 2)}, want: "bob: Waiting list cleared: Talk"},
	"removed during an offer of a paid seat": {given: append(commands{update("Talk", dems.Details{Paid: true})}, bobWaits...),
		when: commands{catLeaves, remove("Talk")}, want: "bob: Event cancelled: Talk"},
	"removed during an offer": {given: bobWaits, when: commands{enableOffers, catLeaves, remove("Talk")}, want: "bob: Event cancelled: Talk"},
	"removed and added again": {given: annAtGala, when: commands{remove("Gala"), addEvent("Gala", 9)}, want: "ann: Tickets cancelled: Gala"},
	"removed and added with another venue": {given: annAtGala,
		when: commands{remove("Gala"), addEvent("Gala", 9), update("Gala", dems.Details{Venue: "Cellar"})}, want: "ann: Tickets cancelled: Gala"},
	"removed and its ID reused": {given: annAtGala, when: commands{remove("Gala"), addEvent("Gala", 9), update("Gala", dems.Details{Title: "Ball"})},
		want: "ann: Event cancelled: Gala"},

	"letter and its retry": {given: annAtGala, when: commands{letterTo("Gala"), letterTo("Gala")}, want: "ann: Parking: Gala", text: "<north>"},
	"letter before a removal": {given: annAtGala, when: commands{letterTo("Gala"), remove("Gala"), letterTo("Gala")},
		want: "ann: Parking: Gala; ann: Event cancelled: Gala"},
	"letter before a removal and a new start": {given: annAtGala, when: commands{letterTo("Gala"), remove("Gala"), addEvent("Gala", 9)},
		want: "ann: Parking: Gala; ann: Tickets cancelled: Gala"},

	"cancelled before it was sent": {when: commands{book("ann", "Gala", 1), commandFor(dems.CancelEvent, "ann", "Gala")}, want: "ann: Ticket cancelled: Gala"},
	"cancelled before a removal": {given: annAtGala, when: commands{commandFor(dems.CancelEvent, "ann", "Gala"), remove("Gala")},
		want: "ann: Tickets cancelled: Gala", text: "/#events\n"}, // it has no page any more
	"partly cancelled before a removal": {given: annAtGala, when: commands{onTicket(dems.CancelTicket, 1), remove("Gala")},
		want: "ann: Ticket cancelled: Gala; ann: Event cancelled: Gala"},
	"two events with one ID removed": {given: annAtGala,
		when: commands{remove("Gala"), addEvent("Gala", 9), update("Gala", dems.Details{Title: "Ball"}), book("ann", "Gala", 1), remove("Gala")},
		want: "ann: Event cancelled: Gala; ann: Event cancelled: Ball"},
	"swapped there and back before a cancellation": {given: commands{book("ann", "Gala", 1)},
		when: commands{swap("ann", "Gala", "Talk"), swap("ann", "Talk", "Gala"), swap("ann", "Gala", "Talk"), commandFor(dems.CancelEvent, "ann", "Talk")},
		want: "ann: Ticket cancelled: Gala; ann: Ticket cancelled: Talk; ann: Ticket cancelled: Talk"},
	"offer declined before it was sent": {given: bobWaits, when: commands{enableOffers, catLeaves, commandFor(dems.ReleaseHold, "bob", "Talk")}},

	"hold":               {when: commands{held(commandFor(dems.HoldSeat, "ann", "Gala")), update("Gala", dems.Details{Venue: "Cellar"}), remove("Gala")}},
	"cart":               {when: commands{held(order("ann", 2, "Gala")), held(order("ann", 1, "Gala")), cancelOrder("ann")}},
	"order repeated":     {given: commands{order("ann", 2, "Gala")}, when: commands{order("ann", 2, "Gala")}},
	"check-in":           {given: annAtGala, when: commands{{Op: dems.CheckIn, Event: event("Gala"), Party: dems.Party{Ticket: 1}}}},
	"another title":      {given: annAtGala, when: commands{update("Gala", dems.Details{Title: "Ball"})}},
	"before the address": {when: commands{book("cat", "Gala", 1), putContact("cat", "cat")}},
}

func TestWhoGetsWhichMessage(t *testing.T) {
	for name, s := range situations {
		t.Run(name, func(t *testing.T) {
			inWorld(t, func(w *world) {
				w.do(s.given...)
				w.start("fe1")
				// Nothing is sent about the past. The extra millisecond puts the commands between two of the sender's
				// polls.
				w.expectNoMail(promptly + time.Millisecond)

				w.do(s.when...)
				var want []string
				if s.want != "" {
					want = strings.Split(s.want, "; ")
				}
				for _, m := range w.expect(onceSettled, want...) {
					if len(m.Pictures) != s.pictures || !strings.Contains(m.Text, s.text) {
						w.Errorf("got %d QR codes, want %d and %q in:\n%s", len(m.Pictures), s.pictures, s.text, m.Text)
					}
				}
			})
		})
	}
}

func TestOnlyGuestsWhoCanCancelAreAskedTo(t *testing.T) {
	for name, test := range map[string]struct {
		given        commands
		signIn, want bool
	}{
		"an account": {signIn: true, want: true},
		"no account": {},
		"paid":       {signIn: true, given: commands{update("Gala", dems.Details{Paid: true})}},
		"checked in": {signIn: true, given: commands{{Op: dems.CheckIn, Event: event("Gala"), Party: dems.Party{Ticket: 1}}}},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, func(w *world) {
				put, err := contact.Command(manager, dems.ContactWrite{Customer: guest("ann"), Email: "ann@example.org", SignIn: &test.signIn}, time.Now())
				w.must(err)
				w.do(put, book("ann", "Gala", 1))
				w.do(test.given...)
				w.start("fe1")
				w.expectNoMail(promptly)

				w.do(outbox.ResendCommand(guest("ann"), event("Gala")))
				text := w.expect(promptly, "ann: A copy of your ticket: Gala")[0].Text
				if got := strings.Contains(text, "cancel"); got != test.want {
					w.Errorf("mentions cancelling: got %t, want %t in:\n%s", got, test.want, text)
				}
			})
		})
	}
}

func TestPreviewOfARemovalCountsTheWaitingList(t *testing.T) {
	inWorld(t, func(w *world) {
		w.do(enableOffers, book("cat", "Talk", 1), book("dan", "Talk", 1))
		w.do(commandFor(dems.JoinWaitlist, "ann", "Talk"), commandFor(dems.JoinWaitlist, "bob", "Talk"), commandFor(dems.JoinWaitlist, "eve", "Talk"))
		w.do(catLeaves) // Ann gets an offer

		audience, err := w.start("fe1").RemovalAudience(w.Context(), event("Talk"))
		if err != nil || audience.Recipients != 2 || fmt.Sprint(audience.UnreachableIDs) != "[TORC:dan TORC:eve]" {
			w.Errorf("got %+v, %v, want two recipients, and Dan and Eve unreachable", audience, err)
		}
		w.do(remove("Talk"))
		w.expect(promptly, "ann: Event cancelled: Talk", "bob: Event cancelled: Talk")
	})
}

func TestFinishedEventsCauseNoMessage(t *testing.T) {
	inWorld(t, func(w *world) {
		w.do(addEvent("Fair", 9), update("Fair", dems.Details{EndDate: dems.Date{Month: 7, Day: 1}}))
		w.do(addEvent("Ball", 9), book("bob", "Ball", 1))
		w.do(order("ann", 1, "Gala", "Talk", "Fair"))
		time.Sleep(150 * 24 * time.Hour) // until the end of May
		w.start("fe1")

		w.do(book("bob", "Gala", 1), update("Gala", dems.Details{Venue: "Cellar"}))
		w.do(rebook("Ball", "Talk"))
		if w.expectNoMail(onceSettled); len(w.tickets("bob", "Talk")) != 1 {
			w.Error("Bob was not moved to the other finished event")
		}
		w.do(remove("Gala"), dems.Command{Op: dems.RemoveEvent, Event: event("Talk"), Bookings: dems.Archive}, remove("Fair"))
		w.expect(promptly, "ann: Event cancelled: Fair") // it has begun, but not ended
	})
}

func TestGuestsHearOfAMoveFromAFinishedEventToAFutureOne(t *testing.T) {
	for level, in := range map[string]func(*testing.T, func(*world)){"level 10": inLevel10, "highest level": inWorld} {
		for name, removal := range map[string]dems.Command{
			"to a chosen event": rebook("Gala", "Talk"),
			"within its series": {Op: dems.RemoveEvent, Event: event("Gala"), Bookings: dems.Rebook},
		} {
			t.Run(level+", "+name, func(t *testing.T) {
				in(t, func(w *world) {
					w.do(book("ann", "Gala", 2), book("bob", "Gala", 1)) // Talk has no room for Bob
					w.do(update("Talk", dems.Details{Title: "Gala", Date: inJuly}))
					time.Sleep(150 * 24 * time.Hour) // until the end of May
					w.start("fe1")
					w.expectNoMail(promptly)

					w.do(removal)
					if m := w.expect(promptly, "ann: Your updated tickets: Gala")[0]; len(m.Pictures) != 2 || !strings.Contains(m.Text, "3 July") {
						w.Errorf("got %d QR codes, want 2 for July in:\n%s", len(m.Pictures), m.Text)
					}
				})
			})
		}
	}
}

func TestGuestsHearOfARemovalThatWasReadOnlyAfterTheEvent(t *testing.T) {
	inWorld(t, func(w *world) {
		w.do(book("ann", "Gala", 1), update("Talk", dems.Details{Date: inJuly}))
		f := w.start("fe1")
		w.expectNoMail(promptly)
		f.stop()

		w.do(rebook("Gala", "Talk"))
		time.Sleep(150 * 24 * time.Hour) // until the end of May
		w.start("fe1")
		w.expect(promptly, "ann: Your event was cancelled. Your replacement ticket: Talk")
	})
}

func TestOfferSaysWhomToContactIfTheGuestCannotConfirmIt(t *testing.T) {
	for name, test := range map[string]struct{ signIn, paid, wantButton bool }{
		"an account": {signIn: true, wantButton: true},
		"no account": {},
		"paid":       {signIn: true, paid: true},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, func(w *world) {
				put, err := contact.Command(manager, dems.ContactWrite{Customer: guest("bob"), Email: "bob@example.org", SignIn: &test.signIn}, time.Now())
				w.must(err)
				w.do(bobWaits...)
				w.do(put, update("Talk", dems.Details{OfferSeconds: 3600, Paid: test.paid}))
				w.start("fe1")
				w.do(catLeaves)

				text := w.expect(promptly, "bob: A seat is on offer: Talk")[0].Text
				if strings.Contains(text, "/#events") != test.wantButton || strings.Contains(text, boxOffice) == test.wantButton {
					w.Errorf("want a link: %t, or else the box office's address, in:\n%s", test.wantButton, text)
				}
			})
		})
	}
}
