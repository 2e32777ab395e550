package dems

import (
	"encoding/json"
	"reflect"
	"slices"
	"testing"
)

func TestEveryFieldOfAChangeIsAMember(t *testing.T) {
	var c Change
	var held []any
	c.members(nil, nil, func(name string) bool {
		held = append(held, c.Member(name))
		return false
	})

	for field, value := range reflect.ValueOf(&c).Elem().Fields() {
		isHead := field.Name == "ID" || field.Name == "Command" || field.Name == "Timed"
		isForEmail := field.Name == "RemovedDetails" || field.Name == "FormerTickets" // consumers of the feed don't get these
		isMember := slices.Contains(held, value.Addr().Interface())
		if want := !isForEmail; !isHead && isMember != want {
			t.Errorf("Change.members has the field %s: %t, want %t", field.Name, isMember, want)
		}
	}
}

func TestIdentifiersRoundTripThroughJSON(t *testing.T) {
	type identifiers struct {
		City  City
		User  UserID
		ID    EventID
		Event EventType
		Slot  Slot
		Date  Date
	}
	want := identifiers{
		City:  City{'T', 'O', 'R'},
		User:  UserID{City: City{'M', 'T', 'L'}, Role: Customer, Number: 7},
		ID:    EventID{City: City{'O', 'T', 'W'}, Slot: Evening, Date: Date{19, 5, 10}},
		Event: TradeShow,
		Slot:  Afternoon,
		Date:  Date{0, 2, 29},
	}
	text, err := json.Marshal(want)
	if err != nil {
		t.Fatal(err)
	}
	var got identifiers
	if err := json.Unmarshal(text, &got); err != nil {
		t.Fatal(err)
	}
	if got != want {
		t.Errorf("%s reads as %+v", text, got)
	}
}

func TestMalformedIdentifiersHaveTheirCode(t *testing.T) {
	var (
		city      = City{'T', 'O', 'R'}
		user      UserID
		id        EventID
		eventType EventType
	)
	for _, test := range []struct {
		name string
		err  error
		want Code
	}{
		{"city", city.UnmarshalText([]byte("TORO")), MalformedRequest},
		{"user", user.UnmarshalText([]byte("TORX0001")), InvalidUserID},
		{"event ID", id.UnmarshalText([]byte("TORM310219")), InvalidEventID},
		{"event type", eventType.UnmarshalText([]byte("")), InvalidEventType},
	} {
		if got := CodeOf(test.err); got != test.want {
			t.Errorf("%s: code %v, want %v", test.name, got, test.want)
		}
	}
	if city != (City{'T', 'O', 'R'}) {
		t.Errorf("a refusal changed the city to %v", city)
	}
}

// ChangeDescription changes the description of an operation until the test ends. The test must not
// be parallel.
func ChangeDescription(t *testing.T, op Op, change func(*Description)) {
	before := descriptions[op]
	t.Cleanup(func() { descriptions[op] = before })

	change(&descriptions[op])
}
