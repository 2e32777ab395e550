package fsm

import (
	"bytes"
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"dems"
	"dems/cluster"
)

// scenario is a harness that builds commands from a shorthand:
//
//	"hamlet"            the event seminar/TOR:hamlet
//	"hamlet*2/stalls"   two of its seats, in the category stalls
//	"ann"               the customer TORC:ann; a full ID such as "MTLC:ann" works too
//	"ann/o1"            her order o1
//
// Expected texts add "@o1" for the order, "#7" for a ticket, and "#7!" for one that is checked in. Tickets are numbered
// from 1, in the order in which they are booked.
//
// Methods such as event and bookOrder only return a command. ok, wantCode and try apply it.
type scenario struct{ *harness }

const (
	testShop    = "TORS:web"
	testManager = "TORM0001"
	testDoor    = "TORD:gate"
)

// level3Scenario returns a scenario at level 3.
func level3Scenario(t testing.TB) scenario { return scenario{level3Harness(t)} }

func (scenario) user(name string) dems.UserID {
	if id, isWhole := dems.ParseUserID(name); isWhole {
		return id
	}
	return user("TORC:" + name)
}

// item parses seats such as "hamlet*2/stalls". Without a number, Seats is 0.
func (scenario) item(text string) dems.Item {
	rest, category, _ := strings.Cut(text, "/")
	name, count, _ := strings.Cut(rest, "*")
	seats, _ := strconv.Atoi(count)
	if !strings.Contains(name, ":") {
		name = "TOR:" + name
	}
	return dems.Item{Event: key("seminar", name), Seats: uint32(seats), Category: category}
}

// event returns an addEvent, which creates or updates an event. Unless capacity is omitCapacity, the date defaults to
// 2031-05-10, and the seats per customer to 10.
func (s scenario) event(name string, capacity uint32, d dems.Details, cleared ...dems.Parameter) dems.Command {
	if capacity > 0 && d.Date == (dems.Date{}) {
		d.Date = dems.Date{Year: 31, Month: 5, Day: 10}
	}
	if capacity > 0 && d.SeatsPerCustomer == 0 {
		d.SeatsPerCustomer = 10
	}

	event := s.item(name).Event
	return dems.Command{
		Op: dems.AddEvent, By: user(event.ID.City.String() + "M0001"), Event: event, Capacity: capacity,
		Patch: dems.NewPatch(d, cleared...),
	}
}

// seats returns a command that a customer sends for seats, such as "hamlet*2". A hold lasts ten minutes.
func (s scenario) seats(op dems.Op, customer, seats string) dems.Command {
	wanted := s.item(seats)
	command := dems.Command{Op: op, By: s.user(customer), Customer: s.user(customer), Event: wanted.Event}
	command.Seats, command.Category = wanted.Seats, wanted.Category
	if op == dems.HoldSeat {
		command.Seconds = 600
	}
	return command
}

func (s scenario) swap(customer, old, seats string) dems.Command {
	command := s.seats(dems.SwapEvent, customer, seats)
	command.OldEvent = s.item(old).Event
	return command
}

// orderCommand returns a shop's command for an order, which is written as in "ann/o1".
func (s scenario) orderCommand(op dems.Op, order string) dems.Command {
	customer, id, _ := strings.Cut(order, "/")
	return dems.Command{Op: op, By: user(testShop), Customer: s.user(customer), Party: dems.Party{OrderID: id}}
}

// bookOrder returns a shop's putOrder that books items, as in bookOrder("ann/o1", "hamlet*2 lear*1"). If the order exists,
// the items replace those that it has.
func (s scenario) bookOrder(order, items string) dems.Command {
	return s.putOrder(order, bookNow, items)
}

// holdOrder is like bookOrder, but only holds the seats for the given time.
func (s scenario) holdOrder(order string, holdFor time.Duration, items string) dems.Command {
	return s.putOrder(order, uint32(holdFor/time.Second), items)
}

// bookNow is the hold time, in seconds, of an order that books its seats instead of holding them.
const bookNow = 0

// putOrder returns a shop's putOrder. It holds the seats for that many seconds, unless seconds is bookNow.
func (s scenario) putOrder(order string, seconds uint32, items string) dems.Command {
	var list []dems.Item
	for text := range strings.FieldsSeq(items) {
		list = append(list, s.item(text))
	}

	command := s.orderCommand(dems.PutOrder, order)
	command.Items, command.Seconds = &list, seconds
	return command
}

func (s scenario) ticket(op dems.Op, by string, number uint64) dems.Command {
	return dems.Command{Op: op, By: s.user(by), Party: dems.Party{Ticket: number}}
}

func (s scenario) scan(event string, code dems.TicketCode) dems.Command {
	return dems.Command{Op: dems.CheckIn, By: user(testDoor), Event: s.item(event).Event, Code: code}
}

func (s scenario) removal(event string, policy dems.BookingPolicy) dems.Command {
	return dems.Command{Op: dems.RemoveEvent, By: user(testManager), Event: s.item(event).Event, Bookings: policy}
}

// by returns a command as another user sends it.
func (s scenario) by(name string, command dems.Command) dems.Command {
	command.By = s.user(name)
	return command
}

// wantCode tries a command and checks its code.
func (s scenario) wantCode(code dems.Code, command dems.Command) dems.Result {
	s.t.Helper()
	result := s.try(command)
	if result.Code != code {
		s.t.Fatalf("%s by %s: %s, want %s", command.Op, command.By, result.Code, code)
	}
	return result
}

// try applies a command. It checks that a refusal changes nothing, that an order is read as it was answered, and that a
// snapshot and a picture from before stay as they were. Every second time it first restarts the machine.
func (s scenario) try(command dems.Command) dems.Result {
	s.t.Helper()
	if s.index%2 == 0 {
		s.restart()
	}

	snapshot, picture := s.machine.Snapshot(), s.machine.Picture()
	stored, exported := snapshotBytes(s.t, snapshot), slices.Collect(picture.Export(allCities))
	result := s.do(command)[0]

	isSame := func(p *Picture) bool { return reflect.DeepEqual(slices.Collect(p.Export(allCities)), exported) }
	if !bytes.Equal(snapshotBytes(s.t, snapshot), stored) || !isSame(picture) {
		s.t.Fatalf("%s has changed a snapshot or a picture", command.Op)
	}
	if result.Code != dems.OK && !isSame(s.machine.Picture()) {
		s.t.Fatalf("%s is refused, and has changed the seats", command.Op)
	}
	if o := result.Order; o != nil && o.Items != nil && !result.Replayed {
		read, _ := s.query(dems.OK, orderQuery(o.Customer, o.ID))
		for i := range read.Order.Items {
			read.Order.Items[i].FormerPlaces = o.Items[i].FormerPlaces // only the write's result has them
		}
		s.wantText(*read.Order, fmt.Sprint(*o))
	}
	return result
}

// ok applies commands that succeed, and returns the last result.
func (s scenario) ok(commands ...dems.Command) (last dems.Result) {
	s.t.Helper()
	for _, command := range commands {
		last = s.wantCode(dems.OK, command)
	}
	return last
}

// itemIndex is the position of an item in an order, from 0.
type itemIndex = int

// wantRejectedItem checks that an order is rejected with code, because of the item at that index, or as a whole if at is
// noItem.
func (s scenario) wantRejectedItem(code dems.Code, at itemIndex, command dems.Command) {
	s.t.Helper()

	got := noItem
	if result := s.wantCode(code, command); result.Item != nil {
		got = *result.Item
	}
	if got != at {
		s.t.Fatalf("%s names item %d, want %d", code, got, at)
	}
}

// partyText writes seats as in "hamlet*2/stalls@o1#7": with their order and their first ticket, and then their places.
func (scenario) partyText(event dems.EventKey, p dems.Party) string {
	text := fmt.Sprint(event.ID.Name, "*", p.Seats)
	for _, part := range []string{"/" + p.Category, "@" + p.OrderID, fmt.Sprint("#", p.Ticket)} {
		if len(part) > 1 && part != "#0" {
			text += part
		}
	}
	return text + placesText(p.Places) + remarksText(p.Split, "")
}

func remarksText(isSplit bool, former dems.PlaceList) (text string) {
	if isSplit {
		text = " split"
	}
	if former != "" {
		text += " from " + string(former)
	}
	return text
}

func placesText(places dems.PlaceList) string {
	if places == "" {
		return ""
	}
	return " at " + string(places)
}

// ticketsText writes tickets as in "#1#2!", where ! marks one that is checked in.
func (scenario) ticketsText(tickets []dems.Ticket) (text string) {
	for _, t := range tickets {
		text += fmt.Sprint("#", t.Number)
		if !t.CheckedIn.IsZero() {
			text += "!"
		}
	}
	return text
}

func (s scenario) itemText(i dems.Item) string {
	return s.partyText(i.Event, dems.Party{Seats: i.Seats, Category: i.Category})
}

func (s scenario) orderText(o *dems.Order) string {
	text := fmt.Sprint(o.ID, " ", o.State)
	for _, i := range o.Items {
		text += " " + s.itemText(i.Item) + s.ticketsText(i.Tickets) + placesText(i.Places) + remarksText(i.Split, i.FormerPlaces)
	}
	return text
}

func (s scenario) wantOrder(result dems.Result, want string) {
	s.t.Helper()
	s.wantText(s.orderText(result.Order), want)
}

func (s scenario) wantFact(want string) {
	s.t.Helper()
	s.wantText(s.factText(), want)
}

// factText describes what the last entry has added to the history: the changed orders, the seats that they dropped, the
// customers of a removed event, and side effects as "customer outcome seats reason".
func (s scenario) factText() string {
	var parts []string
	for _, fact := range factsOf(s.t, s.last.Facts) {
		for _, o := range fact.Orders {
			parts = append(parts, s.orderText(&o))
		}
		for _, i := range fact.Dropped {
			parts = append(parts, "dropped "+s.itemText(i))
		}
		for _, a := range fact.Result.Affected {
			parts = append(parts, fmt.Sprint(a.Customer.Name, " ", a.Outcome, " ", s.partyText(a.Event, a.Party))+
				strings.Replace(remarksText(a.Apart, a.FormerPlaces), "split", "apart", 1))
		}
		for _, e := range fact.Effects {
			parts = append(parts, fmt.Sprint(e.Customer.Name, " ", e.Outcome, " ", s.partyText(e.Event, e.Party), " ", e.Reason))
		}
	}
	return strings.Join(parts, ", ")
}

func (s scenario) wantExport(want string) {
	s.t.Helper()
	s.wantText(s.exportText(), want)
}

// exportText has the bookings, holds and waits of the export.
func (s scenario) exportText() string {
	var parts []string
	for line := range s.machine.Picture().Export(allCities) {
		if line.Kind == dems.ExportEvent {
			continue
		}

		text := fmt.Sprint(line.Customer.Name, " ", line.Kind, " ", s.partyText(line.Event.Key, line.Party))
		if line.Tickets != nil {
			text += s.ticketsText(*line.Tickets)
		}
		parts = append(parts, text)
	}
	return strings.Join(parts, ", ")
}

func (s scenario) view(event string) dems.EventView {
	s.t.Helper()
	result, _ := s.query(dems.OK, dems.Command{Op: dems.GetEvent, By: user(testShop), Event: s.item(event).Event})
	return result.Event
}

func (s scenario) schedule(customer string) (dems.Result, uint64) {
	s.t.Helper()
	return s.query(dems.OK, dems.Command{Op: dems.GetBookingSchedule, By: user(testShop), Customer: s.user(customer)})
}

// ticketCode returns the code of a customer's ticket.
func (s scenario) ticketCode(customer string, number uint64) dems.TicketCode {
	s.t.Helper()

	schedule, _ := s.schedule(customer)
	at := slices.IndexFunc(schedule.Tickets, func(t dems.Ticket) bool { return t.Number == number })
	if at < 0 {
		s.t.Fatalf("%s has no ticket %d", customer, number)
	}
	return schedule.Tickets[at].Code
}

func (s scenario) closeSales(event string) {
	s.t.Helper()
	s.ok(s.event(event, omitCapacity, dems.Details{Closes: s.now.Add(-time.Second)}))
}

// restore starts a new cluster from a backup of the state. The caller has to apply that cluster's first raise.
func (s scenario) restore() {
	s.t.Helper()
	s.restart()
	s.apply(cluster.Entry{Kind: cluster.RestoreEntry, Backup: s.machine.BackupID()})
	s.registerFrontEnd("fe1", testSession)
}
