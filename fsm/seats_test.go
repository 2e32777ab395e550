package fsm

import (
	"fmt"
	"testing"
	"time"

	"dems"
)

// In the expected texts, "a*2/box@o1#7" means two seats of event a in the category box, in order o1, from ticket 7 on.
// Tickets are numbered from 1, in the order in which they are booked. scenario_test.go describes the shorthand.

func TestSeatsPerCustomer(t *testing.T) {
	s := level3Scenario(t)
	// Clearing seatsPerCustomer restores the default of one seat.
	s.ok(s.event("a", 9, dems.Details{}), s.event("a", omitCapacity, dems.Details{}, dems.ParamSeatsPerCustomer))
	s.wantCode(dems.TooManySeats, s.seats(dems.BookEvent, "ann", "a*2"))

	s.ok(s.event("a", omitCapacity, dems.Details{SeatsPerCustomer: 3}), s.bookOrder("ann/o1", "a*2"), s.holdOrder("ann/o2", time.Minute, "a*1"))
	s.wantCode(dems.TooManySeats, s.holdOrder("ann/o3", time.Minute, "a*1"))
	for _, op := range []dems.Op{dems.BookEvent, dems.HoldSeat, dems.JoinWaitlist} {
		s.wantCode(dems.TooManySeats, s.by(testManager, s.seats(op, "bob", "a*4")))
	}

	// A lower limit doesn't prevent Ann from confirming what she holds.
	s.ok(s.event("a", omitCapacity, dems.Details{SeatsPerCustomer: 1}), s.bookOrder("ann/o2", "a*1"))
	s.wantExport("ann booking a*2@o1#1#2, ann booking a*1@o2#3")
}

func TestCategoriesCountBesideTheCapacity(t *testing.T) {
	s := level3Scenario(t)
	s.ok(s.event("a", 6, dems.Details{}))
	s.wantCode(dems.UnknownCategory, s.seats(dems.BookEvent, "ann", "a/stalls"))
	s.ok(s.seats(dems.BookEvent, "ann", "a"), s.event("a", omitCapacity, dems.Details{Categories: "box=2,stalls=5"}))

	for _, op := range []dems.Op{dems.BookEvent, dems.HoldSeat, dems.JoinWaitlist} {
		s.wantCode(dems.UnknownCategory, s.seats(op, "bob", "a"))
		s.wantCode(dems.UnknownCategory, s.seats(op, "bob", "a/pit"))
	}
	s.wantCode(dems.EventFull, s.seats(dems.BookEvent, "bob", "a*3/box"))
	s.ok(s.seats(dems.HoldSeat, "bob", "a*2/box"))
	s.wantCode(dems.EventFull, s.seats(dems.BookEvent, "cat", "a*4/stalls")) // the event has only 3 of its 6 seats left
	s.ok(s.seats(dems.BookEvent, "cat", "a*2/stalls"), s.seats(dems.JoinWaitlist, "dan", "a*3/stalls"))

	view := s.view("a")
	// Ann and Cat have booked 1 + 2 seats, Bob holds 2, and Dan waits. Each category is {name booked held available}.
	s.wantText(fmt.Sprint(view.Booked, view.Held, view.Waiting, *view.ByCategory), "3 2 1 [{box 0 2 0} {stalls 2 0 1}]")

	for _, categories := range []dems.Categories{"box=1,stalls=5", "box=2,stalls=1", "stalls=5"} {
		s.wantCode(dems.CapacityBelowBooked, s.event("a", omitCapacity, dems.Details{Categories: categories}))
	}
	s.wantCode(dems.CapacityBelowBooked, s.event("a", omitCapacity, dems.Details{}, dems.ParamCategories))
	s.wantCode(dems.CapacityBelowBooked, s.event("a", 4, dems.Details{}))

	// Releasing Bob's seats makes room for Dan's three, which fills the event.
	s.ok(s.seats(dems.ReleaseHold, "bob", "a"), s.event("a", omitCapacity, dems.Details{Categories: "aisle=1,stalls=7"}))
	s.wantText(*s.view("a").ByCategory, "[{aisle 0 0 0} {stalls 5 0 0}]")
	s.wantExport("ann booking a*1#1, cat booking a*2/stalls#2#3, dan booking a*3/stalls#4#5#6")
}

// The first request breaks every rule. Each step removes one cause, which reveals the next error.
func TestChecksOfSeatsKeepTheirOrder(t *testing.T) {
	s := level3Scenario(t)
	const who = "MTLC:ann"
	s.wantCode(dems.EventNotFound, s.seats(dems.BookEvent, who, "a*3/pit"))
	s.ok(s.event("a", 1, dems.Details{SeatsPerCustomer: 2, Categories: "box=1"}), s.seats(dems.BookEvent, who, "a/box"))
	s.closeSales("a")
	s.change(monthlyLimitChange(new(0)))

	s.wantCode(dems.UnknownCategory, s.seats(dems.BookEvent, who, "a*3/pit"))
	s.wantCode(dems.AlreadyBooked, s.seats(dems.BookEvent, who, "a*3/box"))
	s.ok(s.seats(dems.CancelEvent, who, "a"))
	s.wantCode(dems.SalesClosed, s.seats(dems.BookEvent, who, "a*3/box"))
	s.wantCode(dems.SalesClosed, s.by(testShop, s.seats(dems.BookEvent, who, "a*3/box")))
	s.wantCode(dems.TooManySeats, s.by(testManager, s.seats(dems.BookEvent, who, "a*3/box")))
	s.wantCode(dems.EventFull, s.by(testManager, s.seats(dems.BookEvent, who, "a*2/box")))
	s.wantCode(dems.MonthlyLimit, s.by(testManager, s.seats(dems.BookEvent, who, "a*1/box")))
}

func TestPaidEventsAreBookedByShopsAndManagers(t *testing.T) {
	s := level3Scenario(t)
	s.ok(s.event("paid", 3, dems.Details{Paid: true}), s.event("free", 9, dems.Details{}))
	s.ok(s.seats(dems.HoldSeat, "ann", "paid"), s.seats(dems.BookEvent, "ann", "free"))
	s.wantCode(dems.ForbiddenRole, s.seats(dems.BookEvent, "ann", "paid"))
	s.wantCode(dems.ForbiddenRole, s.swap("ann", "free", "paid"))

	s.ok(s.seats(dems.ReleaseHold, "ann", "paid"), s.by(testShop, s.swap("ann", "free", "paid")))
	s.wantCode(dems.ForbiddenRole, s.swap("ann", "paid", "free"))
	s.wantCode(dems.ForbiddenRole, s.seats(dems.CancelEvent, "ann", "paid"))
	s.wantCode(dems.ForbiddenRole, s.ticket(dems.CancelTicket, "ann", 2))

	s.ok(s.by("bob", s.holdOrder("bob/o", time.Minute, "paid*1")), s.by("bob", s.orderCommand(dems.CancelOrder, "bob/o")))
	s.ok(s.by("bob", s.holdOrder("bob/o", time.Minute, "free*1 paid*2")))
	s.wantRejectedItem(dems.ForbiddenRole, itemIndex(1), s.by("bob", s.bookOrder("bob/o", "free*1 paid*2")))
	s.ok(s.bookOrder("bob/o", "free*1 paid*2"), s.by("bob", s.bookOrder("bob/o", "free*2 paid*2")))
	s.wantRejectedItem(dems.ForbiddenRole, itemIndex(0), s.by("bob", s.bookOrder("bob/o", "paid*1")))
	s.wantRejectedItem(dems.ForbiddenRole, noItem, s.by("bob", s.bookOrder("bob/o", "free*1")))
	s.wantCode(dems.ForbiddenRole, s.by("bob", s.orderCommand(dems.CancelOrder, "bob/o")))

	s.ok(s.seats(dems.JoinWaitlist, "cat", "paid"), s.by(testManager, s.seats(dems.CancelEvent, "ann", "paid")))
	s.wantFact("cat held paid*1 waitlist")
	if schedule, _ := s.schedule("cat"); !schedule.Holds[0].Expires.Equal(s.now.Add(24 * time.Hour)) { // the default for a paid event
		t.Errorf("the offer is %+v", schedule.Holds[0])
	}
}

func TestOneBookingHoldOrWaitForEachCustomerAndEvent(t *testing.T) {
	s := level3Scenario(t)
	s.ok(s.event("a", 20, dems.Details{}), s.seats(dems.BookEvent, "ann", "a*2"), s.bookOrder("bob/o", "a*1"),
		s.holdOrder("cat/o", time.Minute, "a*1"))

	for _, op := range []dems.Op{dems.BookEvent, dems.HoldSeat, dems.JoinWaitlist} {
		s.wantCode(dems.AlreadyBooked, s.seats(op, "ann", "a"))
		s.wantCode(dems.AlreadyBooked, s.seats(op, "bob", "a"))
		s.wantCode(dems.AlreadyHeld, s.seats(op, "cat", "a"))
	}
	s.wantCode(dems.NotHeld, s.seats(dems.ReleaseHold, "cat", "a"))
	s.wantCode(dems.NotBooked, s.seats(dems.CancelEvent, "cat", "a"))
}

func TestSwapMovesSeatsTogether(t *testing.T) {
	s := level3Scenario(t)
	s.ok(s.event("a", 4, dems.Details{}), s.event("b", 9, dems.Details{Categories: "box=2,stalls=3"}),
		s.event("c", 9, dems.Details{SeatsPerCustomer: 2}))
	s.ok(s.seats(dems.BookEvent, "ann", "a*3"), s.bookOrder("bob/o", "a*1"), s.seats(dems.JoinWaitlist, "cat", "a*2"))

	s.wantCode(dems.InOrder, s.swap("bob", "a", "c"))
	s.wantCode(dems.UnknownCategory, s.swap("ann", "a", "b"))
	s.wantCode(dems.EventFull, s.swap("ann", "a", "b/box"))
	s.wantCode(dems.TooManySeats, s.swap("ann", "a", "c"))

	old := s.ticketCode("ann", 1)
	swapped := s.ok(s.swap("ann", "a", "b/stalls"))
	s.wantText(s.partyText(swapped.Booking, swapped.Party), "b*3/stalls#5") // new tickets, after Ann's 1 to 3 and Bob's 4
	s.wantFact("cat booked a*2#8 waitlist")
	s.wantCode(dems.UnknownTicket, s.scan("b", old))
}

func TestFreedSeatsGoToTheFirstInLineThatFits(t *testing.T) {
	s := level3Scenario(t)
	s.ok(s.event("a", 5, dems.Details{Categories: "box=1,stalls=9"}), s.bookOrder("ann/o", "a*1/box a*4/stalls"))
	for i, seats := range []string{"a*3/stalls", "a*1/box", "a*2/stalls", "a*1/stalls", "a*1/stalls"} {
		s.ok(s.seats(dems.JoinWaitlist, fmt.Sprint("w", i+1), seats))
	}

	s.ok(s.ticket(dems.CancelTicket, "ann", 5))
	s.wantFact("o booked a*1/box#1 a*3/stalls#2#3#4, dropped a*1/stalls, w4 booked a*1/stalls#6 waitlist")
	s.ok(s.bookOrder("ann/o", "a*1/box a*1/stalls"))
	s.wantFact("o booked a*1/box#1 a*1/stalls#2, dropped a*2/stalls, w3 booked a*2/stalls#7 waitlist")
	s.ok(s.event("a", 7, dems.Details{}))
	s.wantFact("w5 booked a*1/stalls#9 waitlist")

	s.wantCode(dems.SeatsAvailable, s.seats(dems.JoinWaitlist, "bob", "a*1/stalls"))
	s.wantText(s.ok(s.seats(dems.JoinWaitlist, "bob", "a*2/stalls")).Waits[0].Position, "3") // behind w1 and w2
	s.ok(s.event("a", omitCapacity, dems.Details{Categories: "box=2,stalls=9", OfferSeconds: 60}))
	s.wantFact("w2 held a*1/box waitlist")
	s.ok(s.event("a", 10, dems.Details{}))
	s.wantFact("w1 held a*3/stalls waitlist")

	s.tick(time.Minute)
	s.wantFact("w2 released a*1/box expired, w1 released a*3/stalls expired, bob held a*2/stalls waitlist")
}

func TestTakingSeatsEndsAWait(t *testing.T) {
	for name, take := range map[string]func(scenario) dems.Command{
		"booking": func(s scenario) dems.Command { return s.seats(dems.BookEvent, "ann", "b") },
		"hold":    func(s scenario) dems.Command { return s.seats(dems.HoldSeat, "ann", "b") },
		"swap":    func(s scenario) dems.Command { return s.swap("ann", "a", "b") },
		"order":   func(s scenario) dems.Command { return s.holdOrder("ann/o", time.Minute, "b*1") },
		"removal": func(s scenario) dems.Command { return s.removal("a", dems.Rebook) },
	} {
		t.Run(name, func(t *testing.T) {
			s := level3Scenario(t)
			s.ok(s.event("a", 1, dems.Details{}), s.event("b", 1, dems.Details{}), s.seats(dems.BookEvent, "ann", "a"),
				s.seats(dems.JoinWaitlist, "ann", "b*2"), take(s))
			s.wantEffects(s.effects(), "TORC:ann left order") // the reason is "order", however she got the seat
		})
	}
}

func TestPartiesThatCanNeverFitLeaveTheList(t *testing.T) {
	s := level3Scenario(t)
	s.ok(s.event("a", 1, dems.Details{}), s.seats(dems.BookEvent, "ann", "a"), s.seats(dems.JoinWaitlist, "w1", "a"),
		s.event("a", omitCapacity, dems.Details{Categories: "box=5,stalls=5"}))
	s.wantFact("w1 left a*1 unknown_category")

	s.ok(s.seats(dems.JoinWaitlist, "w2", "a*3/stalls"), s.seats(dems.JoinWaitlist, "w3", "a*1/box"),
		s.seats(dems.JoinWaitlist, "w4", "a*2/stalls"),
		s.event("a", omitCapacity, dems.Details{Categories: "pit=5,stalls=1", SeatsPerCustomer: 2}))
	s.wantFact("w2 left a*3/stalls too_many_seats, w3 left a*1/box unknown_category")
	s.wantExport("ann booking a*1#1, w4 wait a*2/stalls")
}

// The default limit is three foreign events a month, however many seats or orders the customer has at each.
func TestMonthlyLimitCountsEventsOfParties(t *testing.T) {
	s := level3Scenario(t)
	const who = "MTLC:ann"
	for _, name := range []string{"a", "b", "c", "d"} {
		s.ok(s.event(name, 9, dems.Details{}))
	}

	s.wantRejectedItem(dems.MonthlyLimit, itemIndex(3), s.bookOrder(who+"/o1", "a*4 b*4 c*1 d*1"))
	s.ok(s.bookOrder(who+"/o1", "a*4 b*4"), s.holdOrder(who+"/o2", time.Minute, "b*2 c*1"), s.bookOrder(who+"/o1", "a*5 b*4"))
	s.wantCode(dems.MonthlyLimit, s.seats(dems.BookEvent, who, "d"))
	s.wantRejectedItem(dems.MonthlyLimit, itemIndex(1), s.bookOrder(who+"/o1", "a*5 d*1")) // b and c still count, because of o2
	s.ok(s.bookOrder(who+"/o1", "d*1 b*4"))

	s.ok(s.event("b", omitCapacity, dems.Details{Date: dems.Date{Year: 31, Month: 6, Day: 1}}))
	s.wantText(factsOf(t, s.last.Facts)[0].Holders, "[MTLC:ann]")
	s.ok(s.seats(dems.BookEvent, who, "a"))
}

// A shop may use shopShares times as much of the table of idempotency keys as a customer. So it keeps its 90 keys, and
// the customer gets only the remaining 10.
func TestShopHasManySharesOfTheKeys(t *testing.T) {
	s := level3Scenario(t)
	s.machine.limits.keys = 100

	orders := make([]dems.Command, 90)
	for i := range orders {
		orders[i] = withKey(s.orderCommand(dems.CancelOrder, fmt.Sprintf("c%d/o", i)), fmt.Sprint("k", i))
	}
	s.do(orders...)
	s.flood("TORC0001", 200)

	if !s.do(orders[0])[0].Replayed || s.machine.keys.queue(user("TORC0001")).count() != 10 {
		t.Error("one customer has taken keys from a shop")
	}
}
