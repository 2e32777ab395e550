package outbox_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"dems"
	"dems/frontend/internal/outbox"
	"dems/internal/mail"
)

// fillWaitingList gives Ann an offer for the talk, at which Dan has a ticket. Bob and Eve wait. Dan and Eve have no address.
func (w *world) fillWaitingList() {
	w.do(enableOffers, book("cat", "Talk", 1), book("dan", "Talk", 1))
	for _, name := range []string{"ann", "bob", "eve"} {
		w.do(commandFor(dems.JoinWaitlist, name, "Talk"))
	}
	w.do(catLeaves)
}

var (
	talkMoves = update("Talk", dems.Details{Date: inJune})
	bobLeaves = dems.Command{Op: dems.LeaveWaitlist, By: guest("bob"), Customer: guest("bob"), Event: event("Talk")}
)

func TestWaitingListHearsOfAMove(t *testing.T) {
	for name, test := range map[string]struct {
		then commands
		want []string
	}{
		"they still wait": {want: []string{"ann: New date: Talk", "bob: New date: Talk"}},
		"it moves back":   {then: commands{update("Talk", dems.Details{Date: inMay})}},
		"they give up":    {then: commands{bobLeaves, commandFor(dems.ReleaseHold, "ann", "Talk")}},
		"Ann confirms":    {then: commands{book("ann", "Talk", 1)}, want: []string{"ann: Your ticket: Talk", "bob: New date: Talk"}},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, func(w *world) {
				w.fillWaitingList()
				w.start("fe1")
				w.expectNoMail(promptly + time.Millisecond)

				w.do(talkMoves)
				w.do(test.then...)
				for _, m := range w.expect(onceSettled, test.want...) {
					hasTicket := strings.Contains(m.Subject, "ticket")
					if !strings.Contains(m.Text, "2 June") || (len(m.Calendar) > 0) != hasTicket || !hasTicket && !strings.Contains(m.Text, "1 May") {
						w.Errorf("want both dates, and a calendar file only with a ticket, in:\n%s", m.Text)
					}
				}
			})
		})
	}
}

func TestWaitingListHearsOfNoMoveAtLevel10(t *testing.T) {
	inLevel10(t, func(w *world) {
		w.fillWaitingList()
		f := w.start("fe1")
		w.do(talkMoves)
		w.expectNoMail(onceSettled)

		audience, err := f.Audience(w.Context(), event("Talk"))
		if refusal := f.CheckWaitlistMail(w.Context()); err != nil || audience.Waitlist != nil || dems.CodeOf(refusal) != dems.UpgradeRequired {
			w.Errorf("got %+v, %v and %v, want no waiting list to write to", audience, err, refusal)
		}
	})
}

func TestLetterReachesTheWaitingListOnRequest(t *testing.T) {
	inWorld(t, func(w *world) {
		w.fillWaitingList()
		f := w.start("fe1")
		w.expectNoMail(promptly)
		audience, err := f.Audience(w.Context(), event("Talk"))
		w.must(err)
		if got := fmt.Sprint(audience.Reach, *audience.Waitlist, audience.Waiting); got != "{0 1 [TORC:dan]} {2 1 [TORC:eve]} 3" {
			w.Errorf("got the audience %s", got)
		}

		w.do(note("Talk", "Parking"))
		w.expectNoMail(promptly)
		letter, err := outbox.Letter{Subject: "Parking", Text: "Hello", IncludeWaitlist: true}.Command(event("Talk"))
		w.must(err)
		w.do(letter)
		w.expect(promptly, "ann: Parking: Talk", "bob: Parking: Talk")
	})
}

// pass lets time pass, in which the nodes handle their timers every minute.
func (w *world) pass(duration time.Duration) {
	for range duration / time.Minute {
		time.Sleep(time.Minute)
		w.must(w.fake.EndDue())
	}
}

// bobsOffer returns when Bob's offer expires, or zero if he has none.
func (w *world) bobsOffer() time.Time {
	for _, hold := range w.try(dems.Command{Op: dems.GetBookingSchedule, Customer: guest("bob")}).Holds {
		return hold.Expires
	}
	return time.Time{}
}

var shortOffers = update("Talk", dems.Details{OfferSeconds: 600})

func TestOfferWaitsForItsMessage(t *testing.T) {
	respond := func(result mail.Result) func(*world, frontEnd) {
		return func(w *world, _ frontEnd) { w.respond(result, everyAddress) }
	}
	for name, test := range map[string]struct {
		fail   func(*world, frontEnd)
		outage time.Duration
	}{
		"the server is down":        {respond(serverDown), 28 * time.Minute},
		"it is back just in time":   {respond(serverDown), 9 * time.Minute},
		"the quota is spent":        {respond(overQuota), 28 * time.Minute},
		"the server defers at DATA": {respond(deferredAtData), 28 * time.Minute},
		"there is no sender":        {func(_ *world, f frontEnd) { f.kill() }, 28 * time.Minute},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, func(w *world) {
				w.do(append(bobWaits, shortOffers)...)
				f := w.start("fe1")
				w.expectNoMail(promptly)
				test.fail(w, f)
				w.do(catLeaves)
				w.pass(test.outage)

				f.stop()
				w.respond(accepted, everyAddress)
				f = w.start("fe1")
				messages := w.receive(promptly)
				for i := 0; len(messages) == 0 && i < 30; i++ { // a refused message waits for its next attempt
					w.pass(time.Minute)
					messages = w.receive(0)
				}
				if len(messages) != 1 {
					w.Fatalf("got %d messages, want the offer", len(messages))
				}

				m, expires := messages[0], w.bobsOffer()
				stated := expires.Add(-5 * time.Hour).Format("15:04") // in Toronto
				if left := expires.Sub(m.Date); left < 5*time.Minute || left > 16*time.Minute || !strings.Contains(m.Text, stated) {
					w.Errorf("the offer lasts another %v, until %s, and the message says:\n%s", left, stated, m.Text)
				}

				w.pass(time.Until(expires) + time.Minute)
				if !w.bobsOffer().IsZero() {
					w.Error("the offer was extended after its message")
				}
				f.expectMissedOffers(0)
			})
		})
	}
}

func TestRefusedAddressExtendsNothing(t *testing.T) {
	for name, result := range map[string]mail.Result{
		"no such user":   noSuchUser,
		"unknown domain": unknownDomain,
		"full mailbox":   {Outcome: mail.Refused, Stage: mail.StageData, Code: 552, Enhanced: "5.2.2"},
		"no reason":      {Outcome: mail.Refused, Stage: mail.StageRecipient, Code: 550},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, func(w *world) {
				w.do(append(bobWaits, shortOffers)...)
				f := w.start("fe1")
				w.respond(result, "bob")
				w.do(catLeaves)
				w.pass(10 * time.Minute)
				if expires := w.bobsOffer(); !expires.IsZero() {
					w.Errorf("the offer lasts until %v", expires)
				}
				w.expectNoMail(promptly)
				f.expectMissedOffers(1)
			})
		})
	}
}

func TestOfferWaitsWhileMailIsPaused(t *testing.T) {
	inWorld(t, func(w *world) {
		w.do(append(bobWaits, shortOffers)...)
		f := w.start("fe1")
		w.expectNoMail(promptly)
		f.stop()
		w.do(catLeaves)
		time.Sleep(time.Hour) // the backup is older than the offer lasts
		w.must(w.fake.Restore())

		f = w.start("fe1")
		w.pass(20 * time.Minute)
		w.expectNoMail(0)
		w.must(f.Start(w.Context(), outbox.Send))
		w.expect(promptly, "bob: A seat is on offer: Talk")
		w.do(commandFor(dems.BookEvent, "bob", "Talk"))
	})
}

func TestOutageAfterARefusalExtendsNothing(t *testing.T) {
	for name, later := range map[string]mail.Result{"server down": serverDown, "quota": overQuota, "deferral": deferredAtData} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, func(w *world) {
				w.do(append(bobWaits, shortOffers)...)
				w.start("fe1")
				w.respond(unknownDomain, "bob")
				w.do(catLeaves)
				w.pass(time.Minute)
				w.respond(later, everyAddress)
				w.pass(10 * time.Minute)
				if expires := w.bobsOffer(); !expires.IsZero() {
					w.Errorf("the offer lasts until %v", expires)
				}
			})
		})
	}
}

func TestStoppingMailKeepsOnlyQueuedOffersWaiting(t *testing.T) {
	for _, isQueued := range []bool{false, true} {
		t.Run(fmt.Sprint("queued: ", isQueued), func(t *testing.T) {
			inWorld(t, func(w *world) {
				w.do(append(bobWaits, shortOffers)...)
				f := w.start("fe1")
				w.expectNoMail(promptly)
				w.respond(serverDown, everyAddress)
				w.cannotReadFeed.Store(!isQueued)
				w.do(catLeaves)
				w.expectNoMail(promptly)

				w.must(f.Stop(w.Context(), ""))
				w.cannotReadFeed.Store(false)
				w.must(f.Start(w.Context(), outbox.Send))
				w.pass(15 * time.Minute)
				if isOpen := !w.bobsOffer().IsZero(); isOpen != isQueued {
					w.Errorf("the offer is open: %t, but its message was queued: %t", isOpen, isQueued)
				}
			})
		})
	}
}

func TestEarlierClosingShortensAnOfferDuringAnOutage(t *testing.T) {
	for name, result := range map[string]mail.Result{"server down": serverDown, "quota": overQuota} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, func(w *world) {
				w.do(append(bobWaits, shortOffers)...)
				w.start("fe1")
				w.expectNoMail(promptly)
				w.respond(result, everyAddress)
				w.do(catLeaves)
				w.pass(11 * time.Minute)

				closes := time.Now().Add(time.Minute).Truncate(time.Second).UTC()
				w.do(update("Talk", dems.Details{Closes: closes}))
				w.expectNoMail(promptly)
				if expires := w.bobsOffer(); !expires.Equal(closes) {
					w.Errorf("the offer lasts until %v, want %v", expires, closes)
				}
			})
		})
	}
}

// The first guests are blamed for a reply that only later turns out to concern everybody.
func TestRefusalOfEverybodyExtendsAnOffer(t *testing.T) {
	inWorld(t, func(w *world) {
		w.do(append(bobWaits, shortOffers)...)
		w.start("fe1")
		w.expectNoMail(promptly)
		w.respond(mail.Result{Outcome: mail.Refused, Stage: mail.StageRecipient, Code: 550}, everyAddress)
		w.do(catLeaves)
		w.expectNoMail(promptly)
		w.fillGala(5)
		w.do(note("Gala", "Parking"))
		w.pass(15 * time.Minute)
		if w.bobsOffer().IsZero() {
			w.Error("the offer has expired")
		}
	})
}
