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

// worstScenes returns the states for BenchmarkWorstCase. Most of their seating plans have MaxPlaces (100,000) seats, in
// various shapes. A step named "serves" gives seats to a waiting list.
func worstScenes() []scene {
	return []scene{
		smallGaps(2, 1), smallGaps(3, 1), smallGaps(3, 2), smallGaps(dems.MaxSeats, 1), chequeredHall(),
		fullStadium(), largestEvent(), largestOrder(), barredList(), longList(), manyHolds(), companions(),
		longSeries(), manyShapes(), longSchedule(), manyEvents(), raiseFromLevel1(),
	}
}

// shorthand only builds commands, so it needs no harness.
var shorthand scenario

func guest(i int) string { return "guest-" + strconv.Itoa(i) }

// A grid has rows of width seats each, with an aisle after every aisleEvery seats. Rows count from 0, and seats from 1.
type grid struct{ rows, width, aisleEvery int }

// gridPlan returns the putPlan for a grid.
func gridPlan(id dems.PlanID, g grid) dems.Command {
	var parts []string
	for first := 1; first <= g.width; first += g.aisleEvery {
		parts = append(parts, strings.TrimSuffix(fmt.Sprint(first, "-", first+g.aisleEvery-1), fmt.Sprint("-", first)))
	}

	lines := make([]dems.PlanRow, g.rows)
	for i := range lines {
		lines[i] = dems.PlanRow{Row: strconv.Itoa(i), Places: strings.Join(parts, "|")}
	}
	return shorthand.plan(id, lines...)
}

// eventForParties returns an event that allows the largest parties.
func eventForParties(name string, capacity uint32, d dems.Details) dems.Command {
	d.SeatsPerCustomer = dems.MaxSeats
	return shorthand.event(name, capacity, d)
}

// apart allows the seats of command not to be adjacent.
func apart(command dems.Command) dems.Command {
	if command.Items == nil {
		command.Apart = true
	}
	for i := range command.OrderItems() {
		(*command.Items)[i].Apart = true
	}
	return command
}

// managerCommand returns a manager's command at an event.
func managerCommand(op dems.Op, event string) dems.Command {
	command := dems.Command{Op: op, By: user(testManager), Event: shorthand.item(event).Event}
	if op == dems.ListBookings || op == dems.ListWaitlist {
		command.Limit = dems.MaxPage
	}
	return command
}

func rebookingTo(op dems.Op, event, target string) dems.Command {
	command := managerCommand(op, event)
	command.To = shorthand.item(target).Event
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

// smallGaps fills the largest hall with parties of party guests, although only gap seats are adjacent anywhere. They
// come from a removed event without a plan ("lawn"), or from the waiting list of an event whose capacity grows ("few").
func smallGaps(party, gap int) scene {
	parties := dems.MaxPlaces/party - 1 // one more party, guest -1, fills "few"
	wanting := func(op dems.Op, i int, event string) dems.Command {
		return apart(shorthand.seats(op, guest(i), fmt.Sprint(event, "*", party)))
	}

	return scene{
		name: fmt.Sprintf("parties of %d in gaps of %d", party, gap),
		build: func(s *stage) {
			s.ok(gridPlan("TOR:chairs", grid{rows: 250, width: 400, aisleEvery: gap}), eventForParties("lawn", dems.MaxPlaces, dems.Details{}))
			s.ok(eventForParties("hall", dems.MaxPlaces, dems.Details{Plan: "TOR:chairs"}))
			s.ok(eventForParties("few", uint32(party), dems.Details{Plan: "TOR:chairs"}), wanting(dems.BookEvent, -1, "few"))
			s.each(parties, func(i int) dems.Command { return wanting(dems.BookEvent, i, "lawn") })
			s.each(parties, func(i int) dems.Command { return wanting(dems.JoinWaitlist, i, "few") })
		},
		steps: []worstStep{
			{command: rebookingTo(dems.RemoveEvent, "lawn", "hall"), minListed: parties},
			{name: "serves", command: eventForParties("few", dems.MaxPlaces, dems.Details{}), minListed: parties},
		},
	}
}

// chequeredHall rebooks pairs into a hall with an aisle after every seat. Better and worse ranks alternate, so each
// seat needs a PlanRow of its own.
func chequeredHall() scene {
	const rows, width = 100, 200
	var lines []dems.PlanRow
	for row := range rows {
		// Rows are centred, so one seat fewer shifts every other row by half a seat. No seat is then directly behind
		// another, and Usher.divide in package seating finds no ideal split that would end its search early.
		for place := range width - row%2 {
			lines = append(lines, dems.PlanRow{Row: strconv.Itoa(row), Places: fmt.Sprint(place, " |"), Rank: uint32(1 + place%2)})
		}
	}

	pairs := len(lines) / 2
	return scene{
		name: "chequered hall",
		build: func(s *stage) {
			s.ok(shorthand.plan("TOR:board", lines...), eventForParties("hall", rows*width, dems.Details{Plan: "TOR:board"}))
			s.ok(eventForParties("lawn", rows*width, dems.Details{}))
			s.each(pairs, func(i int) dems.Command { return shorthand.seats(dems.BookEvent, guest(i), "lawn*2") })
		},
		steps: []worstStep{{command: rebookingTo(dems.RemoveEvent, "lawn", "hall"), minListed: pairs}},
	}
}

// fullStadium has the largest plan, with a checked-in guest on every seat.
func fullStadium() scene {
	const guests = dems.MaxPlaces
	atDoor := func(op dems.Op, ticket int) dems.Command {
		return with(managerCommand(op, "full"), func(c *dems.Command) { c.Ticket = uint64(ticket) })
	}
	var rows []string
	for row := range 2500 {
		rows = append(rows, fmt.Sprintf("/%d/1-40", row))
	}
	exchange := with(shorthand.ticket(dems.ReseatTicket, testManager, 1), func(c *dems.Command) { c.Place, c.Exchange = "/2499/1", true })
	unused := []dems.Command{atDoor(dems.UndoCheckIn, 1)} // makes ticket 1 unused again

	return scene{
		name: "full stadium",
		build: func(s *stage) {
			s.ok(gridPlan("TOR:stadium", grid{rows: 2500, width: 40, aisleEvery: 40}), gridPlan("TOR:other", grid{rows: 2500, width: 40, aisleEvery: 1}))
			s.ok(eventForParties("full", guests, dems.Details{Plan: "TOR:stadium"}), eventForParties("next", guests, dems.Details{Plan: "TOR:other"}))
			s.each(guests, func(i int) dems.Command { return shorthand.bookOrder(guest(i)+"/o", "full*1") })
			s.each(guests, func(i int) dems.Command { return atDoor(dems.CheckIn, i+1) })
		},
		steps: []worstStep{
			{name: "with another plan and date", minListed: guests,
				command: shorthand.event("full", omitCapacity, dems.Details{Plan: "TOR:other", Date: dems.Date{Year: 32, Month: 1, Day: 1}})},
			{name: "blocks all", command: shorthand.event("next", omitCapacity, dems.Details{Blocked: dems.NewPlaceList(rows...)})},
			{command: rebookingTo(dems.RemoveEvent, "full", "next"), minListed: guests},
			{command: rebookingTo(dems.PreviewRemoval, "full", "next"), minListed: guests},
			{name: "all", command: with(managerCommand(dems.CheckOut, "full"), func(c *dems.Command) { c.All = true }), minListed: guests},
			{command: atDoor(dems.UndoCheckIn, 1)},
			{before: unused, command: atDoor(dems.CheckIn, 1)},
			{before: unused, command: shorthand.ticket(dems.ReplaceTicket, testManager, 1)},
			{command: exchange, minListed: 2},
			{command: shorthand.retype(testManager, guests, "")},
			{command: shorthand.ticket(dems.GetTicket, testManager, guests)},
			{command: managerCommand(dems.GetEvent, "full")},
			{command: managerCommand(dems.ListBookings, "full"), minListed: dems.MaxPage},
		},
	}
}

// largestEvent has an order for each seat that an event can have.
func largestEvent() scene {
	const guests = dems.MaxCapacity
	return scene{
		name: "largest event",
		build: func(s *stage) {
			s.ok(eventForParties("full", guests, dems.Details{}), eventForParties("next", guests, dems.Details{}))
			s.each(guests, func(i int) dems.Command { return shorthand.bookOrder(guest(i)+"/o", "full*1") })
		},
		steps: []worstStep{{command: rebookingTo(dems.RemoveEvent, "full", "next"), minListed: guests}},
	}
}

// largestOrder measures orders with the most items and seats. Its plan is one row with an aisle after every seat, so
// every party has to be split.
func largestOrder() scene {
	order := func(holdSeconds uint32, seats int) dems.Command {
		var items string
		for i := range dems.MaxOrderItems {
			items += fmt.Sprintf(" e%d*%d", i, seats)
		}
		return apart(shorthand.putOrder("ann/o", holdSeconds, items))
	}
	most := dems.MaxSeats / dems.MaxOrderItems
	// To split a party, package seating searches 32 seats to either side of a gap (reachedPlaces). This party just fits
	// within that reach.
	const partySize = 2 * 32
	party := func(op dems.Op, event string) dems.Command {
		return apart(shorthand.seats(op, "ann", fmt.Sprint(event, "*", partySize)))
	}
	booked := []dems.Command{party(dems.BookEvent, "e0")}

	return scene{
		name: "largest order",
		build: func(s *stage) {
			s.ok(gridPlan("TOR:row", grid{rows: 1, width: dems.MaxPlaces, aisleEvery: 1}))
			s.each(dems.MaxOrderItems, func(i int) dems.Command {
				return eventForParties(fmt.Sprint("e", i), dems.MaxPlaces, dems.Details{Plan: "TOR:row"})
			})
		},
		steps: []worstStep{
			{name: "new", command: order(bookNow, most)},
			{name: "held grows", before: []dems.Command{order(60, 2)}, command: order(60, most)},
			{name: "booked grows", before: []dems.Command{order(bookNow, 2)}, command: order(bookNow, most)},
			{before: []dems.Command{order(bookNow, most)}, command: shorthand.orderCommand(dems.GetOrder, "ann/o")},
			{command: party(dems.BookEvent, "e0")},
			{command: party(dems.HoldSeat, "e0")},
			{before: []dems.Command{shorthand.seats(dems.BookEvent, "ann", "e0")}, command: shorthand.swap("ann", "e0", "e1")},
			{before: booked, command: shorthand.seats(dems.GetBooking, "ann", "e0"), minListed: partySize},
		},
	}
}

// barredList has the longest waiting list. Everybody on it is at the monthly limit, so a free seat is tried for one
// after the other.
func barredList() scene {
	// There is a party for each category and size, both together and apart. Single guests fill the list, except for one
	// entry that Dan takes in a step.
	const kinds, singles = 2 * dems.MaxCategories * dems.MaxSeats, dems.MaxWaiting - 1 - 2*dems.MaxCategories*dems.MaxSeats
	waiting := func(i int) dems.Command {
		seats := "sold*1/c0"
		if i < kinds {
			seats = fmt.Sprintf("sold*%d/c%d", 1+i/2%dems.MaxSeats, i/2/dems.MaxSeats)
		}
		return with(shorthand.seats(dems.JoinWaitlist, "MTLC:"+guest(i), seats), func(c *dems.Command) { c.Apart = i%2 == 0 })
	}

	return scene{
		name: "barred list",
		build: func(s *stage) {
			s.ok(eventForParties("sold", dems.MaxSeats, dems.Details{Categories: manyCategories(dems.MaxSeats)}))
			s.ok(eventForParties("other", dems.MaxSeats, dems.Details{Categories: "c1=100"}), shorthand.bookOrder("ann/o", "sold*2/c0"))
			s.ok(shorthand.seats(dems.BookEvent, "bob", "sold*97/c1"), shorthand.seats(dems.HoldSeat, "cat", "sold*1/c0")) // 2 + 97 + 1 seats sell it out
			s.each(kinds+singles, waiting)
			s.w.change(s.b, s.m, monthlyLimitChange(new(0)))
		},
		steps: []worstStep{
			{command: shorthand.seats(dems.CancelEvent, "bob", "sold"), minListed: singles},
			{command: shorthand.swap("bob", "sold", "other/c1"), minListed: singles},
			{command: shorthand.seats(dems.ReleaseHold, "cat", "sold"), minListed: singles},
			{command: shorthand.bookOrder("ann/o", "sold*1/c0"), minListed: singles},
			{command: shorthand.orderCommand(dems.CancelOrder, "ann/o"), minListed: singles},
			{command: shorthand.ticket(dems.CancelTicket, testManager, 1), minListed: singles},
			{name: "serves", command: eventForParties("sold", 2*dems.MaxSeats, dems.Details{}), minListed: singles},
			{name: "dismisses", command: shorthand.event("sold", omitCapacity, dems.Details{Categories: "c1=100"}), minListed: singles, before: []dems.Command{
				shorthand.event("sold", omitCapacity, dems.Details{Opens: testTime.Add(time.Minute)}), // so the list is not served
				shorthand.orderCommand(dems.CancelOrder, "ann/o"), shorthand.seats(dems.ReleaseHold, "cat", "sold"),
			}},
			{name: "a hold expires", minListed: singles},
			{command: shorthand.seats(dems.JoinWaitlist, "dan", "sold*1/c0")},
			{command: shorthand.seats(dems.LeaveWaitlist, "MTLC:"+guest(0), "sold")},
			{command: managerCommand(dems.ListWaitlist, "sold"), minListed: dems.MaxPage},
		},
	}
}

// longList has parties that wait for all seats that an event can have.
func longList() scene {
	const parties = dems.MaxCapacity/dems.MaxSeats - 1
	opening := eventForParties("sold", dems.MaxCapacity, dems.Details{Opens: testTime.Add(time.Minute)})
	return scene{
		name: "long list",
		build: func(s *stage) {
			s.ok(eventForParties("sold", dems.MaxSeats, dems.Details{}), shorthand.seats(dems.BookEvent, "ann", "sold*100"))
			s.each(parties, func(i int) dems.Command { return shorthand.seats(dems.JoinWaitlist, guest(i), "sold*100") })
		},
		steps: []worstStep{
			{name: "serves", command: eventForParties("sold", dems.MaxCapacity, dems.Details{}), minListed: parties},
			{name: "sales open", before: []dems.Command{opening}, minListed: parties},
		},
	}
}

// manyHolds has held orders with as many items and places as they can have.
func manyHolds() scene {
	const orders = 5000   // held for two hours, so they outlast the step that lets an hour pass
	const expiring = 4096 // limits.timedWork, the most that one entry releases
	var items string
	for i := range dems.MaxOrderItems {
		items += fmt.Sprintf(" e%d*%d", i, dems.MaxSeats/dems.MaxOrderItems)
	}

	return scene{
		name: "many holds",
		build: func(s *stage) {
			s.ok(gridPlan("TOR:stadium", grid{rows: 1000, width: 100, aisleEvery: 100}))
			s.each(dems.MaxOrderItems, func(i int) dems.Command {
				return eventForParties(fmt.Sprint("e", i), dems.MaxPlaces, dems.Details{Plan: "TOR:stadium"})
			})
			s.each(orders, func(i int) dems.Command { return shorthand.holdOrder(guest(i)+"/o", 2*time.Hour, items) })
			// With the 5 seats of the long order, each of these guests has MaxSeats (100) at one event.
			s.each(expiring, func(i int) dems.Command {
				return shorthand.holdOrder(guest(i)+"/short", time.Minute, fmt.Sprintf("e%d*95", i%dems.MaxOrderItems))
			})
		},
		steps: []worstStep{
			{name: "they expire", minListed: expiring},
			{command: shorthand.removal("e0", dems.CancelBookings), minListed: orders * dems.MaxOrderItems},
		},
	}
}

// companions has guests who sit beside a companion of another category, and a target where none of them can.
func companions() scene {
	// A seam is a seat beside one of another category. Package seating tries up to 1024 of them (maxSeams).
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
			s.ok(shorthand.plan("TOR:before", before...), shorthand.plan("TOR:after", after...))
			s.ok(eventForParties("off", 2*pairs, dems.Details{Plan: "TOR:before"}), eventForParties("next", 2*pairs, dems.Details{Plan: "TOR:after"}))
			s.each(pairs, func(i int) dems.Command { return shorthand.bookOrder(guest(i)+"/o", "off*1/a off*1/b") })
		},
		steps: []worstStep{{command: rebookingTo(dems.RemoveEvent, "off", "next"), minListed: 2 * pairs}},
	}
}

const seriesEvents = 1000

// evening returns an event of a series, which is on the day with that number. For simplicity, it uses 28 days of each
// month, or 336 of each year.
func evening(day int, capacity uint32, d dems.Details) dems.Command {
	d.Title, d.Date = "Hamlet", dems.Date{Year: uint8(31 + day/336), Month: uint8(1 + day/28%12), Day: uint8(1 + day%28)}
	return eventForParties(fmt.Sprint("day", day), capacity, d)
}

// longSeries rebooks guests to many later evenings in a stadium, each with room for two of them. Every guest has a hold
// elsewhere, and every evening has blocked places. That forces the slow path, targets.chooseWithReserved, which visits
// even the full evenings again for each guest.
func longSeries() scene {
	const guests = 10_000
	return scene{
		name: "long series",
		build: func(s *stage) {
			s.ok(gridPlan("TOR:stadium", grid{rows: 1000, width: 100, aisleEvery: 100}), evening(0, guests, dems.Details{}), eventForParties("other", guests, dems.Details{}))
			s.each(seriesEvents, func(i int) dems.Command {
				blocked := []string{"/0/2-100"}
				return evening(1+i, 2, dems.Details{Plan: "TOR:stadium", Blocked: dems.NewPlaceList(blocked...), Categories: "x=1"})
			})
			s.each(guests, func(i int) dems.Command { return shorthand.seats(dems.BookEvent, guest(i), "day0") })
			s.each(guests, func(i int) dems.Command { return shorthand.seats(dems.HoldSeat, guest(i), "other") })
		},
		steps: []worstStep{{command: shorthand.removal("day0", dems.Rebook), minListed: guests}},
	}
}

// manyShapes has guests with different mixes of categories and a hold, and many later evenings without room for them.
// As in longSeries, the holds and the blocked places force the slow path.
func manyShapes() scene {
	const guests, others = 10_000, dems.MaxCategories - 1
	return scene{
		name: "many shapes",
		build: func(s *stage) {
			s.ok(evening(0, dems.MaxCapacity, dems.Details{Categories: manyCategories(dems.MaxCapacity / dems.MaxCategories)}))
			s.ok(gridPlan("TOR:box", grid{rows: 1, width: 2, aisleEvery: 2}), eventForParties("other", guests, dems.Details{}))
			s.each(seriesEvents, func(i int) dems.Command { return evening(1+i, 10, dems.Details{Plan: "TOR:box", Blocked: "/0/1"}) })
			s.each(guests, func(i int) dems.Command {
				// i selects the mix: 1 to 3 seats of some category, 1 to 3 of the last category, and usually one of a
				// third.
				items := fmt.Sprintf("day0*%d/c%d day0*%d/c%d", 1+i/others%3, i%others, 1+i/others/3%3, others)
				if third := i / others / 9 % others; third != i%others {
					items += fmt.Sprint(" day0*1/c", third)
				}
				return shorthand.bookOrder(guest(i)+"/o", items)
			})
			s.each(guests, func(i int) dems.Command { return shorthand.seats(dems.HoldSeat, guest(i), "other") })
		},
		steps: []worstStep{{command: shorthand.removal("day0", dems.Rebook), minListed: guests}},
	}
}

// longSchedule has a customer with the largest party at each evening of a series.
func longSchedule() scene {
	return scene{
		name: "long schedule",
		build: func(s *stage) {
			s.ok(gridPlan("TOR:chairs", grid{rows: 10, width: 10, aisleEvery: 1}))
			s.each(seriesEvents, func(i int) dems.Command { return evening(i, dems.MaxSeats, dems.Details{Plan: "TOR:chairs"}) })
			s.each(seriesEvents, func(i int) dems.Command {
				return apart(shorthand.seats(dems.BookEvent, "ann", fmt.Sprint("day", i, "*100")))
			})
		},
		steps: []worstStep{{
			command:   dems.Command{Op: dems.GetBookingSchedule, By: user(testShop), Customer: shorthand.user("ann")},
			minListed: seriesEvents * dems.MaxSeats,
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
	drawn := gridPlan("TOR:large", grid{rows: 500, width: 200, aisleEvery: 200})
	drawn.Plan.Drawing = &dems.Drawing{Positions: make([]dems.Point, dems.MaxPlaces)}
	listing := dems.Command{Op: dems.ListEventAvailability, By: user(testManager), Event: dems.EventKey{Type: dems.Seminar}}

	return scene{
		name: "many events",
		build: func(s *stage) {
			addCentury(s)
			s.ok(drawn)
		},
		steps: []worstStep{
			{name: "of short rows", command: gridPlan("TOR:large", grid{rows: 25_000, width: 4, aisleEvery: 4})},
			{name: "that keeps its drawing", command: gridPlan("TOR:large", grid{rows: 500, width: 200, aisleEvery: 1})},
			{command: with(shorthand.plan("TOR:large"), func(c *dems.Command) { c.Op = dems.RemovePlan })},
			{command: addType("play", "Play")},
			{command: listing, minListed: 30_000}, // the seminars, rounded down
		},
	}
}

func raiseFromLevel1() scene {
	raise := raiseToLevel(cluster.MaxLevel)
	return scene{name: "level 1", level: cluster.Level1, build: addCentury, steps: []worstStep{{name: "raise", change: raise}}}
}
