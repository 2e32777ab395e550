package fsm

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"dems"
)

// This file is the part of modelMachine (see model_test.go) that predicts the event types, time zones and settings.

// firstTypes are those that every cluster has, in their order.
var firstTypes = []string{"conference", "seminar", "tradeshow"}

// modelCatalogue is what managers and operators have set up.
type modelCatalogue struct {
	labels       map[string]string // of all types, by name
	zones        map[string]string // by city
	limit        *int              // the monthly limit, or nil for none
	closes       *bool             // the setting closeWhenOver; nil below level 7
	closesAtEnd  *bool             // nil below level 8
	offlineDoors *bool             // nil below level 9
	closesCustom *bool             // the setting closeCustomWhenOver; nil below level 11
}

// newModelCatalogue returns the defaults of a new cluster. The model spells them out, to be independent of the machine.
func newModelCatalogue() modelCatalogue {
	return modelCatalogue{
		labels: map[string]string{"conference": "", "seminar": "", "tradeshow": ""},
		zones:  map[string]string{"MTL": "America/Toronto", "OTW": "America/Toronto", "TOR": "America/Toronto"},
		limit:  new(3),
	}
}

// typeOrder returns a sort key that puts the three built-in types before the custom ones, and each group in order of
// name.
func typeOrder(name string) string {
	if slices.Contains(firstTypes, name) {
		return "1" + name
	}
	return "2" + name
}

func inTypeOrder(a, b string) int { return strings.Compare(typeOrder(a), typeOrder(b)) }

// answer returns what the query for the catalogue gives.
func (c *modelCatalogue) answer() dems.Catalogue {
	answer := dems.Catalogue{Settings: dems.Settings{
		MonthlyLimit: c.limit, CloseWhenOver: c.closes, CloseAtEnd: c.closesAtEnd, OfflineDoors: c.offlineDoors,
		CloseCustomWhenOver: c.closesCustom,
	}}
	for _, name := range slices.SortedFunc(maps.Keys(c.labels), inTypeOrder) {
		answer.Types = append(answer.Types, dems.NamedType{Name: name, Label: c.labels[name]})
	}
	for _, city := range slices.Sorted(maps.Keys(c.zones)) {
		answer.Zones = append(answer.Zones, dems.CityZone{City: dems.City([]byte(city)), Zone: c.zones[city]})
	}
	return answer
}

func (c *modelCatalogue) hasType(name string) bool {
	_, found := c.labels[name]
	return found
}

// lacksType reports whether a command names a type that does not exist. Only addType may.
func (c *modelCatalogue) lacksType(command dems.Command) bool {
	isUnknown := func(key dems.EventKey) bool { return key.TypeName != "" && !c.hasType(key.TypeName) }
	keys := []dems.EventKey{command.Event, command.OldEvent, command.To}
	for _, item := range command.OrderItems() {
		keys = append(keys, item.Event)
	}
	return command.Op != dems.AddType && slices.ContainsFunc(keys, isUnknown)
}

func (c *modelCatalogue) addType(command dems.Command) dems.Result {
	if command.By.Role != dems.Manager {
		return refused(dems.ForbiddenRole)
	}

	name := command.Event.TypeString()
	// The plural of an existing type means that type.
	if singular := strings.TrimSuffix(name, "s"); !c.hasType(name) && c.hasType(singular) {
		name = singular
	}

	outcome := dems.Updated
	if !c.hasType(name) {
		outcome = dems.Created
	}
	if outcome == dems.Created && len(c.labels) == 255 { // dems.MaxTypes
		return refused(dems.TooManyTypes)
	}

	c.labels[name] = cmp.Or(command.Label, c.labels[name])
	key := dems.KeyOf(name, dems.EventID{})
	return dems.Result{Outcome: outcome, Type: key.Type, TypeName: key.TypeName, Label: c.labels[name]}
}
