package dems

import (
	"slices"
	"strings"
)

// Catalogue is what the owner of a cluster has set up for its events. Its lists are shared, so they must
// not be changed.
type Catalogue struct {
	Cities   Cities
	Types    []NamedType // the three, then the own ones by name; without it, the three
	Zones    []CityZone  // of the cities that have one, in their order
	Settings Settings

	// AnyType makes the parsers accept every well-formed name of a type. It is for clients, which leave
	// the decision to a front end.
	AnyType bool
}

// CityZone is the time zone of a city.
type CityZone struct {
	City City
	Zone string // its name in the tz database, as in America/Toronto
}

// DefaultZone is the zone with which the three default cities begin.
const DefaultZone = "America/Toronto"

// Zone returns the name of a city's time zone, or "" if it has none.
func (c *Catalogue) Zone(city City) string {
	for _, zone := range c.Zones {
		if zone.City == city {
			return zone.Zone
		}
	}
	return ""
}

// Settings are the rules that operators can change.
type Settings struct {
	// MonthlyLimit is in how many events of one calendar month outside the home city a customer may have
	// seats: 0 to MaxMonthlyLimit, or nil for no limit.
	MonthlyLimit *int `json:"monthlyLimit"`
	// CloseWhenOver puts an event that is over outside its sales window. It is nil below level 7, and in a change
	// that keeps it.
	CloseWhenOver *bool `json:"closeWhenOver,omitzero"`
}

// ClosesWhenOver reports whether CloseWhenOver is on.
func (s Settings) ClosesWhenOver() bool { return s.CloseWhenOver != nil && *s.CloseWhenOver }

// DefaultSettings returns those with which a cluster begins.
func DefaultSettings() Settings { return Settings{MonthlyLimit: new(MaxForeignBookingsPerMonth)} }

// Validate returns an *Error that names a setting with a value that it cannot have.
func (s Settings) Validate() error {
	if s.MonthlyLimit != nil && (*s.MonthlyLimit < 0 || *s.MonthlyLimit > MaxMonthlyLimit) {
		return newError(MalformedRequest, "monthlyLimit is a whole number from 0 to 1000, or null for no limit.")
	}
	return nil
}

// ParseType parses the name of a type as ParseEventType does, and knows the own types, too. A name that
// exists wins over the reading of its s as a plural. The key has no ID.
func (c *Catalogue) ParseType(text string) (EventKey, bool) {
	key, valid := parseAnyType(text)
	if !valid || !c.resolve(&key) {
		return EventKey{}, false
	}
	return key, true
}

// resolve gives the own type of a key the name under which the catalogue has it. It reports whether
// the type is accepted.
func (c *Catalogue) resolve(key *EventKey) bool {
	if key.Type != OwnType || c.has(key.TypeName) {
		return true
	}

	singular, plural := strings.CutSuffix(key.TypeName, "s")
	if plural && c.has(singular) {
		key.TypeName = singular
		return true
	}
	return c.AnyType
}

func (c *Catalogue) has(name string) bool {
	return slices.ContainsFunc(c.Types, func(t NamedType) bool { return t.Name == name })
}

// unknownTypes resolves the types of a command, and returns the parameters whose types are not accepted.
// addType accepts a new one.
func (c *Catalogue) unknownTypes(command *Command) (unknown ParameterSet) {
	for p := range (command.Op.Parameters() & typeParameters).All() {
		if !c.resolve(command.Field(p).(*EventKey)) && command.Op != AddType {
			unknown = unknown.With(p)
		}
	}
	return unknown
}
