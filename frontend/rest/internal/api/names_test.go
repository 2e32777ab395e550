package api

import (
	"fmt"
	"testing"

	"dems"
)

// dependsOnTypes reports whether a rejection might change if the front end read the cluster's current types. That is so
// if the first mistake is a type that is well-formed but unknown.
func TestDependsOnTypes(t *testing.T) {
	known := &dems.Catalogue{Cities: dems.Cities{{City: dems.City{'T', 'O', 'R'}, Name: "Toronto"}}}
	for name, test := range map[string]struct {
		first, second string // the types of an order's two items
		want          bool
	}{
		"an unknown type":                        {"play", "seminar", true},
		"a malformed type":                       {"?", "seminar", false},
		"an unknown type before a malformed one": {"play", "?", true},
		"a malformed type before an unknown one": {"?", "play", false},
	} {
		const items = `[{"eventType":%q,"eventID":"TORM100519"},{"eventType":%q,"eventID":"TORA100519"}]`
		request := dems.Request{
			Op: dems.PutOrder.String(), By: "TORC0001", CustomerID: "TORC0001", OrderID: "a",
			Items: fmt.Sprintf(items, test.first, test.second),
		}

		_, refusal := known.Parse(request)
		if dems.CodeOf(refusal) != dems.InvalidEventType {
			t.Fatalf("%s: got %v, want %v", name, refusal, dems.InvalidEventType)
		}
		if got := dependsOnTypes(known, &request, refusal); got != test.want {
			t.Errorf("%s: got %t, want %t", name, got, test.want)
		}
	}
}
