package dems

import (
	"cmp"
	"strings"
)

// EventType is a kind of event: one of the three that every cluster has, or OwnType. The zero EventType
// is none.
type EventType uint8

// The event types, in the order in which events of the same slot and city are listed.
const (
	Conference EventType = 1
	Seminar    EventType = 2
	TradeShow  EventType = 3

	// OwnType stands for every type that a manager has added. A field TypeName beside it says which.
	OwnType EventType = 255
)

// EventTypes lists the three types that every cluster has, in order.
var EventTypes = [...]EventType{Conference, Seminar, TradeShow}

var eventTypeNames = [...]string{"", "conference", "seminar", "tradeshow"}

// ownTypeText is the text of OwnType. It is the name of no type.
const ownTypeText = "(own)"

// ParseEventType parses the name of one of the three types. It ignores case, spaces, hyphens,
// underscores and a plural s. Catalogue.ParseType knows own types, too.
func ParseEventType(text string) (EventType, bool) {
	name := strings.TrimSuffix(foldType(text), "s")
	for _, eventType := range EventTypes {
		if eventTypeNames[eventType] == name {
			return eventType, true
		}
	}
	return 0, false
}

// foldType returns the name of a type without capitals, spaces, hyphens and underscores.
func foldType(text string) string {
	if len(text) > maxIdentifierBytes {
		return ""
	}
	if consistsOf(text, isLowerOrDigit) { // as programs send it
		return text
	}

	return strings.Map(func(r rune) rune {
		if isBlank(r) || isDash(r) || r == '_' {
			return -1
		}
		return lowerASCII(r)
	}, text)
}

// parseAnyType parses the name of a type, whether or not a cluster has it. The key has no ID.
func parseAnyType(text string) (EventKey, bool) {
	if eventType, known := ParseEventType(text); known {
		return EventKey{Type: eventType}, true
	}

	name := foldType(text)
	if !validTypeName(name) {
		return EventKey{}, false
	}
	return EventKey{Type: OwnType, TypeName: name}, true
}

// validTypeName reports whether an own type can have a name.
func validTypeName(name string) bool {
	for _, taken := range eventTypeNames[1:] {
		if strings.TrimSuffix(name, "s") == taken {
			return false
		}
	}
	return len(name) >= 2 && len(name) <= MaxTypeNameBytes && validName(name, isLowerOrDigit)
}

// Valid reports whether the type is one of the three. EventKey.ValidType knows own types, too.
func (t EventType) Valid() bool { return t >= Conference && t <= TradeShow }

// String returns the name of one of the three types, "(own)" for OwnType, or "" for none.
// EventKey.TypeString returns the name of any type.
func (t EventType) String() string {
	switch {
	case t == OwnType:
		return ownTypeText
	case !t.Valid():
		return ""
	}
	return eventTypeNames[t]
}

func (t EventType) MarshalText() ([]byte, error) { return []byte(t.String()), nil }

// KeyOf returns the key of an event, given the name of its type as answers have it. With "" the key has
// no type. It checks nothing.
func KeyOf(typeName string, id EventID) EventKey {
	if eventType, known := Named[EventType](eventTypeNames[:], typeName); known {
		return EventKey{Type: eventType, ID: id}
	}
	return EventKey{Type: OwnType, TypeName: typeName, ID: id}
}

// WithID returns the key of the event that has the same type and another ID.
func (k EventKey) WithID(id EventID) EventKey {
	return EventKey{Type: k.Type, TypeName: k.TypeName, ID: id}
}

// TypeString returns the name of the key's type, or "" if it has none.
func (k EventKey) TypeString() string {
	if k.Type == OwnType {
		return k.TypeName
	}
	return k.Type.String()
}

// ValidType reports whether the key has one of the three types, or an own one with a well-formed name.
func (k EventKey) ValidType() bool {
	if k.Type == OwnType {
		return validTypeName(k.TypeName)
	}
	return k.Type.Valid() && k.TypeName == ""
}

// SameType reports whether two keys have the same type.
func (k EventKey) SameType(other EventKey) bool {
	return k.Type == other.Type && k.TypeName == other.TypeName
}

// compareTypes orders the three types before the own ones, and those by name.
func compareTypes(a, b EventKey) int {
	return cmp.Or(cmp.Compare(a.Type, b.Type), cmp.Compare(a.TypeName, b.TypeName))
}

// NamedType is a type with the label that people see.
type NamedType struct {
	Name  string `json:"eventType"`
	Label string `json:"label,omitzero"`
}
