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

// till is a harness at level 3 with a short way of writing. An event is the name of a seminar in Toronto, a
// customer a name of Toronto or a whole ID, and seats are written as in "hamlet*2/stalls".
type till struct{ *harness }

const (
	tillShop    = "TORS:web"
	tillManager = "TORM0001"
	tillDoor    = "TORD:gate"
)

func newTill(t testing.TB) till { return till{catalogueHarness(t)} }

func (till) user(name string) dems.UserID {
	if id, isWhole := dems.ParseUserID(name); isWhole {
		return id
	}
	return user("TORC:" + name)
}

// item parses seats. Without a number they have none.
func (till) item(text string) dems.Item {
	rest, category, _ := strings.Cut(text, "/")
	name, count, _ := strings.Cut(rest, "*")
	seats, _ := strconv.Atoi(count)
	if !strings.Contains(name, ":") {
		name = "TOR:" + name
	}
	return dems.Item{Event: key("seminar", name), Seats: uint32(seats), Category: category}
}

// event returns an addEvent. With a capacity it has a date, and allows ten seats unless it says otherwise.
func (s till) event(name string, capacity uint32, d dems.Details, cleared ...dems.Parameter) dems.Command {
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

// seats returns a customer's own command for some seats.
func (s till) seats(op dems.Op, customer, seats string) dems.Command {
	wanted := s.item(seats)
	command := dems.Command{Op: op, By: s.user(customer), Customer: s.user(customer), Event: wanted.Event}
	command.Seats, command.Category = wanted.Seats, wanted.Category
	if op == dems.HoldSeat {
		command.Seconds = 600
	}
	return command
}

func (s till) swap(customer, old, seats string) dems.Command {
	command := s.seats(dems.SwapEvent, customer, seats)
	command.OldEvent = s.item(old).Event
	return command
}

// about returns a shop's command for an order, which is written as in "ann/o1".
func (s till) about(op dems.Op, order string) dems.Command {
	customer, id, _ := strings.Cut(order, "/")
	return dems.Command{Op: op, By: user(tillShop), Customer: s.user(customer), Party: dems.Party{OrderID: id}}
}

// order returns a shop's putOrder. With seconds it holds.
func (s till) order(order string, seconds uint32, items string) dems.Command {
	var list []dems.Item
	for text := range strings.FieldsSeq(items) {
		list = append(list, s.item(text))
	}

	command := s.about(dems.PutOrder, order)
	command.Items, command.Seconds = &list, seconds
	return command
}

func (s till) ticket(op dems.Op, by string, number uint64) dems.Command {
	return dems.Command{Op: op, By: s.user(by), Party: dems.Party{Ticket: number}}
}

func (s till) scan(event string, code dems.TicketCode) dems.Command {
	return dems.Command{Op: dems.CheckIn, By: user(tillDoor), Event: s.item(event).Event, Code: code}
}

func (s till) removal(event string, policy dems.BookingPolicy) dems.Command {
	return dems.Command{Op: dems.RemoveEvent, By: user(tillManager), Event: s.item(event).Event, Bookings: policy}
}

// by returns a command as another user sends it.
func (s till) by(name string, command dems.Command) dems.Command {
	command.By = s.user(name)
	return command
}

// step tries a command and checks its code.
func (s till) step(code dems.Code, command dems.Command) dems.Result {
	s.t.Helper()
	result := s.try(command)
	if result.Code != code {
		s.t.Fatalf("%s by %s: %s, want %s", command.Op, command.By, result.Code, code)
	}
	return result
}

// try applies a command. It checks that a refusal changes nothing, that an order is read as it was answered, and that a
// snapshot and a picture from before stay as they were. Every second time it first restarts the machine.
func (s till) try(command dems.Command) dems.Result {
	s.t.Helper()
	if s.index%2 == 0 {
		s.restart()
	}

	snapshot, picture := s.machine.Snapshot(), s.machine.Picture()
	stored, exported := snapshotBytes(s.t, snapshot), slices.Collect(picture.Export(dems.City{}))
	result := s.do(command)[0]

	isSame := func(p *Picture) bool { return reflect.DeepEqual(slices.Collect(p.Export(dems.City{})), exported) }
	if !bytes.Equal(snapshotBytes(s.t, snapshot), stored) || !isSame(picture) {
		s.t.Fatalf("%s has changed a snapshot or a picture", command.Op)
	}
	if result.Code != dems.OK && !isSame(s.machine.Picture()) {
		s.t.Fatalf("%s is refused, and has changed the seats", command.Op)
	}
	if o := result.Order; o != nil && o.Items != nil && !result.Replayed {
		read, _ := s.query(dems.OK, orderQuery(o.Customer, o.ID))
		for i := range read.Order.Items {
			read.Order.Items[i].FormerPlaces = o.Items[i].FormerPlaces // they are no state
		}
		s.wantText(*read.Order, fmt.Sprint(*o))
	}
	return result
}

// ok applies commands that succeed, and returns the last result.
func (s till) ok(commands ...dems.Command) (last dems.Result) {
	s.t.Helper()
	for _, command := range commands {
		last = s.step(dems.OK, command)
	}
	return last
}

// refuseItem checks the refusal of an order, and its item or noItem.
func (s till) refuseItem(code dems.Code, at int, command dems.Command) {
	s.t.Helper()

	got := noItem
	if result := s.step(code, command); result.Item != nil {
		got = *result.Item
	}
	if got != at {
		s.t.Fatalf("%s names item %d, want %d", code, got, at)
	}
}

// partyText writes seats as in "hamlet*2/stalls@o1#7": with their order and their first ticket, and then their places.
func (till) partyText(event dems.EventKey, p dems.Party) string {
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

// ticketsText has a ! after each that is checked in.
func (till) ticketsText(tickets []dems.Ticket) (text string) {
	for _, t := range tickets {
		text += fmt.Sprint("#", t.Number)
		if !t.CheckedIn.IsZero() {
			text += "!"
		}
	}
	return text
}

func (s till) itemText(i dems.Item) string {
	return s.partyText(i.Event, dems.Party{Seats: i.Seats, Category: i.Category})
}

func (s till) orderText(o *dems.Order) string {
	text := fmt.Sprint(o.ID, " ", o.State)
	for _, i := range o.Items {
		text += " " + s.itemText(i.Item) + s.ticketsText(i.Tickets) + placesText(i.Places) + remarksText(i.Split, i.FormerPlaces)
	}
	return text
}

func (s till) wantOrder(result dems.Result, want string) {
	s.t.Helper()
	s.wantText(s.orderText(result.Order), want)
}

func (s till) wantFact(want string) {
	s.t.Helper()
	s.wantText(s.factText(), want)
}

// factText has what the last entry has added to the history: orders, dropped seats, affected, effects.
func (s till) factText() string {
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

func (s till) wantExport(want string) {
	s.t.Helper()
	s.wantText(s.exportText(), want)
}

// exportText has the bookings, holds and waits of the export.
func (s till) exportText() string {
	var parts []string
	for line := range s.machine.Picture().Export(dems.City{}) {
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

func (s till) view(event string) dems.EventView {
	s.t.Helper()
	result, _ := s.query(dems.OK, dems.Command{Op: dems.GetEvent, By: user(tillShop), Event: s.item(event).Event})
	return result.Event
}

func (s till) schedule(customer string) (dems.Result, uint64) {
	s.t.Helper()
	return s.query(dems.OK, dems.Command{Op: dems.GetBookingSchedule, By: user(tillShop), Customer: s.user(customer)})
}

// code returns the code of a customer's ticket.
func (s till) code(customer string, number uint64) dems.TicketCode {
	s.t.Helper()

	schedule, _ := s.schedule(customer)
	at := slices.IndexFunc(schedule.Tickets, func(t dems.Ticket) bool { return t.Number == number })
	if at < 0 {
		s.t.Fatalf("%s has no ticket %d", customer, number)
	}
	return schedule.Tickets[at].Code
}

func (s till) close(event string) {
	s.t.Helper()
	s.ok(s.event(event, 0, dems.Details{Closes: s.now.Add(-time.Second)}))
}

// restore begins a new cluster with the state, up to its raise.
func (s till) restore() {
	s.t.Helper()
	s.restart()
	s.apply(cluster.Entry{Kind: cluster.RestoreEntry, Backup: s.machine.BackupID()})
	s.registerFrontEnd("fe1", testSession)
}
