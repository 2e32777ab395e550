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
func (s till) found(query string) (numbers []uint64) {
	for _, ticket := range s.machine.searchTickets(new(searchFor(user(tillManager), query)), nil).Tickets {
		numbers = append(numbers, ticket.Number)
	}
	return numbers
}

func TestRanksOfFoundTickets(t *testing.T) {
	s := deskTill(t, "UTC")
	s.ok(s.event("past", 9, showAt("2001-01-01")), s.event("gala", 9, showAt("2098-01-01")))
	for _, sale := range []string{"a7/o past", "7/o past", "b7/o gala", "7/p gala", "c/7 past", "TORC0070/o gala", "d/o past"} {
		order, event, _ := strings.Cut(sale, " ")
		s.ok(s.by(tillManager, s.order(order, 0, event+"*1")))
	}

	for query, want := range map[string]string{
		"7": "[7 5 4 3 2 1]", "0070": "[6]", "torc0070": "[6]", "MTLC0070": "[]", "0000": "[]", "TORC:B7": "[3]", "MTLC:b7": "[]",
		"tor": "[]", "7 b7 b 7": "[3]",
	} {
		if got := fmt.Sprint(s.found(query)); got != want {
			t.Errorf("%q finds %s, want %s", query, got, want)
		}
	}
}

func TestBetterTicketsAreFoundAfterTheResultIsFull(t *testing.T) {
	s := deskTill(t, "UTC")
	s.ok(s.event("gala", 300, showAt("2098-01-01")))
	s.ok(s.overLimit(s.order("lina/o", 0, "gala*100")), s.overLimit(s.order("olive/o", 0, "gala*100")))
	s.ok(s.order("li/o", 0, "gala*1"), s.order("bob/li", 0, "gala*1"))

	found := s.found("li")
	s.wantText(fmt.Sprint(len(found), found[:3], found[dems.MaxFoundTickets]), "101 [202 201 1] 99")
}

func TestNeededWords(t *testing.T) {
	if got := fmt.Sprint(neededWords(strings.Fields("a li ann x anna li n anna"))); got != "[anna li x]" {
		t.Errorf("the words are %s, want [anna li x]", got)
	}
}

func TestSearchPausesWithinAnEvent(t *testing.T) {
	s := deskTill(t, "UTC")
	s.ok(s.event("gala", 2*pacedRecords, dems.Details{}))
	for i := range pacedRecords/100 + 1 {
		s.ok(s.overLimit(s.order(fmt.Sprint("class", i, "/o"), 0, "gala*100")))
	}

	query, pauses := cluster.Query{Kind: cluster.TicketQuery, Search: new(searchFor(user(tillManager), "class7"))}, 0
	answer := s.machine.Freeze([]cluster.Query{query}).QueryPaced(&query, func() { pauses++ })
	if isSame := reflect.DeepEqual(answer, s.machine.Query(&query)); !isSame || pauses != 1 {
		t.Errorf("%d pauses, want 1; the answer is the machine's: %t", pauses, isSame)
	}
}
