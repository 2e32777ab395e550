package outbox_test

import (
	"fmt"
	"testing"

	"dems"
)

func TestAudienceCountsTheWaitingGuestsWhoAreNotTold(t *testing.T) {
	for name, offers := range map[string]dems.Details{
		"an event with offers":            {OfferSeconds: 3600},
		"a paid event, which always does": {Paid: true},
	} {
		t.Run(name, func(t *testing.T) {
			inLevel10(t, func(w *world) {
				w.do(addEvent("Play", 4), update("Play", offers))
				w.do(book("cat", "Play", 1), book("dan", "Play", 1))
				w.do(held(commandFor(dems.HoldSeat, "fay", "Play")), held(order("gus", 1, "Play"))) // these holds are no offers
				for _, name := range []string{"ann", "bob", "eve"} {
					w.do(commandFor(dems.JoinWaitlist, name, "Play"))
				}
				w.do(commandFor(dems.CancelEvent, "cat", "Play")) // Ann gets an offer
				f := w.start("fe1")

				audience, err := f.Audience(w.Context(), event("Play"))
				if err != nil || audience.Waiting != 3 || audience.Recipients != 0 || fmt.Sprint(audience.UnreachableIDs) != "[TORC:dan]" {
					w.Errorf("got %+v, %v, want Ann, Bob and Eve waiting, and only Dan with a ticket", audience, err)
				}
				removal, err := f.RemovalAudience(w.Context(), event("Play"))
				if err != nil || removal.Waiting != 0 {
					w.Errorf("got %+v, %v for a removal, of which the waiting list is told", removal, err)
				}
			})
		})
	}
}

func TestAudienceOfAnEventWithManyHoldsTakesFewReads(t *testing.T) {
	inLevel10(t, func(w *world) {
		const holders = 300
		w.do(update("Gala", dems.Details{Paid: true}))
		for i := range holders {
			w.do(held(commandFor(dems.HoldSeat, fmt.Sprint("guest", i), "Gala")))
		}
		f := w.startWithoutMail("fe1")

		audience, err := f.Audience(w.Context(), event("Gala"))
		if reads := f.reads.Load(); err != nil || audience.Waiting != holders || reads > 10 {
			w.Errorf("got %+v, %v after %d reads, want every holder counted, with at most 10 reads", audience, err, reads)
		}
	})
}
