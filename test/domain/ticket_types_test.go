package domain

import (
	"fmt"
	"strings"
	"testing"

	"dems"
	"dems/test/draw"
)

// An event lists the ticket types that it offers, each once. An order item has one for each of its seats, here two, and
// null for a seat without a type. Both need feature level 7.
func TestTicketTypesOfRequests(t *testing.T) {
	longest := strings.Repeat("東", dems.MaxTicketTypeCharacters)
	numbered := func(count int) string {
		names := make([]string, count)
		for i := range names {
			names[i] = fmt.Sprint(i)
		}
		return `["` + strings.Join(names, `","`) + `"]`
	}

	for _, c := range []struct {
		list                            string
		validForEvent, validForTwoSeats bool
	}{
		{list: `[" Adult ","=1+1, <b>"]`, validForEvent: true, validForTwoSeats: true},
		{list: `["Adult","` + longest + `"]`, validForEvent: true, validForTwoSeats: true},
		{list: `["Adult","x` + longest + `"]`, validForEvent: false, validForTwoSeats: false},
		{list: `["Adult","Adult"]`, validForEvent: false, validForTwoSeats: true},
		{list: `["Adult",null]`, validForEvent: false, validForTwoSeats: true},
		{list: `[null,null]`, validForEvent: false, validForTwoSeats: true},
		{list: `["Adult"," "]`, validForEvent: false, validForTwoSeats: false},
		{list: `["Adult\nChild"]`, validForEvent: false, validForTwoSeats: false},
		{list: `["Adult","\u001b[2J"]`, validForEvent: false, validForTwoSeats: false},
		{list: `["Adult",1]`, validForEvent: false, validForTwoSeats: false},
		{list: `["Adult"]`, validForEvent: true, validForTwoSeats: false},
		{list: `[]`, validForEvent: true, validForTwoSeats: false},
		{list: `"Adult,Child"`, validForEvent: false, validForTwoSeats: false},
		{list: numbered(dems.MaxTicketTypes), validForEvent: true, validForTwoSeats: false},
		{list: numbered(dems.MaxTicketTypes + 1), validForEvent: false, validForTwoSeats: false},
	} {
		event, order := draw.ExampleRequest(dems.AddEvent), draw.ExampleRequest(dems.PutOrder)
		event.Give(dems.ParamTicketTypes, c.list)
		order.Items = `[{"eventType":"seminar","eventID":"TORM100519","seats":2,"ticketTypes":` + c.list + `}]`

		for request, isValid := range map[*dems.Request]bool{&event: c.validForEvent, &order: c.validForTwoSeats} {
			command, err := draw.Cities.Parse(*request)
			if isValid && (err != nil || command.Level() != 7) || !isValid && !strings.Contains(fmt.Sprint(err), "ticketTypes must be a list") {
				t.Errorf("%s with %s: level %d, %v", request.Op, c.list, command.Level(), err)
			}
		}
	}
}

func FuzzTicketTypes(f *testing.F) {
	for _, seed := range []string{"Adult, Child", "Adult;;Child\n", `["Child, under 12",null]`, `["[1]"]`, "[VIP]", ","} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		types, valid := dems.ParseTicketTypes(text)
		if again, _ := dems.ParseTicketTypes(types.String()); valid && (again != types || !types.Valid()) {
			t.Errorf("%q is written as %s, and read as %q", string(types), types, string(again))
		}
	})
}
