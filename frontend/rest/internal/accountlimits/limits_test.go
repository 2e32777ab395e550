package accountlimits_test

import (
	"slices"
	"testing"
	"time"

	"dems"
	"dems/frontend/rest/internal/accountlimits"
)

func TestAccountGetsFiftyBookingsADay(t *testing.T) {
	run(t, accountlimits.Config{}, func(s *site) {
		ann := s.account("ann", "ann")
		for range 60 {
			ann.expect(bookNothing, dems.EventNotFound)
		}
		ann.spendBookings(48)
		ticket := ann.expect(withKey(book, "49th"), dems.OK).Party.Ticket
		for range 60 {
			ann.expect(withKey(book, "49th"), dems.OK)
		}
		replace := dems.Command{Op: dems.ReplaceTicket, Party: dems.Party{Ticket: ticket}, Key: "50th"}
		ticket = ann.expect(replace, dems.OK).Tickets[0].Number

		applied := s.nodes.Applied()
		for _, op := range slices.DeleteFunc(dems.Ops(), func(op dems.Op) bool { return !accountlimits.CanBook(op) }) {
			ann.expect(dems.Command{Op: op, Key: "refused"}, dems.AccountLimit)
		}
		if s.nodes.Applied() != applied || s.omitted != 6 {
			t.Errorf("%d refused commands reached the nodes, and the summary has %d, want 0 and 6", s.nodes.Applied()-applied, s.omitted)
		}
		if retry := ann.expect(replace, dems.OK); !retry.Replayed {
			t.Error("the retry of the last booking was executed again")
		}
		ann.expect(dems.Command{Op: dems.CancelTicket, Party: dems.Party{Ticket: ticket}}, dems.OK)

		s.account("bob", "bob").spendBookings(1)
		s.account("regular", "").spendBookings(400)
		time.Sleep(24 * time.Hour / 50)
		ann.spendBookings(1)
		ann.expect(book, dems.AccountLimit)
	})
}

func TestKeyOfARejectedBookingIsNoWayPastTheLimit(t *testing.T) {
	run(t, accountlimits.Config{}, func(s *site) {
		ann := s.account("ann", "ann")
		ann.expect(dems.Command{Op: dems.BookEvent, Key: "invalid"}, dems.InvalidEventID) // the nodes store no key for it
		s.nodes.Fail(dems.Unavailable)
		ann.expect(withKey(book, "unavailable"), dems.Unavailable)
		ann.spendBookings(50)
		ann.expect(withKey(book, "invalid"), dems.AccountLimit)
		ann.expect(withKey(book, "unavailable"), dems.AccountLimit)

		wasConcurrent := false
		s.nodes.beforeLookup = func() {
			ann.expect(withKey(book, "pending"), dems.AccountLimit)
			wasConcurrent = true
		}
		if ann.expect(order("pending", 1), dems.AccountLimit); !wasConcurrent {
			t.Error("the order was not read")
		}
	})
}

func TestUnknownOutcomeCountsOnce(t *testing.T) {
	run(t, accountlimits.Config{}, func(s *site) {
		ann := s.account("ann", "ann")
		hasty := ann.disconnected()
		for range 60 {
			hasty.expect(withKey(book, "retried"), dems.Indeterminate)
		}
		ann.expect(withKey(book, "retried"), dems.OK)
		for range 49 {
			ann.expect(cancel, dems.OK)
			hasty.expect(book, dems.Indeterminate)
		}
		ann.expect(book, dems.AccountLimit)
	})
}

func TestRetryOfALostBookingCountsOnce(t *testing.T) {
	run(t, accountlimits.Config{}, func(s *site) {
		ann := s.account("ann", "ann")
		for range 50 {
			booking := ann.fill(book)
			s.nodes.losesWrites = true
			ann.expect(booking, dems.Indeterminate)
			s.nodes.losesWrites = false
			if ann.expect(booking, dems.OK).Replayed {
				t.Fatal("the first attempt was applied")
			}
			ann.expect(cancel, dems.OK)
		}
		ann.expect(book, dems.AccountLimit)
	})
}

// While a request is on its way to the nodes, a booking with the same key overtakes it.
func TestOverlappingAttemptsCountOnce(t *testing.T) {
	for _, test := range []struct {
		slow dems.Command
		want dems.Code
	}{{book, dems.OK}, {bookNothing, dems.IdempotencyKeyReused}} {
		run(t, accountlimits.Config{}, func(s *site) {
			ann := s.account("ann", "ann")
			for range 40 {
				booking := ann.fill(book)
				s.nodes.beforeWrite = func() {
					s.nodes.beforeWrite = nil
					ann.disconnected().expect(booking, dems.Indeterminate)
				}
				ann.expect(withKey(test.slow, booking.Key), test.want)
				ann.expect(cancel, dems.OK)
			}
			ann.spendBookings(10)
			ann.expect(book, dems.AccountLimit)
		})
	}
}

func TestRetriedCancellationCountsOnce(t *testing.T) {
	run(t, accountlimits.Config{}, func(s *site) {
		ann := s.account("ann", "teacher")
		ticket := ann.expect(order("new", 2), dems.OK).Order.Items[0].Tickets[0].Number
		for range 100 {
			ann.disconnected().expect(dems.Command{Op: dems.CancelTicket, Party: dems.Party{Ticket: ticket}, Key: "one"}, dems.Indeterminate)
		}

		for pupil := range 149 {
			s.account(pupil, "teacher").spendBookings(2)
		}
		ann.expect(withKey(book, "one"), dems.AccountLimit)
	})
}

func TestOrderCanBeRepeatedAndReducedAtTheLimit(t *testing.T) {
	run(t, accountlimits.Config{}, func(s *site) {
		ann := s.account("ann", "ann")
		ann.spendBookings(48)
		for range 10 {
			ann.expect(order("", 3), dems.OK)
		}
		ann.expect(order("", 4), dems.OK)

		ann.expect(order("new", 5), dems.AccountLimit)
		ann.expect(order("", 4), dems.OK)
		ticket := ann.expect(order("new", 3), dems.OK).Order.Items[0].Tickets[0].Number

		// She cancels a ticket after the order was read, so repeating the order books a new one.
		s.nodes.beforeWrite = func() {
			s.nodes.beforeWrite = nil
			ann.expect(dems.Command{Op: dems.CancelTicket, Party: dems.Party{Ticket: ticket}}, dems.OK)
		}
		ann.expect(order("new", 3), dems.OK)
		ann.expect(order("new", 3), dems.AccountLimit)
	})
}

func TestAccountsOfOneMailboxShareTheirLimits(t *testing.T) {
	run(t, accountlimits.Config{}, func(s *site) {
		for pupil := range 100 {
			s.account(pupil, "teacher").spendBookings(3)
		}
		s.account(100, "teacher").expect(book, dems.AccountLimit)

		writes := 0
		for tag := range 100 {
			writes += s.account(200+tag, "script").spendWrites(bookNothing)
		}
		if writes != 700 {
			t.Errorf("the mailbox got %d writes, want 700", writes)
		}
		s.account("bob", "bob").spendBookings(1)
	})
}

func TestCancellingSeatBySeatCountsForTheMailbox(t *testing.T) {
	run(t, accountlimits.Config{}, func(s *site) {
		for tag := range 3 { // each causes 100 emails
			account := s.account(tag, "script")
			tickets := account.expect(order("new", 100), dems.OK).Order.Items[0].Tickets
			for _, ticket := range tickets[:50] {
				account.expect(dems.Command{Op: dems.CancelTicket, Party: dems.Party{Ticket: ticket.Number}}, dems.OK)
			}
			for seats := uint32(49); seats > 0; seats-- {
				account.expect(order("", seats), dems.OK)
			}
		}
		s.account(3, "script").expect(book, dems.AccountLimit)
	})
}

func TestRateOfWritesCountsEachLineAndLargeOrders(t *testing.T) {
	run(t, accountlimits.Config{}, func(s *site) {
		ann := s.account("ann", "ann")
		var lines []dems.Command
		for range 1000 {
			lines = append(lines, ann.fill(dems.Command{Op: dems.GetBookingSchedule}), ann.fill(bookNothing))
		}

		applied := s.nodes.Applied()
		var last error
		for last == nil && len(lines) > 0 {
			replies, err := s.limited.DoSome(ann.ctx, lines)
			lines = lines[len(replies.Results):]
			last = err
		}
		if writes := s.nodes.Applied() - applied; dems.CodeOf(last) != dems.RateLimited || writes != 300 {
			t.Errorf("the batch ended with %v after %d writes, want rate_limited after 300", last, writes)
		}
		time.Sleep(5 * time.Second)
		if writes := ann.spendWrites(bookNothing); writes != 1 {
			t.Errorf("five seconds later, %d writes are allowed, want 1", writes)
		}

		if orders := s.account("bob", "bob").spendWrites(order("new", 990)); orders != 3 {
			t.Errorf("%d orders of 990 seats are allowed, want 3", orders)
		}
	})
}

func TestCancellingWorksBeyondTheRate(t *testing.T) {
	run(t, accountlimits.Config{}, func(s *site) {
		held, full, plain := eventKey("seminar/TORE040135"), eventKey("seminar/TORE050135"), eventKey("seminar/TORE060135")
		for _, event := range []dems.EventKey{held, full, plain} {
			s.addEvent(event, 1, dems.Details{})
		}
		s.account("bob", "bob").expect(dems.Command{Op: dems.BookEvent, Event: full}, dems.OK)
		ann := s.account("ann", "ann")
		ann.expect(dems.Command{Op: dems.HoldSeat, Event: held, Seconds: 600}, dems.OK)
		ann.expect(dems.Command{Op: dems.JoinWaitlist, Event: full}, dems.OK)
		ann.expect(dems.Command{Op: dems.BookEvent, Event: plain}, dems.OK)
		ticket := ann.expect(order("new", 2), dems.OK).Order.Items[0].Tickets[0].Number
		ann.spendWrites(dems.Command{Op: dems.CancelEvent, Event: paid})

		for _, removal := range []dems.Command{
			{Op: dems.ReleaseHold, Event: held}, {Op: dems.LeaveWaitlist, Event: full}, {Op: dems.CancelEvent, Event: plain},
			{Op: dems.CancelTicket, Party: dems.Party{Ticket: ticket}}, {Op: dems.CancelOrder, Party: dems.Party{OrderID: "family"}},
		} {
			ann.expect(removal, dems.OK)
			ann.expect(removal, dems.RateLimited) // there is nothing left to remove
		}

		time.Sleep(5 * 5 * time.Second) // only pays for the five removals
		ann.expect(book, dems.RateLimited)
	})
}

func TestRemovalsThatTheNodesRejectAreLimitedToo(t *testing.T) {
	run(t, accountlimits.Config{}, func(s *site) {
		ann := s.account("ann", "ann")
		s.as(manager, "").expect(dems.Command{Op: dems.BookEvent, Customer: ann.id, Event: paid}, dems.OK)
		if writes := ann.spendWrites(dems.Command{Op: dems.CancelEvent, Event: paid}); writes != 300+100 {
			t.Errorf("%d attempts to cancel a paid ticket reached the nodes, want 400", writes)
		}
	})
}

func TestReadsBeyondTheRateAreAnsweredButNotLogged(t *testing.T) {
	run(t, accountlimits.Config{}, func(s *site) {
		ann := s.account("ann", "ann")
		read := ann.fill(dems.Command{Op: dems.GetBookingSchedule})
		for range 200 {
			_, err := s.limited.Read(ann.ctx, read)
			for lines := []dems.Command{read, read}; err == nil && len(lines) > 0; {
				replies, failure := s.limited.DoSome(ann.ctx, lines)
				lines = lines[len(replies.Results):]
				err = failure
			}
			if err != nil {
				t.Fatal(err)
			}
		}
		if s.nodes.loggedReads != 300 || s.omitted != 300 {
			t.Errorf("of 600 reads, %d were logged and %d summarised, want 300 each", s.nodes.loggedReads, s.omitted)
		}
	})
}

func TestNoLimitsLiftsThem(t *testing.T) {
	run(t, accountlimits.Config{NoLimits: true}, func(s *site) {
		ann := s.account("ann", "ann")
		ann.spendBookings(500)
		ann.expect(dems.Command{Op: dems.HoldSeat, Event: paid, Seconds: 60}, dems.OK)
	})
}

func TestNoPaidHolds(t *testing.T) {
	run(t, accountlimits.Config{NoPaidHolds: true, NoLimits: true}, func(s *site) {
		ann := s.account("ann", "ann")
		hold := dems.Command{Op: dems.HoldSeat, Event: paid, Seconds: 60}
		cart := order("", 1)
		cart.Seconds = 60
		cart.Items = &[]dems.Item{{Event: free, Seats: 1}, {Event: paid, Seats: 1}}
		ann.expect(hold, dems.ForbiddenRole)
		ann.expect(cart, dems.ForbiddenRole)
		if _, err := s.limited.DoSome(ann.ctx, []dems.Command{ann.fill(hold)}); dems.CodeOf(err) != dems.ForbiddenRole {
			t.Errorf("a line of a batch got %v, want forbidden_role", err)
		}

		// The event is added after the front end has looked for it.
		announced := eventKey("seminar/TORE040135")
		s.nodes.beforeWrite = func() {
			s.nodes.beforeWrite = nil
			s.addEvent(announced, 1, dems.Details{Paid: true})
		}
		ann.expect(dems.Command{Op: dems.HoldSeat, Event: announced, Seconds: 60}, dems.EventNotFound)

		s.account("regular", "").expect(hold, dems.OK)
		ann.expect(dems.Command{Op: dems.JoinWaitlist, Event: paid}, dems.ForbiddenRole)
		ann.expect(dems.Command{Op: dems.HoldSeat, Event: free, Seconds: 60}, dems.OK)
	})
}
