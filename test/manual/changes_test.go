//go:build linux

package manual

import (
	"cmp"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"dems"
)

// record is a change, or any object within one, as a shop that has no Go client reads it.
type record struct {
	Op, Outcome, CustomerID, OrderID, Category, Place, TicketType          string
	EventType, EventID, OldEventType, OldEventID, NewEventType, NewEventID string

	Ticket, Seats   uint64
	Tickets         []uint64
	Places, Holders []string
	TicketTypes     []string
	CheckedIn       time.Time
	All             bool

	Replaced, Exchanged          *record
	Affected, Effects, Regrouped []record
	Archived                     *struct{}
	Order                        *struct {
		Items []struct {
			EventType, EventID, Category string
			Tickets                      []record
		}
	}
}

func parseRecord(t *testing.T, text []byte) (r record) {
	t.Helper()
	if err := json.Unmarshal(text, &r, json.MatchCaseInsensitiveNames(true)); err != nil {
		t.Fatalf("%s: %v", text, err)
	}
	return r
}

func (r *record) event() string {
	return cmp.Or(r.NewEventType, r.EventType) + "/" + cmp.Or(r.NewEventID, r.EventID)
}

// newTickets returns the tickets of a booking outside an order.
func (r *record) newTickets() map[uint64]ticket {
	tickets := map[uint64]ticket{}
	for i := range r.Seats {
		t := ticket{customer: r.CustomerID, event: r.event(), category: r.Category, place: r.placeAt(int(i))}
		if len(r.TicketTypes) > 0 {
			t.ticketType = r.TicketTypes[i]
		}
		tickets[r.Ticket+i] = t
	}
	return tickets
}

func (r *record) placeAt(i int) string {
	if len(r.Places) == 0 {
		return ""
	}
	return r.Places[i]
}

// orderTickets returns the tickets that the order of the change has now, without their check-ins.
func (r *record) orderTickets() map[uint64]ticket {
	tickets := map[uint64]ticket{}
	for _, item := range r.Order.Items {
		for _, t := range item.Tickets {
			tickets[t.Ticket] = ticket{
				customer: r.CustomerID, event: item.EventType + "/" + item.EventID, order: r.OrderID,
				category: item.Category, place: t.Place, ticketType: t.TicketType,
			}
		}
	}
	return tickets
}

// ticketCopy is a shop's copy of the valid tickets, by number.
type ticketCopy map[uint64]ticket

func (c ticketCopy) where(matches func(ticket) bool) (numbers []uint64) {
	for number, t := range c {
		if matches(t) {
			numbers = append(numbers, number)
		}
	}
	return numbers
}

func (c ticketCopy) ofOrder(r *record) []uint64 {
	return c.where(func(t ticket) bool { return t.customer == r.CustomerID && t.order == r.OrderID })
}

func (c ticketCopy) ofBooking(customer, event string) []uint64 {
	return c.where(func(t ticket) bool { return t.customer == customer && t.event == event })
}

func (c ticketCopy) remove(numbers ...uint64) {
	for _, number := range numbers {
		delete(c, number)
	}
}

func (c ticketCopy) update(number uint64, change func(*ticket)) {
	t := c[number]
	change(&t)
	c[number] = t
}

// tableRows returns the cells of the first table after a heading, without the table's own head.
func tableRows(t *testing.T, name, heading string) (rows [][]string) {
	t.Helper()
	_, section, _ := strings.Cut(read(t, name), "\n"+heading+"\n")
	_, table, _ := strings.Cut(section, "---|\n")
	table, _, _ = strings.Cut(table, "\n\n")
	for line := range strings.Lines(table) {
		rows = append(rows, strings.Split(strings.Trim(line, "| \n"), " | "))
	}
	if len(rows) == 0 {
		t.Fatalf("%s has no table under %q", name, heading)
	}
	return rows
}

var codeSpan = regexp.MustCompile("`([^`]+)`")

func codeSpans(cell string) (spans []string) {
	for _, match := range codeSpan.FindAllStringSubmatch(cell, -1) {
		spans = append(spans, match[1])
	}
	return spans
}

// TestPagesOnChanges follows two pages as a shop would, during random changes of every kind. The exports before and
// after each change show what has really happened.
func TestPagesOnChanges(t *testing.T) {
	steps := randomSteps(t)
	t.Run("checkout.md", func(t *testing.T) { testCustomersAreTold(t, steps) })
	t.Run("applying-changes.md", func(t *testing.T) { testCopyOfTickets(t, steps) })
}

// duty is something that a shop does for a customer. Its verb is one of the bold words in the checkout guide's table.
type duty struct {
	verb     string
	ticket   uint64 // for Refund and Send
	customer string // for Tell
}

type duties map[duty]bool

func (d duties) add(verb string, tickets ...uint64) {
	for _, number := range tickets {
		d[duty{verb: verb, ticket: number}] = true
	}
}

func (d duties) tell(customers ...string) {
	for _, customer := range customers {
		d[duty{verb: "Tell", customer: customer}] = true
	}
}

// owed returns the duties that follow from the exports, without looking at the changes.
func (s *step) owed() duties {
	owed := duties{}
	op := s.command.Op
	getsOtherTicket := op == dems.SwapEvent || op == dems.ReplaceTicket
	for number := range s.before.tickets {
		if _, isValid := s.after.tickets[number]; !isValid && !getsOtherTicket && s.command.Bookings != dems.Archive {
			owed.add("Refund", number)
		}
	}

	for number, now := range s.after.tickets {
		then := s.before.tickets[number]
		then.checkedIn, then.outside = now.checkedIn, now.outside // the guest was there, and needs no email
		switch {
		case now != then:
			owed.add("Send", number)
		// The event has another date or venue, or a new seating plan has separated or reunited the party.
		case s.before.appointments[now.event] != s.after.appointments[now.event],
			op == dems.AddEvent && s.before.split[number] != s.after.split[number]:
			owed.tell(now.customer)
		}
	}

	for offer := range s.after.offers {
		if !s.before.offers[offer] {
			owed.tell(offer[0]) // the customer
		}
	}
	return owed
}

// reactions has what each row of the table tells a shop to do, by the row's first cell. r is the change, or the
// matching element of its list. known are the tickets before the change.
var reactions = map[string]func(r *record, known ticketCopy, do duties){
	"`\"outcome\":\"cancelled\"`": func(r *record, known ticketCopy, do duties) {
		switch r.Op {
		case "cancelTicket":
			do.add("Refund", r.Ticket)
		case "cancelOrder":
			do.add("Refund", known.ofOrder(r)...)
		case "cancelEvent":
			do.add("Refund", known.ofBooking(r.CustomerID, r.event())...)
		}
	},
	"`\"outcome\":\"booked\"`": func(r *record, known ticketCopy, do duties) {
		if r.Order == nil {
			sendNewTickets(r, known, do)
			return
		}

		tickets := r.orderTickets()
		for _, number := range known.ofOrder(r) {
			if _, isKept := tickets[number]; !isKept {
				do.add("Refund", number)
			}
		}
		for number, now := range tickets {
			if then, isKnown := known[number]; !isKnown || then.place != now.place || then.ticketType != now.ticketType {
				do.add("Send", number)
			}
		}
	},
	"`\"outcome\":\"swapped\"`": sendNewTickets,
	"`\"outcome\":\"retyped\"`": func(r *record, _ ticketCopy, do duties) { do.add("Send", r.Ticket) },
	"`replaced`":                func(r *record, _ ticketCopy, do duties) { do.add("Send", r.Ticket) },
	"`formerPlaces`": func(r *record, _ ticketCopy, do duties) {
		do.add("Send", r.Ticket)
		if r.Exchanged != nil {
			do.add("Send", r.Exchanged.Ticket)
		}
	},
	"`holders`": func(r *record, _ ticketCopy, do duties) { do.tell(r.Holders...) },
	"`regrouped`": func(r *record, _ ticketCopy, do duties) {
		for _, party := range r.Regrouped {
			do.tell(party.CustomerID)
		}
	},
	"`affected` with `\"outcome\":\"cancelled\"`": func(r *record, _ ticketCopy, do duties) { do.add("Refund", r.Tickets...) },
	"`affected` with `\"outcome\":\"rebooked\"`":  func(r *record, _ ticketCopy, do duties) { do.add("Send", r.Tickets...) },
	"`effects` with `\"outcome\":\"booked\"`":     sendNewTickets,
	"`effects` with `\"outcome\":\"held\"`":       func(r *record, _ ticketCopy, do duties) { do.tell(r.CustomerID) },
}

func sendNewTickets(r *record, _ ticketCopy, do duties) {
	do.add("Send", slices.Collect(maps.Keys(r.newTickets()))...)
}

// matching returns the objects in a change that meet the condition in a row's first cell. A condition is a field, a
// field with a value, or a list and a condition for its elements.
func matching(t *testing.T, object []byte, condition []string) (matches [][]byte) {
	var fields map[string]jsontext.Value
	if err := json.Unmarshal(object, &fields); err != nil {
		t.Fatal(err)
	}

	name, want, hasValue := strings.Cut(condition[0], ":")
	value, found := fields[strings.Trim(name, `"`)]
	switch {
	case !found || hasValue && string(value) != want:
		return nil
	case len(condition) == 1:
		return [][]byte{object}
	}

	var elements []jsontext.Value
	if err := json.Unmarshal(value, &elements); err != nil {
		t.Fatal(err)
	}
	for _, element := range elements {
		matches = append(matches, matching(t, element, condition[1:])...)
	}
	return matches
}

// testCustomersAreTold follows the table in the checkout guide. Every ticket that ends without a replacement has to be
// refunded, and no other. Every new or changed ticket has to be sent.
func testCustomersAreTold(t *testing.T, steps []step) {
	rows := tableRows(t, "docs/coding/checkout.md", "### Changes to tell your customers about")
	isNeeded := map[string]bool{} // by the first cell; a row that is never needed could be lost unnoticed

	for _, s := range steps {
		owed, done := s.owed(), duties{}
		for _, row := range rows {
			for d := range followRow(t, row, &s) {
				isNeeded[row[0]] = isNeeded[row[0]] || owed[d]
				done[d] = true
			}
		}

		for d := range owed {
			if !done[d] {
				t.Fatalf("no row leads to %+v after\n%s", d, &s)
			}
		}
		for d := range done {
			if !owed[d] && d.verb != "Tell" { // those who only hold seats are told, too
				t.Fatalf("a row leads to %+v, which is not owed after\n%s", d, &s)
			}
		}
	}

	for _, row := range rows {
		if !isNeeded[row[0]] {
			t.Errorf("no random change has needed the row %s", row[0])
		}
	}
}

// followRow returns what a shop does about a step because of one row.
func followRow(t *testing.T, row []string, s *step) duties {
	react := reactions[row[0]]
	if react == nil {
		t.Fatalf("add the row %s to reactions", row[0])
	}

	done := duties{}
	for _, change := range s.changes {
		for _, match := range matching(t, change, codeSpans(row[0])) {
			react(new(parseRecord(t, match)), s.before.tickets, done)
		}
	}
	// A duty counts only if the row's third cell, its instructions, has that verb in bold.
	maps.DeleteFunc(done, func(d duty, _ bool) bool { return !strings.Contains(row[2], "**"+d.verb+"**") })
	return done
}

// testCopyOfTickets keeps a copy by the rules in the reference. It ignores any operation that the page's table lacks.
func testCopyOfTickets(t *testing.T, steps []step) {
	var listed []string
	for _, row := range tableRows(t, "docs/reference/applying-changes.md", "## Tickets") {
		listed = append(listed, codeSpans(row[0])...)
	}

	for _, s := range steps {
		tickets := ticketCopy{}
		maps.Copy(tickets, s.before.tickets)
		for _, text := range s.changes {
			change := parseRecord(t, text)
			if slices.Contains(listed, change.Op) {
				tickets.apply(&change)
			}
			for _, effect := range change.Effects {
				if effect.Outcome == "booked" {
					maps.Copy(tickets, effect.newTickets())
				}
			}
		}

		if !maps.Equal(tickets, s.after.tickets) {
			t.Fatalf("after\n%s\nthe copy has\n%s\nwant\n%s", &s, tickets, ticketCopy(s.after.tickets))
		}
	}
}

func (c ticketCopy) String() (text string) {
	for _, number := range slices.Sorted(maps.Keys(c)) {
		text += fmt.Sprintln(number, c[number])
	}
	return text
}

// apply updates c for the change r, by the rules in applying-changes.md.
func (c ticketCopy) apply(r *record) {
	switch r.Op {
	case "bookEvent":
		maps.Copy(c, r.newTickets())
	case "swapEvent":
		c.remove(c.ofBooking(r.CustomerID, r.OldEventType+"/"+r.OldEventID)...)
		maps.Copy(c, r.newTickets())
	case "cancelEvent":
		c.remove(c.ofBooking(r.CustomerID, r.event())...)
	case "putOrder", "cancelOrder":
		tickets := r.orderTickets()
		for number, t := range tickets {
			t.checkedIn, t.outside = c[number].checkedIn, c[number].outside
			tickets[number] = t
		}
		c.remove(c.ofOrder(r)...)
		maps.Copy(c, tickets)
	case "cancelTicket":
		c.remove(r.Ticket)
	case "replaceTicket":
		c[r.Ticket] = c[r.Replaced.Ticket]
		c.update(r.Ticket, func(t *ticket) { t.customer, t.order = r.CustomerID, r.OrderID })
		c.remove(r.Replaced.Ticket)
	case "reseatTicket":
		c.update(r.Ticket, func(t *ticket) { t.place = r.Place })
		if other := r.Exchanged; other != nil {
			c.update(other.Ticket, func(t *ticket) { t.place = other.Place })
		}
	case "setTicketType":
		c.update(r.Ticket, func(t *ticket) { t.ticketType = r.TicketType })
	case "checkIn":
		c.update(r.Ticket, func(t *ticket) { t.checkedIn, t.outside = r.CheckedIn, false })
	case "checkOut":
		numbers := []uint64{r.Ticket}
		if r.All {
			numbers = c.where(func(t ticket) bool { return t.event == r.event() && !t.checkedIn.IsZero() })
		}
		for _, number := range numbers {
			c.update(number, func(t *ticket) { t.outside = true })
		}
	case "undoCheckIn":
		c.update(r.Ticket, func(t *ticket) { t.checkedIn, t.outside = time.Time{}, false })
	case "removeEvent":
		c.removeEvent(r)
	}
}

func (c ticketCopy) removeEvent(r *record) {
	if r.Archived != nil {
		c.remove(c.where(func(t ticket) bool { return t.event == r.event() })...)
	}
	for _, booking := range r.Affected {
		if booking.Outcome == "cancelled" {
			c.remove(booking.Tickets...)
			continue
		}

		for i, number := range booking.Tickets {
			c.update(number, func(t *ticket) {
				t.event = cmp.Or(booking.EventType, r.EventType) + "/" + booking.EventID
				t.place = booking.placeAt(i)
				t.checkedIn, t.outside = time.Time{}, false
			})
		}
	}
}
