package openapi

import (
	"strings"

	"dems"
	"dems/internal/field"
)

// quotas is the schema of an event's categories, but for its type.
var quotas = object{
	{"maxProperties", dems.MaxCategories},
	{"additionalProperties", object{{"type", "integer"}, {"minimum", 0}, {"maximum", dems.MaxCapacity}}},
}

// placeItems is the schema of a list of places, but for its type.
var placeItems = object{{"items", object{{"type", "string"}}}}

// listedTypes is the schema of an event's ticket types, and seatTypes that of some seats', but for their type.
var (
	listedTypes = object{
		{"items", object{{"type", "string"}, {"minLength", 1}, {"maxLength", dems.MaxTicketTypeCharacters}}},
		{"maxItems", dems.MaxTicketTypes},
	}
	seatTypes = object{{"items", object{{"type", []any{"string", "null"}}}}}
)

// requestField returns the schema of an event's field in a request, but for its type.
func requestField(f *field.Field) object {
	var schema object
	description := helpOf(f)

	switch f.Kind {
	case field.Text:
		schema = object{{"maxLength", f.Max}}
		if f.Long {
			description += " The only control characters allowed are line breaks and tabs."
		} else {
			description += " Control characters are not allowed."
		}
	case field.TimeOfDay:
		description = "The local time at the venue, in HH:MM format."
	case field.Instant:
		schema = object{{"format", "date-time"}}
		description += " Use RFC 3339 format, with an offset."
	case field.Day:
		schema = object{{"format", "date"}}
	case field.Number:
		schema = object{{"minimum", f.Min}, {"maximum", f.Max}}
	case field.Quotas:
		schema = quotas
	case field.Places:
		schema = placeItems
	case field.Names:
		schema = listedTypes
	}

	return schema.with("description", description)
}

// changedField is the schema of every field in a change, but for its type.
var changedField = object{{"description", "Present if an addEvent request set this field. " +
	"A null value means that the field was cleared."}}

// answerField returns the schema of a field in an answer, which leaves out a zero value.
func answerField(f *field.Field) object {
	switch f.Kind {
	case field.TimeOfDay:
		return reference("schemas", "TimeOfDay")
	case field.Instant:
		return object{{"type", "string"}, {"format", "date-time"}}
	case field.Day:
		return object{{"type", "string"}, {"format", "date"}}
	case field.Number:
		return object{{"type", "integer"}, {"minimum", 1}, {"maximum", f.Max}}
	case field.Quotas:
		return object{{"type", "object"}}.merge(quotas)
	case field.Places:
		return object{{"type", "array"}}.merge(placeItems)
	case field.Names:
		return object{{"type", "array"}}.merge(listedTypes)
	case field.Switch:
		return object{{"type", "boolean"}}
	}
	return object{{"type", "string"}}
}

// fields returns the properties of an event in an answer. The note is added to the descriptions of long texts.
func (g *generator) fields(note string) object {
	var properties object
	for i := range field.Table {
		f := &field.Table[i]
		schema := answerField(f)

		switch {
		case f.Long:
			schema = schema.with("description", helpOf(f)+note)
		case f.Kind != field.TimeOfDay: // whose schema has one
			schema = schema.with("description", helpOf(f))
		}
		properties = properties.with(f.Name, schema.merge(g.Values[f.Name].Answer))
	}
	return properties
}

// captionFields returns the properties of an event that schedules show.
func (*generator) captionFields() object {
	var properties object
	for i := range field.Table {
		if f := &field.Table[i]; f.Caption {
			properties = properties.with(f.Name, answerField(f))
		}
	}
	return properties
}

// helpOf returns the help of a field's flag as a sentence.
func helpOf(f *field.Field) string {
	help := strings.ReplaceAll(f.Help, "`", "")
	if help == "" {
		return ""
	}
	return strings.ToUpper(help[:1]) + help[1:] + "."
}
