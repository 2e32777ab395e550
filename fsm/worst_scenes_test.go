//go:build unix

package fsm

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"dems"
	"dems/cluster"
)

func worstScenes() []scene {
	return []scene{
		smallGaps(2, 1), smallGaps(3, 1), smallGaps(3, 2), smallGaps(dems.MaxSeats, 1), chequeredHall(),
		fullStadium(), largestEvent(), largestOrder(), barredList(), longList(), manyHolds(), companions(),
		longSeries(), manyShapes(), longSchedule(), manyEvents(), raiseFromLevel1(),
	}
}

// box writes the commands of the scenes.
var box till

func guest(i int) string { return "guest-" + strconv.Itoa(i) }

// chairs returns a plan whose rows have an aisle after every few places.
func chairs(id dems.PlanID, rows, width, between int) dems.Command {
	var parts []string
	for first := 1; first <= width; first += between {
		parts = append(parts, strings.TrimSuffix(fmt.Sprint(first, "-", first+between-1), fmt.Sprint("-", first)))
	}

	lines := make([]dems.PlanRow, rows)
	for i := range lines {
		lines[i] = dems.PlanRow{Row: strconv.Itoa(i), Places: strings.Join(parts, "|")}
	}
	return box.plan(id, lines...)
}

// large returns an event that allows the largest parties.
func large(name string, capacity uint32, d dems.Details) dems.Command {
	d.SeatsPerCustomer = dems.MaxSeats
	return box.event(name, capacity, d)
}

func apart(command dems.Command) dems.Command {
	if command.Items == nil {
		command.Apart = true
	}
	for i := range command.OrderItems() {
		(*command.Items)[i].Apart = true
	}
	return command
}

// managing returns a manager's command at an event.
func managing(op dems.Op, event string) dems.Command {
	command := dems.Command{Op: op, By: user(tillManager), Event: box.item(event).Event}
	if op == dems.ListBookings || op == dems.ListWaitlist {
		command.Limit = dems.MaxPage
	}
	return command
}

func moving(op dems.Op, event, target string) dems.Command {
	command := managing(op, event)
	command.To = box.item(target).Event
	return command
}

func with(command dems.Command, change func(*dems.Command)) dems.Command {
	change(&command)
	return command
}

// manyCategories returns as many as an event can have.
func manyCategories(seats int) (categories dems.Categories) {
	var text string
	for i := range dems.MaxCategories {
		text += fmt.Sprintf("c%d=%d,", i, seats)
	}
	categories, _ = dems.ParseCategories(text)
	return categories
}

// smallGaps fills the largest hall with parties that none of its gaps holds.
func smallGaps(party, gap int) scene {
	parties := dems.MaxPlaces/party - 1
	wanting := func(op dems.Op, i int, event string) dems.Command {
		return apart(box.seats(op, guest(i), fmt.Sprint(event, "*", party)))
	}

	return scene{
		name: fmt.Sprintf("parties of %d in gaps of %d", party, gap),
		build: func(s *stage) {
			s.ok(chairs("TOR:chairs", 250, 400, gap), large("lawn", dems.MaxPlaces, dems.Details{}))
			s.ok(large("hall", dems.MaxPlaces, dems.Details{Plan: "TOR:chairs"}))
			s.ok(large("few", uint32(party), dems.Details{Plan: "TOR:chairs"}), wanting(dems.BookEvent, -1, "few"))
			s.each(parties, func(i int) dems.Command { return wanting(dems.BookEvent, i, "lawn") })
			s.each(parties, func(i int) dems.Command { return wanting(dems.JoinWaitlist, i, "few") })
		},
		steps: []worstStep{
			{command: moving(dems.RemoveEvent, "lawn", "hall"), guests: parties},
			{name: "serves", command: large("few", dems.MaxPlaces, dems.Details{}), guests: parties},
		},
	}
}

// chequeredHall moves pairs into single chairs whose ranks alternate, so that each has a line of the plan.
func chequeredHall() scene {
	const rows, width = 100, 200
	var lines []dems.PlanRow
	for row := range rows {
		for place := range width - row%2 { // no chair is right behind another
			lines = append(lines, dems.PlanRow{Row: strconv.Itoa(row), Places: fmt.Sprint(place, " |"), Rank: uint32(1 + place%2)})
		}
	}

	pairs := len(lines) / 2
	return scene{
		name: "chequered hall",
		build: func(s *stage) {
			s.ok(box.plan("TOR:board", lines...), large("hall", rows*width, dems.Details{Plan: "TOR:board"}))
			s.ok(large("lawn", rows*width, dems.Details{}))
			s.each(pairs, func(i int) dems.Command { return box.seats(dems.BookEvent, guest(i), "lawn*2") })
		},
		steps: []worstStep{{command: moving(dems.RemoveEvent, "lawn", "hall"), guests: pairs}},
	}
}

// fullStadium has the largest plan, with a guest on each place who has come in.
func fullStadium() scene {
	const guests = dems.MaxPlaces
	atDoor := func(op dems.Op, ticket int) dems.Command {
		return with(managing(op, "full"), func(c *dems.Command) { c.Ticket = uint64(ticket) })
	}
	var rows []string
	for row := range 2500 {
		rows = append(rows, fmt.Sprintf("/%d/1-40", row))
	}
	exchange := with(box.ticket(dems.ReseatTicket, tillManager, 1), func(c *dems.Command) { c.Place, c.Exchange = "/2499/1", true })
	unused := []dems.Command{atDoor(dems.UndoCheckIn, 1)}

	return scene{
		name: "full stadium",
		build: func(s *stage) {
			s.ok(chairs("TOR:stadium", 2500, 40, 40), chairs("TOR:other", 2500, 40, 1))
			s.ok(large("full", guests, dems.Details{Plan: "TOR:stadium"}), large("next", guests, dems.Details{Plan: "TOR:other"}))
			s.each(guests, func(i int) dems.Command { return box.order(guest(i)+"/o", 0, "full*1") })
			s.each(guests, func(i int) dems.Command { return atDoor(dems.CheckIn, i+1) })
		},
		steps: []worstStep{
			{name: "with another plan and date", guests: guests,
				command: box.event("full", 0, dems.Details{Plan: "TOR:other", Date: dems.Date{Year: 32, Month: 1, Day: 1}})},
			{name: "blocks all", command: box.event("next", 0, dems.Details{Blocked: dems.NewPlaceList(rows...)})},
			{command: moving(dems.RemoveEvent, "full", "next"), guests: guests},
			{command: moving(dems.PreviewRemoval, "full", "next"), guests: guests},
			{name: "all", command: with(managing(dems.CheckOut, "full"), func(c *dems.Command) { c.All = true }), guests: guests},
			{command: atDoor(dems.UndoCheckIn, 1)},
			{before: unused, command: atDoor(dems.CheckIn, 1)},
			{before: unused, command: box.ticket(dems.ReplaceTicket, tillManager, 1)},
			{command: exchange, guests: 2},
			{command: box.ticket(dems.GetTicket, tillManager, guests)},
			{command: managing(dems.GetEvent, "full")},
			{command: managing(dems.ListBookings, "full"), guests: dems.MaxPage},
		},
	}
}

// largestEvent has an order for each seat that an event can have.
func largestEvent() scene {
	const guests = dems.MaxCapacity
	return scene{
		name: "largest event",
		build: func(s *stage) {
			s.ok(large("full", guests, dems.Details{}), large("next", guests, dems.Details{}))
			s.each(guests, func(i int) dems.Command { return box.order(guest(i)+"/o", 0, "full*1") })
		},
		steps: []worstStep{{command: moving(dems.RemoveEvent, "full", "next"), guests: guests}},
	}
}

// largestOrder has parties in halls that are one row of single chairs.
func largestOrder() scene {
	order := func(seconds uint32, seats int) dems.Command {
		var items string
		for i := range dems.MaxOrderItems {
			items += fmt.Sprintf(" e%d*%d", i, seats)
		}
		return apart(box.order("ann/o", seconds, items))
	}
	most := dems.MaxSeats / dems.MaxOrderItems
	party := func(op dems.Op, event string) dems.Command { return apart(box.seats(op, "ann", event+"*64")) }
	booked := []dems.Command{party(dems.BookEvent, "e0")}

	return scene{
		name: "largest order",
		build: func(s *stage) {
			s.ok(chairs("TOR:row", 1, dems.MaxPlaces, 1))
			s.each(dems.MaxOrderItems, func(i int) dems.Command {
				return large(fmt.Sprint("e", i), dems.MaxPlaces, dems.Details{Plan: "TOR:row"})
			})
		},
		steps: []worstStep{
			{name: "new", command: order(0, most)},
			{name: "held grows", before: []dems.Command{order(60, 2)}, command: order(60, most)},
			{name: "booked grows", before: []dems.Command{order(0, 2)}, command: order(0, most)},
			{before: []dems.Command{order(0, most)}, command: box.about(dems.GetOrder, "ann/o")},
			{command: party(dems.BookEvent, "e0")},
			{command: party(dems.HoldSeat, "e0")},
			{before: []dems.Command{box.seats(dems.BookEvent, "ann", "e0")}, command: box.swap("ann", "e0", "e1")},
			{before: booked, command: box.seats(dems.GetBooking, "ann", "e0"), guests: 64},
		},
	}
}

// barredList has the longest waiting list, with every kind of party. The monthly limit bars all on it, so a free seat is
// offered to one after the other.
func barredList() scene {
	const kinds, singles = 2 * dems.MaxCategories * dems.MaxSeats, dems.MaxWaiting - 1 - 2*dems.MaxCategories*dems.MaxSeats
	waiting := func(i int) dems.Command {
		seats := "sold*1/c0"
		if i < kinds {
			seats = fmt.Sprintf("sold*%d/c%d", 1+i/2%dems.MaxSeats, i/2/dems.MaxSeats)
		}
		return with(box.seats(dems.JoinWaitlist, "MTLC:"+guest(i), seats), func(c *dems.Command) { c.Apart = i%2 == 0 })
	}

	return scene{
		name: "barred list",
		build: func(s *stage) {
			s.ok(large("sold", dems.MaxSeats, dems.Details{Categories: manyCategories(dems.MaxSeats)}))
			s.ok(large("other", dems.MaxSeats, dems.Details{Categories: "c1=100"}), box.order("ann/o", 0, "sold*2/c0"))
			s.ok(box.seats(dems.BookEvent, "bob", "sold*97/c1"), box.seats(dems.HoldSeat, "cat", "sold*1/c0"))
			s.each(kinds+singles, waiting)
			s.w.change(s.b, s.m, limitChange(new(0)))
		},
		steps: []worstStep{
			{command: box.seats(dems.CancelEvent, "bob", "sold"), guests: singles},
			{command: box.swap("bob", "sold", "other/c1"), guests: singles},
			{command: box.seats(dems.ReleaseHold, "cat", "sold"), guests: singles},
			{command: box.order("ann/o", 0, "sold*1/c0"), guests: singles},
			{command: box.about(dems.CancelOrder, "ann/o"), guests: singles},
			{command: box.ticket(dems.CancelTicket, tillManager, 1), guests: singles},
			{name: "serves", command: large("sold", 2*dems.MaxSeats, dems.Details{}), guests: singles},
			{name: "dismisses", command: box.event("sold", 0, dems.Details{Categories: "c1=100"}), guests: singles, before: []dems.Command{
				box.event("sold", 0, dems.Details{Opens: testTime.Add(time.Minute)}), // so the list is not served
				box.about(dems.CancelOrder, "ann/o"), box.seats(dems.ReleaseHold, "cat", "sold"),
			}},
			{name: "a hold expires", guests: singles},
			{command: box.seats(dems.JoinWaitlist, "dan", "sold*1/c0")},
			{command: box.seats(dems.LeaveWaitlist, "MTLC:"+guest(0), "sold")},
			{command: managing(dems.ListWaitlist, "sold"), guests: dems.MaxPage},
		},
	}
}

// longList has parties that wait for all seats that an event can have.
func longList() scene {
	const parties = dems.MaxCapacity/dems.MaxSeats - 1
	opening := large("sold", dems.MaxCapacity, dems.Details{Opens: testTime.Add(time.Minute)})
	return scene{
		name: "long list",
		build: func(s *stage) {
			s.ok(large("sold", dems.MaxSeats, dems.Details{}), box.seats(dems.BookEvent, "ann", "sold*100"))
			s.each(parties, func(i int) dems.Command { return box.seats(dems.JoinWaitlist, guest(i), "sold*100") })
		},
		steps: []worstStep{
			{name: "serves", command: large("sold", dems.MaxCapacity, dems.Details{}), guests: parties},
			{name: "sales open", before: []dems.Command{opening}, guests: parties},
		},
	}
}

// manyHolds has held orders with as many items and places as they can have.
func manyHolds() scene {
	const orders = 5000
	var items string
	for i := range dems.MaxOrderItems {
		items += fmt.Sprintf(" e%d*%d", i, dems.MaxSeats/dems.MaxOrderItems)
	}

	return scene{
		name: "many holds",
		build: func(s *stage) {
			s.ok(chairs("TOR:stadium", 1000, 100, 100))
			s.each(dems.MaxOrderItems, func(i int) dems.Command {
				return large(fmt.Sprint("e", i), dems.MaxPlaces, dems.Details{Plan: "TOR:stadium"})
			})
			s.each(orders, func(i int) dems.Command { return box.order(guest(i)+"/o", 7200, items) })
			s.each(4096, func(i int) dems.Command {
				return box.order(guest(i)+"/short", 60, fmt.Sprintf("e%d*95", i%dems.MaxOrderItems))
			})
		},
		steps: []worstStep{
			{name: "they expire", guests: 4096},
			{command: box.removal("e0", dems.CancelBookings), guests: orders * dems.MaxOrderItems},
		},
	}
}

// companions has guests who sit beside a companion of another category, and a target where none of them can.
func companions() scene {
	const pairs, seams = 10_000, 1024
	pair := func(row int, other string, rank uint32) []dems.PlanRow {
		name := strconv.Itoa(row)
		return []dems.PlanRow{{Row: name, Category: "a", Places: "1", Rank: rank}, {Row: name, Category: other, Places: "2"}}
	}

	var before []dems.PlanRow
	for row := range pairs {
		before = append(before, pair(row, "b", 1)...)
	}
	after := []dems.PlanRow{
		{Row: "front", Category: "a", Places: fmt.Sprint("1-", pairs)}, {Row: "far", Category: "b", Places: fmt.Sprint("1-", 2*pairs)},
	}
	for row := range seams { // these stay free, and are tried for every pair
		after = append(after, pair(pairs+row, "c", 2)...)
	}

	return scene{
		name: "companions",
		build: func(s *stage) {
			s.ok(box.plan("TOR:before", before...), box.plan("TOR:after", after...))
			s.ok(large("off", 2*pairs, dems.Details{Plan: "TOR:before"}), large("next", 2*pairs, dems.Details{Plan: "TOR:after"}))
			s.each(pairs, func(i int) dems.Command { return box.order(guest(i)+"/o", 0, "off*1/a off*1/b") })
		},
		steps: []worstStep{{command: moving(dems.RemoveEvent, "off", "next"), guests: 2 * pairs}},
	}
}

const seriesEvents = 1000

// evening returns an event of a series, which is on the day with that number.
func evening(day int, capacity uint32, d dems.Details) dems.Command {
	d.Title, d.Date = "Hamlet", dems.Date{Year: uint8(31 + day/336), Month: uint8(1 + day/28%12), Day: uint8(1 + day%28)}
	return large(fmt.Sprint("day", day), capacity, d)
}

// longSeries has guests with a cart, and many later evenings in a stadium that have room for one of them.
func longSeries() scene {
	const guests = 10_000
	return scene{
		name: "long series",
		build: func(s *stage) {
			s.ok(chairs("TOR:stadium", 1000, 100, 100), evening(0, guests, dems.Details{}), large("other", guests, dems.Details{}))
			s.each(seriesEvents, func(i int) dems.Command {
				blocked := []string{"/0/2-100"}
				return evening(1+i, 2, dems.Details{Plan: "TOR:stadium", Blocked: dems.NewPlaceList(blocked...), Categories: "x=1"})
			})
			s.each(guests, func(i int) dems.Command { return box.seats(dems.BookEvent, guest(i), "day0") })
			s.each(guests, func(i int) dems.Command { return box.seats(dems.HoldSeat, guest(i), "other") })
		},
		steps: []worstStep{{command: box.removal("day0", dems.Rebook), guests: guests}},
	}
}

// manyShapes has guests with different mixes of categories and a cart, and many later evenings without room for them.
func manyShapes() scene {
	const guests, others = 10_000, dems.MaxCategories - 1
	return scene{
		name: "many shapes",
		build: func(s *stage) {
			s.ok(evening(0, dems.MaxCapacity, dems.Details{Categories: manyCategories(dems.MaxCapacity / dems.MaxCategories)}))
			s.ok(chairs("TOR:box", 1, 2, 2), large("other", guests, dems.Details{}))
			s.each(seriesEvents, func(i int) dems.Command { return evening(1+i, 10, dems.Details{Plan: "TOR:box", Blocked: "/0/1"}) })
			s.each(guests, func(i int) dems.Command {
				items := fmt.Sprintf("day0*%d/c%d day0*%d/c%d", 1+i/others%3, i%others, 1+i/others/3%3, others)
				if third := i / others / 9 % others; third != i%others {
					items += fmt.Sprint(" day0*1/c", third)
				}
				return box.order(guest(i)+"/o", 0, items)
			})
			s.each(guests, func(i int) dems.Command { return box.seats(dems.HoldSeat, guest(i), "other") })
		},
		steps: []worstStep{{command: box.removal("day0", dems.Rebook), guests: guests}},
	}
}

// longSchedule has a customer with the largest party at each evening of a series.
func longSchedule() scene {
	return scene{
		name: "long schedule",
		build: func(s *stage) {
			s.ok(chairs("TOR:chairs", 10, 10, 1))
			s.each(seriesEvents, func(i int) dems.Command { return evening(i, dems.MaxSeats, dems.Details{Plan: "TOR:chairs"}) })
			s.each(seriesEvents, func(i int) dems.Command { return apart(box.seats(dems.BookEvent, "ann", fmt.Sprint("day", i, "*100"))) })
		},
		steps: []worstStep{{
			command: dems.Command{Op: dems.GetBookingSchedule, By: user(tillShop), Customer: box.user("ann")},
			guests:  seriesEvents * dems.MaxSeats,
		}},
	}
}

// addCentury adds 100,000 events with short IDs, of which a third are seminars.
func addCentury(s *stage) {
	s.each(100_000, func(i int) dems.Command {
		key := workloadEvent(s.w.cities, i%workloadVariants, i/workloadVariants, 0)
		return dems.Command{Op: dems.AddEvent, By: dems.UserID{City: key.ID.City, Role: dems.Manager, Number: 1}, Event: key, Capacity: 1}
	})
}

// manyEvents has the largest plans beside many events.
func manyEvents() scene {
	drawn := chairs("TOR:large", 500, 200, 200)
	drawn.Plan.Drawing = &dems.Drawing{Positions: make([]dems.Point, dems.MaxPlaces)}
	listing := dems.Command{Op: dems.ListEventAvailability, By: user(tillManager), Event: dems.EventKey{Type: dems.Seminar}}

	return scene{
		name: "many events",
		build: func(s *stage) {
			addCentury(s)
			s.ok(drawn)
		},
		steps: []worstStep{
			{name: "of short rows", command: chairs("TOR:large", 25_000, 4, 4)},
			{name: "that keeps its drawing", command: chairs("TOR:large", 500, 200, 1)},
			{command: with(box.plan("TOR:large"), func(c *dems.Command) { c.Op = dems.RemovePlan })},
			{command: addType("play", "Play")},
			{command: listing, guests: 30_000},
		},
	}
}

func raiseFromLevel1() scene {
	raise := raiseToCatalogue()
	raise.Level = cluster.MaxLevel
	return scene{name: "level 1", level: cluster.Level1, build: addCentury, steps: []worstStep{{name: "raise", change: raise}}}
}
