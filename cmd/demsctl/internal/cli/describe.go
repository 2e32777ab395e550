package cli

import (
	"fmt"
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
	return fmt.Sprintf("%s%s=%d", item.Event, Prefixed("/", item.Category), item.Seats)
}

// Labelled returns the label of a type after a comma, or "" if it has none.
func Labelled(label string) string {
	if label == "" {
		return ""
	}
	return ", label " + label
}

// IsPlain reports whether a party is one seat without a category and an order. That goes without saying.
func IsPlain(party dems.Party) bool {
	return party.Count() == 1 && party.Category == "" && party.OrderID == ""
}

// DescribeParty returns seats, category and order, as in 2 seats in stalls, order cart-7. It returns "" for a
// plain party.
func DescribeParty(party dems.Party) string {
	if IsPlain(party) {
		return ""
	}
	return JoinParts(DescribeSeats(party.Count(), party.Category), Prefixed("order ", party.OrderID))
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
