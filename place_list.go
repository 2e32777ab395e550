package dems

import (
	"iter"
	"slices"
	"strings"

	"dems/internal/seating"

	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"
)

// PlaceList is some numbered seats, each as section, row and label, as in "Stalls/A/7,Stalls/A/5". It is a text so
// that commands and bodies stay comparable. JSON has it as a list.
type PlaceList string

// NewPlaceList returns the list of some places. It checks nothing.
func NewPlaceList(places ...string) PlaceList { return PlaceList(strings.Join(places, ",")) }

// ParsePlaceList parses a JSON list, or places with commas between them. A place may leave out an empty section,
// and then an empty row.
func ParsePlaceList(text string) (PlaceList, bool) {
	var places []string
	if json.Unmarshal([]byte(text), &places) != nil {
		if jsontext.Value(text).Kind() == '[' && jsontext.Value(text).IsValid() {
			return "", false
		}
		places = strings.FieldsFunc(text, func(r rune) bool { return r == ',' || r == '\n' })
	}
	return canonicalPlaces(places)
}

func canonicalPlaces(places []string) (PlaceList, bool) {
	for i, typed := range places {
		if seating.ValidName(typed) {
			continue
		}

		places[i] = seating.CanonicalName(typed)
		if !seating.ValidName(places[i]) {
			return "", false
		}
	}
	return NewPlaceList(places...), true
}

// Len returns the number of places. A range counts as one.
func (l PlaceList) Len() int {
	if l == "" {
		return 0
	}
	return strings.Count(string(l), ",") + 1
}

// All returns the places in their order.
func (l PlaceList) All() iter.Seq[string] {
	return func(yield func(string) bool) {
		for rest := string(l); rest != ""; {
			var place string
			place, rest, _ = strings.Cut(rest, ",")
			if !yield(place) {
				return
			}
		}
	}
}

// Valid reports whether each place has its three parts. It does not check that a plan has them.
func (l PlaceList) Valid() bool {
	for place := range l.All() {
		if !seating.ValidName(place) {
			return false
		}
	}
	return !strings.HasSuffix(string(l), ",")
}

// CanPick reports whether a request for some seats can have the list: it is empty, or has a different place for each.
func (l PlaceList) CanPick(seats uint32) bool {
	if l == "" {
		return true
	}
	if seats > MaxSeats || l.Len() != int(seats) || !l.Valid() {
		return false
	}

	places := make([]string, 0, 8) // a usual party stays on the stack
	for place := range l.All() {
		places = append(places, place)
	}
	slices.Sort(places)
	return len(slices.Compact(places)) == int(seats)
}

func (l PlaceList) appendJSON(dst []byte) []byte {
	dst = append(dst, '[')
	start := len(dst)
	for place := range l.All() {
		if len(dst) > start {
			dst = append(dst, ',')
		}
		dst = appendPlace(dst, place)
	}
	return append(dst, ']')
}

// appendPlace appends a place as a JSON string.
func appendPlace(dst []byte, place string) []byte {
	dst, _ = jsontext.AppendQuote(dst, place) // it replaces what is not UTF-8
	return dst
}

// MarshalJSON returns a list of strings.
func (l PlaceList) MarshalJSON() ([]byte, error) { return l.appendJSON(nil), nil }

// UnmarshalJSON is the inverse of MarshalJSON.
func (l *PlaceList) UnmarshalJSON(text []byte) error {
	var places []string
	err := json.Unmarshal(text, &places)
	list, valid := canonicalPlaces(places)
	if err != nil || !valid {
		return newError(MalformedRequest, wrongPlaces)
	}
	*l = list
	return nil
}
