package openapi

import (
	"strings"

	"dems"
	"dems/internal/field"
)

// quotas is the schema of an event's seat categories. Like the other partial schemas in this file, it lacks the "type"
// keyword, which callers add because it may have to allow null.
var quotas = object{
	{"maxProperties", dems.MaxCategories},
	{"additionalProperties", object{{"type", "integer"}, {"minimum", 0}, {"maximum", dems.MaxCapacity}}},
}

// placeItems is the partial schema of a list of seat numbers.
var placeItems = object{{"items", object{{"type", "string"}}}}

// listedTypes is the partial schema of the ticket types that an event offers. seatTypes is that of a list with one
// ticket type, or null, for each seat.
var (
	listedTypes = object{
		{"items", object{{"type", "string"}, {"minLength", 1}, {"maxLength", dems.MaxTicketTypeCharacters}}},
		{"maxItems", dems.MaxTicketTypes},
	}
	seatTypes = object{{"items", object{{"type", []any{"string", "null"}}}}}
)

// The name ticketTypes has two meanings, and openapi_source.json describes only the event's field. requestedSeatTypes is
// the partial schema of the parameter of joinWaitlist, and changedTypes is that of either one in the change feed.
var (
	requestedSeatTypes = seatTypes.with("maxItems", dems.MaxSeats).with("description", "One of the event's ticket types, or "+
		"`null`, for each seat. The seats that the customer gets from the waiting list have these types. Requires feature level 11.")
	changedTypes = seatTypes.with("description", "For `addEvent`, the event's new ticket types, or `null` if they were removed. "+
		"For a booking, hold or waiting-list entry, the ticket type of each seat, or `null` for a seat without one.")
)

// requestField returns the schema of the event field f in a request, without the "type" keyword.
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

// changedField is the partial schema of any event field in the change feed.
var changedField = object{{"description", "Present if an addEvent request set this field. " +
	"A null value means that the field was cleared."}}

// answerField returns the schema of the event field f in a response. Responses omit zero values, so a number is at
// least 1.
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

// fields returns the properties for an event's fields in a response. note is appended to the descriptions of long text
// fields.
func (g *generator) fields(note string) object {
	var properties object
	for i := range field.Table {
		f := &field.Table[i]
		schema := answerField(f)

		switch {
		case f.Long:
			schema = schema.with("description", helpOf(f)+note)
		case f.Kind != field.TimeOfDay: // the shared TimeOfDay schema already has a description
			schema = schema.with("description", helpOf(f))
		}
		properties = properties.with(f.Name, schema.merge(g.Values[f.Name].Answer))
	}
	return properties
}

// captionFields returns the properties of an event's caption: the fields that a customer's schedule shows.
func (*generator) captionFields() object {
	var properties object
	for i := range field.Table {
		if f := &field.Table[i]; f.Caption {
			properties = properties.with(f.Name, answerField(f))
		}
	}
	return properties
}

// helpOf returns the help text of the command-line flag for f, as a sentence.
func helpOf(f *field.Field) string {
	help := strings.ReplaceAll(f.Help, "`", "")
	if help == "" {
		return ""
	}
	return strings.ToUpper(help[:1]) + help[1:] + "."
}
