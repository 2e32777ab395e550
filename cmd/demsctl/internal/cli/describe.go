package cli

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"dems"
)

// Instant returns a time as people read it and as flags take it.
func Instant(t time.Time) string { return t.UTC().Format(time.RFC3339) }

// Until says when something expires, after a space. It returns "" for the zero time.
func Until(expires time.Time) string {
	if expires.IsZero() {
		return ""
	}
	return " until " + Instant(expires)
}

// ItemText returns an item as order put takes it.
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

// IsPlain reports whether a party is one seat without a category, an order and a place. That goes without saying.
func IsPlain(party dems.Party) bool {
	return party.Count() == 1 && party.Category == "" && party.OrderID == "" && party.Places == ""
}

// DescribeParty returns seats, category, places and order, as in 2 seats in stalls, order cart-7. It returns "" for
// a plain party.
func DescribeParty(party dems.Party) string {
	if IsPlain(party) {
		return ""
	}

	apart := ""
	switch {
	case party.Apart && party.Places == "":
		apart = "apart if need be"
	case party.Apart, party.Split:
		apart = "not side by side"
	}
	return JoinParts(DescribeSeats(party.Count(), party.Category), DescribePlaces(party.Places), apart,
		Prefixed("order ", party.OrderID))
}

// DescribePlaces returns places as flags take them, as in places Stalls/A/7,Stalls/A/5. It returns "" for none.
func DescribePlaces(places dems.PlaceList) string {
	if places.Len() > 1 {
		return "places " + string(places)
	}
	return Prefixed("place ", string(places))
}

// DescribeMoves returns a text for each of some tickets whose place is not its former one.
func DescribeMoves(numbers []uint64, former, now dems.PlaceList) (moves []string) {
	before, after := slices.Collect(former.All()), slices.Collect(now.All())
	for i, number := range numbers[:min(len(numbers), len(before))] {
		place := "a seat without a number"
		if i < len(after) {
			place = after[i]
		}
		if place != before[i] {
			moves = append(moves, fmt.Sprintf("ticket %d moves from %s to %s", number, before[i], place))
		}
	}
	return moves
}

// DescribeTickets returns the numbers of some tickets, as in tickets 3 4. It returns "" for nil.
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

// causes say why the last event to which a booking could move has refused it.
var causes = map[dems.Code]string{
	dems.UnknownCategory: "the last event tried lacks the category",
	dems.AlreadyBooked:   "the customer has booked the last event tried",
	dems.AlreadyHeld:     "the customer holds seats of the last event tried",
	dems.EventFull:       "the last event tried has too few free seats",
	dems.MonthlyLimit:    "a move would exceed the monthly limit",
}

// DescribeCause says why a removal with a policy cancels a booking. It returns "" if there is no cause, or if the
// policy is to cancel all.
func DescribeCause(cause dems.Cause, policy dems.BookingPolicy) string {
	switch {
	case cause == "" || policy != dems.Rebook:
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

// Prefixed returns a text after a prefix, or "" if it is empty.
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
