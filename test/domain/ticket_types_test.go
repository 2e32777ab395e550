package domain

import (
	"fmt"
	"strings"
	"testing"

	"dems"
	"dems/test/draw"
)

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
		list              string
		ofEvent, ofSeats2 bool
	}{
		{`[" Adult ","=1+1, <b>"]`, true, true},
		{`["Adult","` + longest + `"]`, true, true},
		{`["Adult","x` + longest + `"]`, false, false},
		{`["Adult","Adult"]`, false, true},
		{`["Adult",null]`, false, true},
		{`[null,null]`, false, true},
		{`["Adult"," "]`, false, false},
		{`["Adult\nChild"]`, false, false},
		{`["Adult","\u001b[2J"]`, false, false},
		{`["Adult",1]`, false, false},
		{`["Adult"]`, true, false},
		{`[]`, true, false},
		{`"Adult,Child"`, false, false},
		{numbered(dems.MaxTicketTypes), true, false},
		{numbered(dems.MaxTicketTypes + 1), false, false},
	} {
		event, order := draw.ExampleRequest(dems.AddEvent), draw.ExampleRequest(dems.PutOrder)
		event.Give(dems.ParamTicketTypes, c.list)
		order.Items = `[{"eventType":"seminar","eventID":"TORM100519","seats":2,"ticketTypes":` + c.list + `}]`

		for request, isValid := range map[*dems.Request]bool{&event: c.ofEvent, &order: c.ofSeats2} {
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
