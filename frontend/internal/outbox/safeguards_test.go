package outbox_test

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"dems"
	"dems/cluster"
	"dems/frontend"
	"dems/internal/mail"
)

// Each record has the caption of about 1.6 kB, so 500 of them would exceed the 256 KiB of a write.
func TestRecordsWithLongCaptionsAreSpreadOverSeveralWrites(t *testing.T) {
	inWorld(t, func(w *world) {
		long := strings.Repeat("🎭", dems.MaxTitleCharacters)
		w.do(update("Gala", dems.Details{Title: long, Venue: long}))
		w.fillGala(300)
		w.start("fe1")
		w.do(remove("Gala"))
		w.expectEachTold(300, w.receive(10*time.Second))
	})
}

// Each refusal postpones 65 records with a long cause. While the sender can't write, they add up to more than a payload.
func TestRefusalsOfManyLettersAreSpreadOverSeveralWrites(t *testing.T) {
	inWorld(t, func(w *world) {
		const guests, letters = 24, 65
		w.fillGala(guests)
		f := w.start("fe1")
		w.expectNoMail(promptly)
		w.setRule(func(_, to string) mail.Result {
			refusal := greylisted
			refusal.Enhanced += to // the same reply for everybody would make the sender back off
			refusal.Reason = strings.Repeat("a long explanation ", 20)
			return refusal
		})
		for range 2 { // the second time, the window for retries is in use as well
			for i := range letters {
				w.do(note("Gala", fmt.Sprint("Note ", i)))
			}
			f.cannotWrite.Store(true)
			w.expectNoMail(10 * time.Second)
			f.cannotWrite.Store(false)
			w.expectNoMail(4 * time.Second)
		}
		if status := f.status(); status.Refused != 2*guests*letters {
			w.Errorf("got %+v, want all letters refused", status)
		}
	})
}

func TestMessageIsNotRepeatedIfTheContactIsSavedDuringItsRetry(t *testing.T) {
	withAnnAtGala(t, func(w *world, _ frontEnd) {
		w.respond(greylisted, "ann")
		w.slowly(note("Gala", "Parking"))
		w.setRule(func(_, _ string) mail.Result {
			w.try(putContact("ann", "anne")) // which moves her refused record back to the waiting lane
			return accepted
		})
		w.expect(time.Minute, "ann: Parking: Gala")
	})
}

// A restore takes back the numbers of the records, too.
func TestMessagesAfterARestoreHaveNewIDs(t *testing.T) {
	var ids []string
	for _, delay := range []time.Duration{0, time.Hour} {
		synctest.Test(t, func(t *testing.T) {
			w := newWorld(t)
			time.Sleep(delay)
			w.start("fe1")
			w.do(book("ann", "Gala", 1))
			ids = append(ids, w.expect(promptly, annsTicket)[0].ID)
		})
	}
	if ids[0] == ids[1] {
		t.Errorf("both messages have the ID %q, so a mailbox would discard the second", ids[0])
	}
}

// withoutHistory is a cluster that was restored from a backup which lacks the changes up to floor.
type withoutHistory struct {
	worldCluster
	floor dems.Position
}

func (c withoutHistory) Changes(ctx context.Context, query frontend.ChangesQuery) (frontend.ChangePage, error) {
	switch {
	case query.Start == frontend.StartOldest:
		query.Start = frontend.StartAfter
		query.After = c.floor
	case query.Start == frontend.StartAfter && query.After.Compare(c.floor) < 0:
		return frontend.ChangePage{}, &dems.Error{Code: dems.HistoryGone}
	}
	return c.worldCluster.Changes(ctx, query)
}

func TestSenderContinuesAfterMissingHistory(t *testing.T) {
	inWorld(t, func(w *world) {
		f := w.start("fe1")
		w.expectNoMail(promptly)
		f.stop()
		w.do(book("bob", "Gala", 1))
		end, err := w.cluster.Changes(w.Context(), frontend.ChangesQuery{Start: frontend.StartRecent, Limit: 1})
		w.must(err)

		w.cluster = withoutHistory{worldCluster: w.cluster, floor: end.After}
		w.do(book("ann", "Gala", 1))
		w.start("fe1")
		w.expect(promptly, annsTicket)
	})
}

// rejectingFeed is a cluster whose change feed rejects the positions in the next queries. The nodes do that if they are
// rolled back between the sender's reads of the outbox and of the feed.
type rejectingFeed struct {
	worldCluster
	rejections atomic.Int32 // how many are still to come, if positive
}

func (c *rejectingFeed) Changes(ctx context.Context, query frontend.ChangesQuery) (frontend.ChangePage, error) {
	if query.Start == frontend.StartAfter && c.rejections.Add(-1) >= 0 {
		return frontend.ChangePage{}, &dems.Error{Code: dems.HistoryGone}
	}
	return c.worldCluster.Changes(ctx, query)
}

func TestProofOfARollbackStopsTheMail(t *testing.T) {
	inWorld(t, func(w *world) {
		f := w.start("fe1")
		w.expectNoMail(promptly)

		f.isRolledBack.Store(true)
		w.do(book("ann", "Gala", 1))
		w.expectNoMail(time.Minute)

		f.isRolledBack.Store(false)
		w.expect(2*time.Second+promptly, annsTicket)
	})
}

func TestRollbackDoesNotRepeatOldMessages(t *testing.T) {
	inWorld(t, func(w *world) {
		feed := &rejectingFeed{worldCluster: w.cluster}
		w.cluster = feed
		w.start("fe1")
		w.do(book("ann", "Gala", 1))
		w.expect(promptly, annsTicket)

		feed.rejections.Store(2) // one for each of the sender's cursors
		w.do(book("bob", "Gala", 1))
		w.expect(promptly, "bob: Your ticket: Gala")
	})
}

func TestRejectedPasswordIsNotTriedForAWholeWindow(t *testing.T) {
	inWorld(t, func(w *world) {
		w.fillGala(30)
		w.start("fe1")
		w.expectNoMail(promptly)
		w.respond(mail.Result{Outcome: mail.ServerFailing, Stage: mail.StageLogin, Code: 535}, everyAddress)
		w.do(remove("Gala"))
		w.expectNoMail(time.Minute)

		w.mu.Lock()
		defer w.mu.Unlock()
		if w.attempts == 0 || w.attempts > 2 { // two connections are open for these messages
			w.Errorf("got %d failed logins for messages, want 1 or 2", w.attempts)
		}
	})
}

// A sender that kept starting deliveries would also keep writing heartbeats for them.
func TestSenderWritesNothingWhileTheMailServerIsDown(t *testing.T) {
	inWorld(t, func(w *world) {
		f := w.start("fe1")
		w.respond(serverDown, everyAddress)
		w.do(book("ann", "Gala", 1))
		w.expectNoMail(promptly)

		var writes atomic.Int64
		f.afterWrite.Store(new(func(dems.Op) { writes.Add(1) }))
		w.expectNoMail(time.Minute)
		if got := writes.Load(); got != 0 {
			w.Errorf("got %d writes during the outage, want none", got)
		}
	})
}

func TestOneGuestsFullMailboxIsRetriedEverMoreRarely(t *testing.T) {
	withAnnAtGala(t, func(w *world, _ frontEnd) {
		w.respond(mail.Result{Outcome: mail.Refused, Stage: mail.StageRecipient, Code: 552, Hint: mail.LimitExceeded}, "ann")
		w.do(note("Gala", "Parking"))
		w.expectNoMail(30 * time.Minute)

		w.mu.Lock()
		defer w.mu.Unlock()
		if w.attempts != 10 { // the pauses of 5 s × n² add up to 24 minutes for n = 1 to 9
			w.Errorf("got %d attempts, want 10", w.attempts)
		}
	})
}

func TestFrontEndsWithTheSameIDDoNotKeepDisplacingEachOther(t *testing.T) {
	inWorld(t, func(w *world) {
		w.perMinute = 60
		w.fillGala(20)
		first := w.start("fe1")
		w.start("fe1")
		w.do(remove("Gala"))
		messages := w.receive(3 * time.Second) // the second process takes over, because it could be a restart of the first

		var writes atomic.Int64
		first.afterWrite.Store(new(func(dems.Op) { writes.Add(1) }))
		if w.expectEachTold(20, append(messages, w.receive(time.Minute)...)); writes.Load() > 0 {
			w.Errorf("the displaced process has written %d times", writes.Load())
		}
	})
}

// postponeLastRecordByAYear writes as a sender would whose clock is a year ahead.
func (w *world) postponeLastRecordByAYear() {
	view, err := w.cluster.Outbox(w.Context(), cluster.OutboxSearch{PerLane: dems.DefaultPage})
	w.must(err)
	messages := slices.DeleteFunc(view.Records, func(r cluster.OutboxRecord) bool { return r.Lane == cluster.SharedLane })
	r := slices.MaxFunc(messages, func(a, b cluster.OutboxRecord) int { return cmp.Compare(a.Number, b.Number) })
	inAYear := uint64(time.Now().AddDate(1, 0, 0).UnixMilli())
	write := cluster.OutboxWrite{Head: view.Head, Moves: []cluster.OutboxMove{{From: r.OutboxKey, Lane: r.Lane, Due: inAYear, Topic: r.Topic}}}
	reply, err := w.cluster.Do(w.Context(), dems.Command{
		Op: dems.WriteOutbox, Time: time.Now(), Payload: new(cluster.Append(nil, &write, cluster.OutboxWriteFields)),
	})
	if err != nil || reply.Result.Code != dems.OK {
		w.Fatal(reply.Result.Code, err)
	}
}

func TestRetryTimeFromAWrongClockIsIgnored(t *testing.T) {
	inWorld(t, func(w *world) {
		f := w.start("fe1")
		w.respond(greylisted, "ann")
		w.slowly(book("ann", "Gala", 1))
		f.stop()
		w.postponeLastRecordByAYear()

		w.respond(accepted, everyAddress)
		w.start("fe1")
		w.expect(promptly, annsTicket)
	})
}

func TestMessageFromAWrongClockPassesARejectedLetter(t *testing.T) {
	withAnnAtGala(t, func(w *world, _ frontEnd) {
		w.rejectAsSpam("Lottery")
		w.do(note("Gala", "Lottery"))
		w.expectNoMail(time.Minute) // three rejections, after which other messages may pass
		w.slowly(moveTo(inJune))    // its record waits for more edits
		w.postponeLastRecordByAYear()
		w.expect(promptly, "ann: New date: Gala")
	})
}

func TestEditFromAWrongClockSettlesInTime(t *testing.T) {
	withAnnAtGala(t, func(w *world, _ frontEnd) {
		edit := moveTo(inJune)
		edit.By = manager
		edit.Time = time.Now().Add(time.Hour)
		reply, err := w.cluster.Do(w.Context(), edit)
		if err != nil || reply.Result.Code != dems.OK {
			w.Fatal(reply.Result.Code, err)
		}
		w.expect(onceSettled, "ann: New date: Gala")
	})
}

// A write marks the offers as missed, but the sender doesn't learn that it has succeeded. The number of records stays the
// same, and the last guest's record is beyond the 24 that each round reads.
func TestSenderNoticesAWriteWhoseResponseWasLost(t *testing.T) {
	inLevel10(t, func(w *world) {
		const guests = 30
		w.do(addEvent("Talk", guests), update("Talk", dems.Details{OfferSeconds: 60, SeatsPerCustomer: guests}), book("cat", "Talk", guests))
		var last string
		for i := range guests {
			last = fmt.Sprint("guest", i)
			w.do(putContact(last, last), commandFor(dems.JoinWaitlist, last, "Talk"))
		}
		f := w.start("fe1")
		w.respond(serverDown, everyAddress)
		w.do(catLeaves)
		w.expectNoMail(time.Minute + promptly)

		f.losesResponses.Store(true)
		w.must(w.fake.EndDue())
		w.expectNoMail(promptly)
		f.losesResponses.Store(false)
		f.expectMissedOffers(guests)

		w.respond(accepted, everyAddress)
		w.do(book(last, "Talk", 1))
		w.expect(time.Minute, last+": Your ticket: Talk")
		f.expectMissedOffers(guests - 1)
	})
}

// slowFeed is a cluster whose change feed returns one change at a time, and takes 10 ms for each.
type slowFeed struct{ worldCluster }

func (c slowFeed) Changes(ctx context.Context, query frontend.ChangesQuery) (frontend.ChangePage, error) {
	time.Sleep(10 * time.Millisecond)
	query.Limit = 1
	return c.worldCluster.Changes(ctx, query)
}

// The new sender finds Bob's offer gone, as if he had answered it, long before it reads in the feed that it has expired.
func TestMissedOfferSurvivesABacklogInTheFeed(t *testing.T) {
	inWorld(t, func(w *world) {
		w.do(append(bobWaits, enableOffers)...)
		f := w.start("fe1")
		w.respond(serverDown, everyAddress)
		w.slowly(catLeaves)
		f.stop()
		w.fillGala(100)
		w.outlastExtensions()

		w.respond(accepted, everyAddress)
		w.cluster = slowFeed{w.cluster}
		f = w.start("fe1")
		w.expectNoMail(10 * time.Second)
		f.expectMissedOffers(1)
	})
}
