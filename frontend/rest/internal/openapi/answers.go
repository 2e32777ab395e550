package openapi

import (
	"encoding"
	"reflect"
	"slices"
	"strings"
	"time"

	"dems"
)

// In the source (the handwritten openapi_source.json), the schema of a response can begin with one of these fields,
// whose value is a key of answers. The schema is then derived from that Go type, and its "properties" only add what Go
// doesn't know, such as descriptions.
const (
	allOfType  = "$all"  // include every field; by default, those without omitzero or another option are required
	someOfType = "$some" // include only the fields that are listed in "required" or "properties"
)

// answers maps schema names to the Go types that occur in responses. A struct field of one of these types becomes a
// reference to that schema.
var answers = map[string]any{
	"Result": dems.ResultBody{}, "Problem": dems.Problem{}, "Event": dems.EventBody{}, "Booking": dems.BookingBody{},
	"Affected": dems.AffectedBody{}, "Hold": dems.HoldBody{}, "Wait": dems.WaitBody{}, "Effect": dems.EffectBody{},
	"Archived": dems.Archived{}, "ShortenedOrder": dems.ShortenedOrder{},
	"Order": dems.OrderBody{}, "Item": dems.ItemBody{}, "Ticket": dems.TicketBody{}, "Type": dems.NamedType{},
	"Plan": dems.Plan{}, "PlanRow": dems.PlanRow{}, "PlaceMap": dems.PlaceMap{}, "ByCategory": dems.ByCategory{},
	"OrderKey": dems.OrderKey{}, "Regrouped": dems.Regrouped{},

	"City": dems.City{}, "UserID": dems.UserID{}, "EventID": dems.EventID{}, "EventType": dems.EventType(0),
}

// completeAnswer derives the rest of written, a schema that begins with allOfType or someOfType, from its Go type. It
// returns any other schema unchanged.
func (g *generator) completeAnswer(written object) object {
	if len(written) == 0 || !slices.Contains([]string{allOfType, someOfType}, written[0].name) {
		return written
	}
	typeName, _ := written[0].value.(string)
	if answers[typeName] == nil {
		g.fail(written[0].name, "no answer has the type %v", written[0].value)
		return written
	}

	described := written.child("properties")
	required, listsRequired := written.get("required").([]any)
	var properties object
	for _, f := range reflect.VisibleFields(reflect.TypeOf(answers[typeName])) {
		name, options, _ := strings.Cut(f.Tag.Get("json"), ",")
		isWanted := written[0].name == allOfType || described.get(name) != nil || slices.Contains(required, any(name))
		if !isWanted || name == "" || name == "typeName" { // the API shows a custom type in eventType instead
			continue
		}

		schema := described.child(name)
		if schema.get("$ref") == nil {
			schema = schemaOf(f.Type, name, options).merge(schema)
		}
		properties = properties.with(name, schema)
		if options == "" && !listsRequired {
			required = append(required, name)
		}
	}

	for _, m := range described {
		if properties.get(m.name) == nil {
			g.fail(typeName, "there are texts for %s, but the type has no such member", m.name)
		}
	}
	return object{{"type", "object"}}.merge(written[1:]).with("properties", properties).with("required", required)
}

// schemaOf returns the schema of a struct field of type t. name and options are the two parts of its json tag.
func schemaOf(t reflect.Type, name, options string) object {
	if name == dems.ParamCustomerID.String() {
		return reference("schemas", "CustomerID")
	}
	for schema, value := range answers {
		if t == reflect.TypeOf(value) {
			return reference("schemas", schema)
		}
	}

	isText := t.Kind() == reflect.String || t.Implements(reflect.TypeFor[encoding.TextMarshaler]())
	switch {
	case t.Kind() == reflect.Pointer:
		return schemaOf(t.Elem(), name, "")
	case t == reflect.TypeFor[time.Time]():
		return object{{"type", "string"}, {"format", "date-time"}}
	case t == reflect.TypeFor[dems.PlaceList]():
		return object{{"type", "array"}}.merge(placeItems)
	case t == reflect.TypeFor[dems.TicketTypes]():
		return object{{"type", "array"}}.merge(seatTypes)
	case isText, strings.HasSuffix(options, "string"):
		return object{{"type", "string"}}
	case t.Kind() == reflect.Slice:
		return object{{"type", "array"}, {"items", schemaOf(t.Elem(), name, "")}}
	case t.Kind() == reflect.Bool:
		return object{{"type", "boolean"}}
	case !t.ConvertibleTo(reflect.TypeFor[int]()):
		panic("openapi: answers lacks the type " + t.String())
	case options == "omitzero":
		return object{{"type", "integer"}, {"minimum", 1}}
	}
	return object{{"type", "integer"}, {"minimum", 0}}
}
