package cli

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"dems"
)

// Instant formats t in RFC 3339 and UTC, which is also the format that flags accept.
func Instant(t time.Time) string { return t.UTC().Format(time.RFC3339) }

// Until returns " until " followed by expires, or "" if expires is zero.
func Until(expires time.Time) string {
	if expires.IsZero() {
		return ""
	}
	return " until " + Instant(expires)
}

// ItemText formats item as an argument for demsctl order put.
func ItemText(item dems.Item) string {
	if item.Places != "" {
		return fmt.Sprintf("%s%s@%s", item.Event, Prefixed("/", item.Category), item.Places)
	}
	return fmt.Sprintf("%s%s=%d", item.Event, Prefixed("/", item.Category), item.Seats)
}

// Labelled returns the label of a type after a comma, or "" if it has none.
func Labelled(label string) string {
	if label == "" {
		return ""
	}
	return ", label " + label
}

// IsPlain reports whether party is a single unnumbered seat with no category, order or ticket type. Output doesn't
// describe such a party, because it is the default.
func IsPlain(party dems.Party) bool {
	return party.Count() == 1 && party.Category == "" && party.OrderID == "" && party.Places == "" && party.TicketTypes == ""
}

// DescribeParty returns a description such as "2 seats in stalls, order cart-7", or "" if IsPlain(party).
func DescribeParty(party dems.Party) string {
	if IsPlain(party) {
		return ""
	}

	apart := ""
	switch {
	case party.Apart && party.Places == "":
		apart = "apart if necessary"
	case party.Apart, party.Split:
		apart = "not side by side"
	}
	return JoinParts(DescribeSeats(party.Count(), party.Category), DescribePlaces(party.Places), apart, DescribeTypes(party.TicketTypes),
		Prefixed("order ", party.OrderID))
}

// DescribePlaces returns a description such as "seats Stalls/A/7,Stalls/A/5", or "" if places is empty. The list is in
// the format that flags accept.
func DescribePlaces(places dems.PlaceList) string {
	if places.Len() > 1 {
		return "seats " + string(places)
	}
	return Prefixed("seat ", string(places))
}

// DescribeTypes returns a description such as "types Adult, Child", or "" if types is empty.
func DescribeTypes(types dems.TicketTypes) string {
	switch types.Len() {
	case 0:
		return ""
	case 1:
		return "type " + types.String()
	}
	return "types " + types.String()
}

// WriteMoves prints a line for each ticket that moved to another seat according to answer. format must have two verbs,
// for the customer and for the description of the move.
func WriteMoves(page io.Writer, format string, answer *dems.ResultBody) {
	write := func(customer dems.UserID, former, now dems.PlaceList, tickets ...uint64) {
		before, after := slices.Collect(former.All()), slices.Collect(now.All())
		for i, number := range tickets[:min(len(tickets), len(before))] {
			place := "a seat without a number"
			if i < len(after) {
				place = after[i]
			}
			if place != before[i] {
				fmt.Fprintf(page, format, customer, fmt.Sprintf("ticket %d moves from %s to %s", number, before[i], place))
			}
		}
	}

	if t := answer.Ticket; t != nil {
		write(t.Customer, t.FormerPlaces, dems.PlaceList(t.Place), t.Number)
		if other := answer.Exchanged; other != nil {
			write(other.Customer, dems.PlaceList(t.Place), t.FormerPlaces, other.Number)
		}
	}
	for _, a := range answer.Affected {
		if a.Tickets != nil {
			write(a.Customer, a.FormerPlaces, a.Places, *a.Tickets...)
		}
	}
	for _, item := range cmp.Or(answer.Order, new(dems.OrderBody)).Items {
		var numbers []uint64
		for _, t := range item.Tickets {
			numbers = append(numbers, t.Number)
		}
		write(answer.Order.Customer, item.FormerPlaces, item.Places, numbers...)
	}
}

// WriteMovesOfChange is like WriteMoves, but for an entry in the change feed.
func WriteMovesOfChange(page io.Writer, format string, c *dems.Change) {
	result := dems.Result{Affected: c.Affected, FormerPlaces: c.FormerPlaces}
	result.Tickets = []dems.Ticket{{Number: c.Ticket, Customer: c.Customer, Place: string(c.Places)}}
	if c.Exchanged != nil {
		result.Tickets = append(result.Tickets, *c.Exchanged)
	}
	if len(c.Orders) > 0 {
		result.Order = &c.Orders[0]
	}
	WriteMoves(page, format, new(result.Body(c.Op)))
}

// DescribeTickets returns a description such as "tickets 3 4", or "" if there are no numbers.
func DescribeTickets(numbers *[]uint64) string {
	if numbers == nil {
		return ""
	}

	text := strings.Trim(fmt.Sprint(*numbers), "[]")
	if len(*numbers) > 1 {
		return "tickets " + text
	}
	return Prefixed("ticket ", text)
}

// causes explains, by error code, why the last alternative event rejected a booking of a removed event.
var causes = map[dems.Code]string{
	dems.UnknownCategory: "the last event tried does not have the category",
	dems.AlreadyBooked:   "the customer has already booked the last event tried",
	dems.AlreadyHeld:     "the customer already holds seats for the last event tried",
	dems.EventFull:       "the last event tried has too few free seats",
	dems.MonthlyLimit:    "a move would exceed the monthly limit",
}

// DescribeCause says why a booking is cancelled when its event is removed. It returns "" if cause is empty, or if
// policy doesn't try to rebook.
func DescribeCause(cause dems.Cause, policy dems.BookingPolicy) string {
	switch {
	case cause == "" || !policy.Rebooks():
		return ""
	case cause == dems.NoTarget:
		return "because there is no event to move to"
	}

	code, _ := dems.ParseCode(string(cause))
	return "because " + cmp.Or(causes[code], "of "+string(cause))
}

func DescribeSeats(seats uint32, category string) string {
	if seats == 1 {
		return "1 seat" + Prefixed(" in ", category)
	}
	return fmt.Sprintf("%d seats%s", seats, Prefixed(" in ", category))
}

// WithParty returns the description of a party after a comma, or "".
func WithParty(party dems.Party) string { return Prefixed(", ", DescribeParty(party)) }

// Prefixed returns prefix+text, or "" if text is empty.
func Prefixed(prefix, text string) string {
	if text == "" {
		return ""
	}
	return prefix + text
}

// JoinParts puts commas between the parts that are not empty.
func JoinParts(parts ...string) (text string) {
	for _, part := range parts {
		text += Prefixed(", ", part)
	}
	return strings.TrimPrefix(text, ", ")
}

// DescribeUsed returns how many tickets of a removed booking were checked in, or "" if none was.
func DescribeUsed(used *uint32) string {
	if used == nil || *used == 0 {
		return ""
	}
	return fmt.Sprintf("%d used", *used)
}

// DescribeArchived returns how many tickets were deleted with an archived event, and how many of them were used.
func DescribeArchived(archived *dems.Archived) string {
	return fmt.Sprintf("%s, %d used", Count(int(archived.Tickets), "ticket"), archived.Used)
}

// Count returns number followed by noun, such as "1 seat" or "2 seats". It forms the plural by adding an s.
func Count(number int, noun string) string {
	if number == 1 {
		return "1 " + noun
	}
	return fmt.Sprintf("%d %ss", number, noun)
}
