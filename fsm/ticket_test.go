package fsm

import (
	"bytes"
	"fmt"
	"strings"
	"testing"
	"time"

	"dems"
	"dems/cluster"
)

// In the expected texts, "a*2/box@o1#7" means two seats of event a in the category box, in order o1, from ticket 7 on.
// "!" marks a ticket that is checked in. Tickets are numbered from 1, in the order in which they are booked.

func TestBookingsFromBeforeLevel3AreTickets(t *testing.T) {
	s := scenario{level2Harness(t)}
	s.do(putEvent(show, 1, dems.Details{}), commandBy(dems.BookEvent, "TORC0001", show), commandBy(dems.JoinWaitlist, "TORC0002", show))
	list := dems.Command{Op: dems.ListWaitlist, By: user(testManager), Event: key("seminar", "TORM100519"), Limit: 9}
	reads := []dems.Command{commandBy(dems.GetBookingSchedule, "TORC0001", show), commandBy(dems.GetBooking, "TORC0001", show), list}

	var before []string
	for _, read := range reads {
		result, _ := s.query(dems.OK, read)
		before = append(before, fmt.Sprint(result))
	}

	s.change(raiseToLevel(cluster.Level3))
	for i, read := range reads {
		if result, version := s.query(dems.OK, read); fmt.Sprint(result) == before[i] || version != s.index {
			t.Errorf("after the raise at %d, %s has version %d: %+v", s.index, read.Op, version, result)
		}
	}

	s.ok(dems.Command{Op: dems.CheckIn, By: user(testDoor), Event: list.Event, Code: s.ticketCode("TORC0001", 1)})
	s.ok(s.ticket(dems.CancelTicket, testManager, 1))
	s.wantEffects(s.effects(), "TORC0002 booked waitlist")
}

func TestScheduleHasEachEventOnceWithItsTickets(t *testing.T) {
	s := level3Scenario(t)
	s.ok(s.event("a", 9, dems.Details{Categories: "box=9,stalls=9"}), s.event("b", 9, dems.Details{}))
	ordered := s.ok(s.bookOrder("ann/o1", "b*1 a*2/box"))
	s.ok(s.bookOrder("ann/o2", "a*1/stalls"), s.holdOrder("ann/o3", time.Minute, "a*1/stalls a*2/box"))

	schedule, _ := s.schedule("ann")
	var parts []string
	for _, t := range schedule.Tickets {
		parts = append(parts, s.partyText(t.Event, dems.Party{Seats: 1, Category: t.Category, OrderID: t.OrderID, Ticket: t.Number}))
	}
	for _, h := range schedule.Holds {
		parts = append(parts, s.partyText(h.Event, h.Party))
	}
	s.wantText(parts, "[a*1/box@o1#2 a*1/box@o1#3 a*1/stalls@o2#4 b*1@o1#1 a*1/stalls@o3 a*2/box@o3]")
	s.wantText(fmt.Sprint(len(schedule.Bookings), len(schedule.Captions)), "2 2") // one each for a and b

	booking, _ := s.query(dems.OK, s.seats(dems.GetBooking, "ann", "b"))
	if code := ordered.Order.Items[0].Tickets[0].Code; code != s.ticketCode("ann", 1) || code != booking.Tickets[0].Code {
		t.Error("order, schedule and booking have different codes")
	}
}

func TestGuestListHasALineASeat(t *testing.T) {
	s := level3Scenario(t)
	s.ok(s.event("a", 9, dems.Details{Categories: "box=9"}), s.bookOrder("ann/o", "a*2/box"),
		s.seats(dems.BookEvent, "bob", "a/box"), s.holdOrder("cat/p", time.Minute, "a*3/box"), s.seats(dems.HoldSeat, "dan", "a/box"))
	s.ok(s.scan("a", s.ticketCode("ann", 2)))

	// A line has the customer, the category, the order if any, and the ticket or the time that the hold has left.
	for held, want := range map[bool]string{
		false: "ann box o #1, ann box o #2!, bob box  #3",
		true:  "cat box p 1m0s, cat box p 1m0s, cat box p 1m0s, dan box  10m0s",
	} {
		for limit := 1; limit <= 4; limit++ {
			list := dems.Command{Op: dems.ListBookings, By: user(testManager), Event: s.item("a").Event, Limit: limit, OnlyHeld: held}

			var lines []string
			for more := true; more; more = list.After != 0 {
				page, _ := s.query(dems.OK, list)
				for _, guest := range page.Seats {
					last := s.ticketsText([]dems.Ticket{{Number: guest.Number, CheckedIn: guest.CheckedIn}})
					if held {
						last = guest.Expires.Sub(s.now).String()
					}
					lines = append(lines, fmt.Sprint(guest.Customer.Name, " ", guest.Category, " ", guest.OrderID, " ", last))
				}
				list.After = page.Next
			}
			s.wantText(strings.Join(lines, ", "), want)
		}
	}
}

func TestGuestListAndCancellationSayWhichPartiesAreSplit(t *testing.T) {
	s := level4Scenario(t)
	s.raiseTo(cluster.Level5)
	s.ok(s.plan("TOR:main", dems.PlanRow{Places: "1-9"}), s.plan("TOR:aisle", dems.PlanRow{Places: "1-4 | 5-9"}))
	s.ok(s.event("a", 9, dems.Details{Plan: "TOR:main"}))
	order := func(name string, holdSeconds uint32, places ...string) dems.Command {
		put := s.putOrder(name, holdSeconds, fmt.Sprint("a*", len(places)))
		(*put.Items)[0].Places = dems.NewPlaceList(places...)
		return put
	}
	bob := s.seats(dems.BookEvent, "bob", "a*2")
	bob.Places = dems.NewPlaceList("//4", "//5")
	s.ok(order("ann/o", bookNow, "//1", "//3"), order("ann/p", bookNow, "//2"), bob, order("ann/q", 60, "//7", "//9"))

	var last uint64
	// expect checks which seats the guest list marks as split, and that its version has grown.
	expect := func(want string) {
		t.Helper()
		var split []string
		before := last
		for _, held := range []bool{false, true} {
			list := dems.Command{Op: dems.ListBookings, By: user(testManager), Event: s.item("a").Event, Limit: 1, OnlyHeld: held}
			for more := true; more; more = list.After != 0 {
				page, version := s.query(dems.OK, list)
				if page.Seats[0].Split {
					split = append(split, page.Seats[0].Place)
				}
				if version <= before {
					t.Errorf("the version is %d after %d", version, before)
				}
				list.After, last = page.Next, version
			}
		}
		s.wantText(strings.Join(split, " "), want)
	}

	expect("") // guest lists show this only from level 6 on
	s.raiseTo(cluster.Level6)
	expect("//1 //3 //7 //9")
	s.ok(s.event("a", 9, dems.Details{Plan: "TOR:aisle"}))
	expect("//1 //3 //4 //5 //7 //9") // the aisle separates Bob's seats

	if cancelled := s.ok(s.seats(dems.CancelEvent, "bob", "a")); !cancelled.Party.Split {
		t.Errorf("the cancellation shows %+v", cancelled.Party)
	}
}

func TestOnlyAManagerCancelsATicketThatIsCheckedIn(t *testing.T) {
	for name, end := range map[string]func(scenario) dems.Command{
		"ticket": func(s scenario) dems.Command { return s.ticket(dems.CancelTicket, "ann", 1) },
		"event":  func(s scenario) dems.Command { return s.seats(dems.CancelEvent, "ann", "a") },
		"swap":   func(s scenario) dems.Command { return s.swap("ann", "a", "c") },
		"order":  func(s scenario) dems.Command { return s.orderCommand(dems.CancelOrder, "ann/o") },
	} {
		t.Run(name, func(t *testing.T) {
			s := level3Scenario(t)
			s.do(s.event("a", 9, dems.Details{}), s.event("b", 9, dems.Details{}), s.event("c", 9, dems.Details{}),
				s.seats(dems.BookEvent, "ann", "a*2"), s.bookOrder("ann/o", "b*1"))
			s.ok(s.scan("a", s.ticketCode("ann", 1)), s.scan("b", s.ticketCode("ann", 3)))

			s.wantCode(dems.AlreadyCheckedIn, s.by("ann", end(s)))
			s.wantCode(dems.AlreadyCheckedIn, s.by(testShop, end(s)))
			s.ok(s.by("MTLM0001", end(s)))
			s.wantText(s.view("a").CheckedIn+s.view("b").CheckedIn+s.view("c").CheckedIn, "1") // one of the two check-ins is gone
		})
	}
}

func TestCancelTicket(t *testing.T) {
	s := level3Scenario(t)
	s.ok(s.event("a", 9, dems.Details{}), s.bookOrder("ann/o", "a*2"))
	s.wantCode(dems.UnknownTicket, s.ticket(dems.CancelTicket, "bob", 1))
	s.wantCode(dems.UnknownTicket, s.ticket(dems.CancelTicket, testShop, 1<<63)) // far beyond any ticket number
	s.wantCode(dems.ForbiddenRole, s.ticket(dems.CancelTicket, testDoor, 1))

	cancelled := s.ok(s.ticket(dems.CancelTicket, "ann", 1)).Tickets[0]
	if cancelled != (dems.Ticket{Number: 1, Event: s.item("a").Event, Customer: s.user("ann"), OrderID: "o"}) {
		t.Errorf("the answer is %+v", cancelled)
	}
	s.wantCode(dems.UnknownTicket, s.ticket(dems.CancelTicket, "ann", 1))

	s.ok(s.ticket(dems.CancelTicket, testShop, 2))
	s.wantFact("o cancelled, dropped a*1")
	s.wantOrder(s.ok(s.bookOrder("ann/o", "a*1")), "o booked a*1#3")
}

// TestTicketIsFoundAmongManyEvents has two events whose numbers end with the same 16 bits, which is all that the ticket
// index stores. Each has one ticket, with the same number as the event.
func TestTicketIsFoundAmongManyEvents(t *testing.T) {
	var m Machine
	for number := range uint32(1<<16 + 2) {
		e := &event{number: number}
		m.events.Add(e)
		if number%(1<<16) == 1 {
			e.bookings.Set(uint64(number), seat{})
			m.tickets.add(uint64(number), e)
		}
	}

	for _, number := range []uint32{1, 1<<16 + 1} {
		if g, found := m.findTicket(uint64(number)); !found || g.event.number != number {
			t.Errorf("ticket %d is not found", number)
		}
	}
}

func TestTicketIsCheckedInOnce(t *testing.T) {
	s := level3Scenario(t)
	s.ok(s.event("a", 9, dems.Details{}), s.event("b", 9, dems.Details{}), s.bookOrder("ann/o", "a*2"))
	code, cancelled := s.ticketCode("ann", 1), s.ticketCode("ann", 2)
	s.ok(s.ticket(dems.CancelTicket, "ann", 2))

	forged := code
	forged[3] ^= 1
	s.wantCode(dems.UnknownTicket, s.scan("a", forged))
	s.wantCode(dems.UnknownTicket, s.scan("a", cancelled))
	s.wantCode(dems.EventNotFound, s.scan("none", code))
	s.wantText(s.wantCode(dems.WrongEvent, s.scan("b", code)).Tickets, "[]")
	s.wantCode(dems.ForbiddenCity, s.by("MTLD:gate", s.scan("a", code)))
	s.wantCode(dems.ForbiddenRole, s.by(testShop, s.scan("a", code)))

	_, before := s.schedule("ann")
	second := s.by(testManager, s.scan("a", code))
	second.Time = s.now.Add(time.Second)
	results := s.do(s.scan("a", code), second)

	want := dems.Ticket{
		Number: 1, Event: s.item("a").Event, Customer: s.user("ann"), OrderID: "o", CheckedIn: s.now, By: user(testDoor),
	}
	s.wantText(fmt.Sprint(results[0].Outcome, " ", results[1].Code), "checkedIn already_checked_in")
	if _, after := s.schedule("ann"); results[0].Tickets[0] != want || results[1].Tickets[0] != want || after <= before {
		t.Errorf("the scans give %+v, and the schedule goes from version %d to %d", results, before, after)
	}
	s.wantExport("ann booking a*1@o#1!")

	undo := s.ticket(dems.UndoCheckIn, testDoor, 1)
	undo.Event = s.item("b").Event
	s.wantCode(dems.NotCheckedIn, undo)
	undo.Event = s.item("a").Event
	s.wantText(s.ok(undo).Outcome, "undone")
	s.wantCode(dems.NotCheckedIn, undo)
	s.wantText(s.view("a").CheckedIn, "0")
	s.ok(s.scan("a", code))
}

func TestCodesAreInNoFactOrExport(t *testing.T) {
	s := level3Scenario(t)
	s.ok(s.event("a", 9, dems.Details{}), s.bookOrder("ann/o", "a*2"))
	code := s.ticketCode("ann", 1)
	s.do(s.scan("a", code), s.scan("a", code), s.bookOrder("ann/o", "a*3"), s.ticket(dems.CancelTicket, "ann", 2))

	if bytes.Contains(s.machine.History().Tail, code[:]) {
		t.Error("the history has a code")
	}
	for _, fact := range factsOf(t, s.machine.History().Tail) {
		for _, o := range fact.Orders {
			for _, ticket := range o.Items[0].Tickets {
				if ticket.Code != (dems.TicketCode{}) {
					t.Errorf("the fact at %v has the code of ticket %d", fact.ID, ticket.Number)
				}
			}
		}
	}
	for line := range s.machine.Picture().Export(allCities) {
		if line.Tickets != nil && (*line.Tickets)[0].Code != (dems.TicketCode{}) {
			t.Error("the export has a code")
		}
	}
}

func TestCodesDependOnTheSecret(t *testing.T) {
	codeWith := func(secret byte) dems.TicketCode {
		s, raise := scenario{newHarness(t)}, raiseToLevel(cluster.Level3)
		raise.Secret[15] = secret
		s.change(raise)
		s.ok(s.event("a", 9, dems.Details{}), s.bookOrder("ann/o", "a*1"))
		return s.ticketCode("ann", 1)
	}

	// Tickets are printed, so their codes must never change. This is the recorded code of ticket 1 with that secret.
	s := level3Scenario(t)
	s.wantText(codeWith(1), "ETGRN6CWD7XWE4D6QTKT57WWL4")
	if codeWith(2) == codeWith(1) {
		t.Error("two secrets give one code")
	}
}

func TestRestoredClusterKeepsOldCodesAndNeverRepeatsLaterOnes(t *testing.T) {
	s := level3Scenario(t)
	s.ok(s.event("a", 9, dems.Details{}), s.bookOrder("ann/o", "a*1"))
	kept := s.ticketCode("ann", 1)
	s.ok(s.event("a", omitCapacity, dems.Details{Date: dems.Date{Year: 32, Month: 1, Day: 1}})) // a new date keeps the code too

	// The old cluster continues after the backup, and sells ticket 2. The restored cluster sells that number again.
	former := scenario{new(*s.harness)}
	former.restart()
	former.ok(former.bookOrder("bob/o", "a*1"))
	lost := former.ticketCode("bob", 2)

	s.restore()
	s.ok(s.bookOrder("cat/o", "a*1"))
	s.restore() // again, before the first restored cluster got a key for its codes
	if early := s.ticketCode("cat", 2); early != (dems.TicketCode{}) {
		t.Errorf("before its raise the restored cluster issues %s", early)
	}
	s.wantCode(dems.UnknownTicket, s.scan("a", lost))

	raise := raiseToLevel(cluster.Level3)
	raise.Cluster, raise.Secret = cluster.ID{2}, [16]byte{7}
	s.change(raise)
	_, version := s.query(dems.OK, s.orderCommand(dems.GetOrder, "cat/o"))
	if version != s.index || s.ticketCode("ann", 1) != kept {
		t.Errorf("after the raise at %d the order has version %d, or an old ticket another code", s.index, version)
	}

	s.wantCode(dems.UnknownTicket, s.scan("a", lost))
	s.ok(s.scan("a", kept), s.scan("a", s.ticketCode("cat", 2)))
}
