package outbox_test

import (
	"testing"
	"time"

	"dems"
	"dems/cluster"
	"dems/frontend/internal/outbox"
)

// letOfferExpire waits for the hour of enableOffers, and releases the hold as the nodes would.
func (w *world) letOfferExpire() {
	time.Sleep(time.Hour)
	w.must(w.fake.EndDue())
}

// outlastExtensions is letOfferExpire for an unsent offer.
func (w *world) outlastExtensions() {
	time.Sleep(dems.MaxOfferExtension)
	w.letOfferExpire()
}

func (f frontEnd) expectMissedOffers(count int) {
	f.w.Helper()
	untold, status := f.untold(event("Talk")), f.status()
	if len(untold) != count || status.Missed != count || status.Waiting+status.Refused+status.Undeliverable != 0 {
		f.w.Fatalf("got %+v and %+v, want %d missed offers", untold, status, count)
	}
	for _, unsent := range untold {
		if unsent.Kind != "offer" || unsent.State != "missed" {
			f.w.Errorf("got %+v, want a missed offer", unsent)
		}
	}
}

// Level 10 extends no offer.
func TestManagersSeeWhoMissedAnOffer(t *testing.T) {
	for name, begin := range map[string]func(w *world, f frontEnd){
		"mail is down":       func(w *world, _ frontEnd) { w.respond(serverDown, everyAddress) },
		"mail is refused":    func(w *world, _ frontEnd) { w.respond(greylisted, everyAddress) },
		"there is no sender": func(_ *world, f frontEnd) { f.stop() },
	} {
		t.Run(name, func(t *testing.T) {
			inLevel10(t, func(w *world) {
				w.do(enableOffers, book("cat", "Talk", 1), book("dan", "Talk", 1))
				w.do(commandFor(dems.JoinWaitlist, "ann", "Talk"), commandFor(dems.JoinWaitlist, "bob", "Talk"))
				f := w.start("fe1")
				w.expectNoMail(promptly)
				begin(w, f)

				w.do(catLeaves)
				w.letOfferExpire() // Ann's
				w.letOfferExpire() // Bob's
				f.stop()
				w.respond(accepted, everyAddress)
				f = w.start("fe2")
				w.expectNoMail(time.Minute)
				f.expectMissedOffers(2)
				f.expectNoProblem()
				w.must(f.Stop(w.Context(), ""))
				w.must(f.Start(w.Context(), "")) // there is nothing to decide

				w.do(putContact("bob", "bobby"), book("ann", "Talk", 1))
				w.expect(promptly, "ann: Your ticket: Talk")
				f.expectMissedOffers(1)

				for _, isRemoved := range []bool{false, true} { // the record is checked daily
					f.stop()
					if isRemoved {
						w.do(dems.Command{Op: dems.RemoveEvent, Event: event("Talk"), Bookings: dems.CancelBookings})
					}
					time.Sleep(25 * time.Hour)
					f = w.start("fe2")
					w.receive(promptly)
					f.expectMissedOffers(map[bool]int{false: 1, true: 0}[isRemoved])
				}
			})
		})
	}
}

func TestMissedOfferSurvivesAnUnreadableFeed(t *testing.T) {
	inWorld(t, func(w *world) {
		w.do(append(bobWaits, enableOffers)...)
		f := w.start("fe1")
		w.respond(serverDown, everyAddress)
		w.slowly(catLeaves)
		f.stop()
		w.outlastExtensions()

		w.respond(accepted, everyAddress)
		w.cannotReadFeed.Store(true)
		f = w.start("fe1")
		w.expectNoMail(promptly)
		w.cannotReadFeed.Store(false)
		w.expectNoMail(time.Minute)
		f.expectMissedOffers(1)
	})
}

func TestOfferThatWasSentOrAnsweredIsNotMissed(t *testing.T) {
	for name, answer := range map[string]commands{
		"sent":      nil,
		"declined":  {commandFor(dems.ReleaseHold, "bob", "Talk")},
		"confirmed": {commandFor(dems.BookEvent, "bob", "Talk")},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, func(w *world) {
				w.do(append(bobWaits, enableOffers)...)
				f := w.start("fe1")
				if answer != nil {
					w.respond(serverDown, everyAddress)
				}
				w.slowly(catLeaves)
				w.do(answer...)
				w.letOfferExpire()
				w.respond(accepted, everyAddress)
				w.receive(time.Minute)
				f.expectMissedOffers(0)
			})
		})
	}
}

func TestUnreadFeedCountsAsUnsent(t *testing.T) {
	inWorld(t, func(w *world) {
		const guests = dems.MaxPage + 100
		w.fillGala(guests)
		sender, other := w.start("fe1"), w.startWithoutMail("fe2")
		w.expectNoMail(promptly)
		sender.stop()
		w.do(remove("Gala"), book("ann", "Talk", 1))

		untold, status := other.untold(event("Gala")), other.status()
		if len(untold) != guests || untold[0].Kind != "removed" || untold[0].State != "waiting" || status.Waiting != guests+1 || status.Incomplete {
			w.Errorf("got %d unsent messages and %+v, want %d about the gala, and one more", len(untold), status, guests)
		}
		if page, err := other.Unsent(w.Context(), dems.EventKey{}, ""); err != nil || len(page.Messages) > dems.MaxPage || page.Next == "" {
			w.Errorf("got %d messages and %v, want a limited first page", len(page.Messages), err)
		}

		if time.Sleep(time.Minute); other.status().Problem == "" {
			w.Error("the status shows no problem")
		}
		other.expectNoProblem()
		time.Sleep(15 * time.Minute)
		other.expectProblem(cluster.MailFailing, "--smtp")

		w.start("fe1")
		w.expectEachTold(guests+1, w.receive(time.Minute))
		other.expectNoProblem()
	})
}

func TestFrontEndWithoutMailRaisesTheAlarmOnlyForNeglectedMessages(t *testing.T) {
	for name, test := range map[string]struct {
		then func(w *world, sender frontEnd)
		want cluster.ProblemCode
	}{
		"a guest has no address": {then: func(w *world, sender frontEnd) {
			sender.stop()
			w.do(book("cat", "Talk", 1))
		}},
		"the sender is slow": {then: func(w *world, _ frontEnd) { w.do(remove("Gala")) }},
		"mail is stopped": {then: func(w *world, sender frontEnd) {
			sender.stop()
			w.do(remove("Gala"))
			w.must(sender.Stop(w.Context(), outbox.Drop))
		}},
		"the sender has died with a backlog": {want: cluster.MailFailing, then: func(w *world, sender frontEnd) {
			w.slowly(remove("Gala"))
			sender.kill()
		}},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, func(w *world) {
				w.perMinute = 1
				w.fillGala(30)
				sender, other := w.start("fe1"), w.startWithoutMail("fe2")
				w.expectNoMail(promptly)
				test.then(w, sender)
				time.Sleep(20 * time.Minute)
				other.expectProblem(test.want, "")
			})
		})
	}
}
