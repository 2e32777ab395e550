package domain

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"dems"
	"dems/test/draw"
)

func TestItemsThatAreRefused(t *testing.T) {
	item := func(id string, rest string) string {
		return fmt.Sprintf(`{"eventType":"plays","eventID":"TOR:%s"%s}`, id, rest)
	}
	list := func(items ...string) string { return "[" + strings.Join(items, ",") + "]" }
	many := make([]string, dems.MaxOrderItems+1)
	for i := range many {
		many[i] = item(fmt.Sprint(i), "")
	}

	const none = -1
	for _, test := range []struct {
		items string
		code  dems.Code
		item  int // the index of the item that the error is about
	}{
		{list(many[1:]...), dems.OK, none}, // exactly MaxOrderItems
		// An item has one seat by default, and an order at most dems.MaxSeats (100).
		{list(item("a", `,"seats":99,"category":"A"`), item("a", `,"category":"b"`)), dems.OK, none},
		{"", dems.MalformedRequest, none},
		{"[]", dems.MalformedRequest, none},
		{item("a", ""), dems.MalformedRequest, none}, // not a list
		{list(many...), dems.MalformedRequest, none},
		{list(item("a", `,"price":3`)), dems.MalformedRequest, 0}, // an unknown field
		{list(item("a", ""), item("b", `,"seats":0`)), dems.MalformedRequest, 1},
		{list(item("a", `,"seats":1.5`)), dems.MalformedRequest, 0},
		{list(item("a", `,"seats":100`), item("b", "")), dems.MalformedRequest, 1},                   // 101 seats
		{list(item("a", `,"category":"A"`), item("A", `,"category":"a"`)), dems.MalformedRequest, 1}, // a duplicate but for case
		{list(item("a", `,"category":"a b"`)), dems.MalformedRequest, 0},
		{list(item("a", ""), item("a b", "")), dems.InvalidEventID, 1},
		{`[{"eventType":"opera","eventID":"TOR:a"}]`, dems.InvalidEventType, 0}, // the catalogue has plays, but no operas
	} {
		request := draw.ExampleRequest(dems.PutOrder)
		request.Items = test.items
		_, err := draw.Catalogue.Parse(request)

		named := none
		if refusal, ok := errors.AsType[*dems.Error](err); ok && refusal.Item != nil {
			named = *refusal.Item
		}
		if dems.CodeOf(err) != test.code || named != test.item {
			t.Errorf("%.100s: %v about item %d, want %s about %d", test.items, err, named, test.code.String(), test.item)
		}
	}
}

// An order ID has up to 64 characters, and has to be usable as one segment of a URL's path.
func TestOrderIDs(t *testing.T) {
	for id, want := range map[string]bool{
		"Cart:7|a.b_c-": true, ".a": true, strings.Repeat("a", 64): true,
		"": false, ".": false, "..": false, "a/b": false, strings.Repeat("a", 65): false,
	} {
		if dems.ValidOrderID(id) != want {
			t.Errorf("%q: want %t", id, want)
		}
	}
}

// Categories have a name and a number of seats, up to dems.MaxCapacity. The canonical form is lowercase and sorted.
func TestCategoriesAsPeopleWriteThem(t *testing.T) {
	const refused = "refused"
	for text, want := range map[string]dems.Categories{
		`{"Student":50, "stalls":300}`: "stalls=300,student=50", "student = 50; Stalls: 0": "stalls=0,student=50",
		"{}": "", `{"a":1,"A":2}`: refused, `{"a":null}`: refused, `{"a":-1}`: refused, `{"a":1000001}`: refused,
		`{"a=1,b":2}`: refused, `{"":1}`: refused, "a": refused, "a b=1": refused, "[1]": refused,
	} {
		if got, ok := dems.ParseCategories(text); ok != (want != refused) || ok && got != want {
			t.Errorf("%s is %q (%t), want %q", text, got, ok, want)
		}
	}
}

func TestEachCodeHasOneText(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		code := draw.TicketCode(t)
		text := code.String()
		// Case, surrounding space and a dash, here at an arbitrary position, are ignored.
		if got, ok := dems.ParseTicketCode(" " + strings.ToLower(text[:9]) + "-" + text[9:] + "\n"); !ok || got != code {
			t.Fatalf("%s is read as %s (%t)", text, got, ok)
		}

		// Changing any of the 26 characters yields another code, except that 0 and 1 are read as the letters O and I.
		at := rapid.IntRange(0, len(text)-1).Draw(t, "at")
		other := text[:at] + rapid.StringMatching("[A-Z0-9]").Draw(t, "letter") + text[at+1:]
		if len(text) != 26 || (strings.NewReplacer("0", "O", "1", "I").Replace(other) == text) != (dems.ScannedCode(other) == code) {
			t.Fatalf("%s is read as %s", other, text)
		}
	})
}

func FuzzOrderParameters(f *testing.F) {
	f.Add(draw.ExampleRequest(dems.PutOrder).Items)
	f.Add(`{"stalls":3}`)
	f.Add("stalls=3,student=1")

	f.Fuzz(func(t *testing.T, text string) {
		if categories, ok := dems.ParseCategories(text); ok {
			object, _ := categories.MarshalJSON()
			if again, _ := dems.ParseCategories(string(object)); again != categories {
				t.Fatalf("%q is %q, and then %q", text, categories, again)
			}
		}

		request := draw.ExampleRequest(dems.PutOrder)
		request.Items = text
		if command, err := draw.Catalogue.Parse(request); err == nil && draw.Cities.Check(&command) != dems.OK {
			t.Fatalf("%q is parsed, and fails the check", text)
		}
	})
}
