package fsm

import (
	"fmt"
	"reflect"
	"strings"
	"testing"

	"dems"
	"dems/cluster"
)

// found returns the numbers of the tickets that the manager finds.
func (s scenario) found(query string) (numbers []uint64) {
	for _, ticket := range s.machine.searchTickets(new(searchFor(user(testManager), query)), nil).Tickets {
		numbers = append(numbers, ticket.Number)
	}
	return numbers
}

func TestRanksOfFoundTickets(t *testing.T) {
	s := level8Scenario(t, "UTC")
	s.ok(s.event("past", 9, showAt("2001-01-01")), s.event("gala", 9, showAt("2098-01-01")))
	for _, sale := range []string{
		// Each is "customer/order event", and sells one ticket. The comments say how it matches the query "7".
		"a7/o past",       // ticket 1: part of the name, at a past event
		"7/o past",        // ticket 2: the whole name, at a past event
		"b7/o gala",       // ticket 3: part of the name
		"7/p gala",        // ticket 4: the whole name
		"c/7 past",        // ticket 5: the order ID
		"TORC0070/o gala", // ticket 6: no match, because a customer's number matches only as a whole
		"d/o past",        // ticket 7: the ticket number
	} {
		order, event, _ := strings.Cut(sale, " ")
		s.ok(s.by(testManager, s.bookOrder(order, event+"*1")))
	}

	for query, want := range map[string]string{
		"7":        "[7 5 4 3 2 1]", // by number, by order, by name at upcoming events, and by name at past ones
		"0070":     "[6]",           // the digits of a customer ID
		"torc0070": "[6]",           // a full ID, in any letter case
		"MTLC0070": "[]",            // the same digits in another city
		"0000":     "[]",            // a customer with a name doesn't count as number 0
		"TORC:B7":  "[3]",           // a full ID with a name
		"MTLC:b7":  "[]",            // the same name in another city
		"tor":      "[]",            // the city is not part of the name
		"7 b7 b 7": "[3]",           // the name has to contain every word
	} {
		if got := fmt.Sprint(s.found(query)); got != want {
			t.Errorf("%q finds %s, want %s", query, got, want)
		}
	}
}

func TestBetterTicketsAreFoundAfterTheResultIsFull(t *testing.T) {
	s := level8Scenario(t, "UTC")
	s.ok(s.event("gala", 300, showAt("2098-01-01")))
	s.ok(s.overLimit(s.bookOrder("lina/o", "gala*100")), s.overLimit(s.bookOrder("olive/o", "gala*100")))
	s.ok(s.bookOrder("li/o", "gala*1"), s.bookOrder("bob/li", "gala*1"))

	// Tickets 1 to 200 match a part of the name, 201 the whole name, and 202 the order ID. The result has one more than
	// MaxFoundTickets, to show that it is incomplete: the two better matches, and then tickets 1 to 99.
	found := s.found("li")
	s.wantText(fmt.Sprint(len(found), found[:3], found[dems.MaxFoundTickets]), "101 [202 201 1] 99")
}

// A word is dropped if another one contains or repeats it. The longest words come first.
func TestNeededWords(t *testing.T) {
	if got := fmt.Sprint(neededWords(strings.Fields("a li ann x anna li n anna"))); got != "[anna li x]" {
		t.Errorf("the words are %s, want [anna li x]", got)
	}
}

func TestSearchPausesWithinAnEvent(t *testing.T) {
	s := level8Scenario(t, "UTC")
	s.ok(s.event("gala", 2*pacedRecords, dems.Details{}))
	for i := range pacedRecords/100 + 1 { // just over pacedRecords tickets, which is worth one pause
		s.ok(s.overLimit(s.bookOrder(fmt.Sprint("class", i, "/o"), "gala*100")))
	}

	query, pauses := cluster.Query{Kind: cluster.TicketQuery, Search: new(searchFor(user(testManager), "class7"))}, 0
	answer := s.machine.Freeze([]cluster.Query{query}).QueryPaced(&query, func() { pauses++ })
	if isSame := reflect.DeepEqual(answer, s.machine.Query(&query)); !isSame || pauses != 1 {
		t.Errorf("%d pauses, want 1; the answer is the machine's: %t", pauses, isSame)
	}
}
