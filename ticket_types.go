package dems

import (
	"iter"
	"slices"
	"strings"

	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"
)

// TicketTypes is a list of ticket types, such as Adult and Child: those that an event offers, or one for each seat of a
// party, where an empty one is none. It is a text so that commands and bodies stay comparable; each type is followed by
// a line feed. JSON has it as a list, with null for none.
type TicketTypes string

const wrongTicketTypes = `ticketTypes is a list with one type or null for each of the item's seats, as in ["Adult","Child"]. ` +
	"A type has 1 to 32 characters, without line breaks or other control characters."

// NewTicketTypes returns the list of some types. It checks nothing.
func NewTicketTypes(names ...string) TicketTypes {
	if len(names) == 0 {
		return ""
	}
	return TicketTypes(strings.Join(names, "\n") + "\n")
}

// ParseTicketTypes parses a JSON list, or types with commas, semicolons or line breaks between them.
func ParseTicketTypes(text string) (list TicketTypes, valid bool) {
	if value := jsontext.Value(text); value.Kind() == '[' && value.IsValid() {
		err := list.UnmarshalJSON(value)
		return list, err == nil
	}

	text = strings.NewReplacer(";", ",", "\n", ",").Replace(strings.TrimFunc(text, isBlank))
	if text == "" {
		return "", true
	}

	names := strings.Split(text, ",")
	for i := range names {
		names[i] = strings.TrimFunc(names[i], isBlank)
	}
	list = NewTicketTypes(names...)
	return list, list.Valid()
}

// Len returns the length of the list.
func (t TicketTypes) Len() int { return strings.Count(string(t), "\n") }

// All returns the types in their order, and "" for none.
func (t TicketTypes) All() iter.Seq[string] {
	return func(yield func(string) bool) {
		for rest := string(t); rest != ""; {
			var name string
			name, rest, _ = strings.Cut(rest, "\n")
			if !yield(name) {
				return
			}
		}
	}
}

// OrNone returns the list, or the empty one if no seat has a type. Answers have the types of seats in this way.
func (t TicketTypes) OrNone() TicketTypes {
	if t.Len() == len(t) {
		return ""
	}
	return t
}

// Valid reports whether each type is plain text of at most MaxTicketTypeCharacters.
func (t TicketTypes) Valid() bool {
	for name := range t.All() {
		if !validText(name, MaxTicketTypeCharacters, "") {
			return false
		}
	}
	return t == "" || t[len(t)-1] == '\n'
}

// Fit reports whether a request for some seats can have the list: it is empty, or has a type or none for each.
func (t TicketTypes) Fit(seats uint32) bool { return t == "" || t.Len() == int(seats) && t.Valid() }

// canBeOffered reports whether an event can have the list.
func (t TicketTypes) canBeOffered() bool {
	if t == "" {
		return true
	}

	names := slices.Sorted(t.All())
	return t.Valid() && len(names) <= MaxTicketTypes && names[0] != "" && len(slices.Compact(names)) == t.Len()
}

// String returns the types with commas between them, or as JSON if that would be read as something else.
func (t TicketTypes) String() string {
	names := slices.Collect(t.All())
	plain := strings.Join(names, ", ")
	if read, _ := ParseTicketTypes(plain); read == t && !slices.Contains(names, "") {
		return plain
	}
	return string(t.appendJSON(nil))
}

// appendMember appends the member ticketTypes, unless the list is empty.
func (t TicketTypes) appendMember(dst []byte) []byte {
	if t == "" {
		return dst
	}
	return t.appendJSON(appendMemberName(dst, "ticketTypes"))
}

func (t TicketTypes) appendJSON(dst []byte) []byte {
	dst = append(dst, '[')
	start := len(dst)
	for name := range t.All() {
		dst = appendIf(dst, len(dst) > start, ",")
		if name == "" {
			dst = append(dst, "null"...)
		} else {
			dst, _ = jsontext.AppendQuote(dst, name) // it replaces what is not UTF-8
		}
	}
	return append(dst, ']')
}

// MarshalJSON returns a list of strings and nulls.
func (t TicketTypes) MarshalJSON() ([]byte, error) { return t.appendJSON(nil), nil }

// UnmarshalJSON is the inverse of MarshalJSON. It ignores spaces around a type.
func (t *TicketTypes) UnmarshalJSON(text []byte) error {
	var read []*string
	if json.Unmarshal(text, &read) != nil {
		return newError(MalformedRequest, wrongTicketTypes)
	}

	names := make([]string, len(read))
	for i, name := range read {
		if name == nil {
			continue
		}
		names[i] = strings.TrimFunc(*name, isBlank)
		if names[i] == "" || !validText(names[i], MaxTicketTypeCharacters, "") {
			return newError(MalformedRequest, wrongTicketTypes)
		}
	}
	*t = NewTicketTypes(names...)
	return nil
}

// adviceOnListed returns the detail of UnknownTicketType at an event that offers these types.
func (t TicketTypes) adviceOnListed() string {
	if t == "" {
		return "The event has no ticket types; leave ticketTypes out, or have a manager list them."
	}
	return "The event has no such ticket type; choose from " + string(t.appendJSON(nil)) + "."
}
