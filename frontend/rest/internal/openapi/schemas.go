package openapi

import (
	"fmt"
	"strings"

	"dems"
	"dems/frontend/rest/internal/api"
	"dems/internal/field"
)

// marker is a placeholder field in the schemas of the source (the handwritten openapi_source.json). Its value selects a
// function in derivations. The generator replaces the marker with the fields that this function derives from a Go
// table.
const marker = "$derive"

// derivations return the members that replace a marker.
var derivations = map[string]func(g *generator) object{
	"codes":            func(*generator) object { return object{{"enum", names(dems.Codes())}} },
	"changeNames":      func(*generator) object { return object{{"description", changeNames()}} },
	"changeParameters": (*generator).changeParameters,
	"eventFields":      func(g *generator) object { return g.fields(" Omitted from lists that are not paginated.") },
	"exportedFields":   func(g *generator) object { return g.fields("") },
	"captionFields":    (*generator).captionFields,
	"partyFields":      (*generator).partyFields,

	"captionAndPartyFields": func(g *generator) object { return g.partyFields().merge(g.captionFields()) },
}

// schemas returns all named schemas, including those derived for request bodies. The source may have an entry for such
// a body, which adds a description and determines its position in the document.
func (g *generator) schemas() object {
	schemas := g.Components.child("schemas")
	for _, m := range g.bodies {
		written := schemas.child(m.name)
		if written.get("properties") != nil {
			g.fail(m.name, "the properties of this body follow from its operation")
		}
		schemas = schemas.with(m.name, object{{"type", "object"}}.merge(written).merge(m.value.(object)))
	}
	return g.expand(schemas)
}

// expand replaces the markers in an object and below it.
func (g *generator) expand(written object) object {
	expanded := object{}
	for _, m := range written {
		if m.name == marker {
			expanded = expanded.merge(g.derive(m.value))
			continue
		}

		if inner, isObject := m.value.(object); isObject {
			m.value = g.expand(inner)
		}
		expanded = expanded.with(m.name, m.value)
	}
	return g.completeAnswer(expanded)
}

func (g *generator) derive(name any) object {
	text, _ := name.(string)
	derivation := derivations[text]
	if derivation == nil {
		g.fail(marker, "nothing is derived under the name %v", name)
		return nil
	}
	return derivation(g)
}

// addBody derives the schema of the request body of r, an operation, and stores it in g.bodies under name. Operations
// with identical bodies can use the same name.
func (g *generator) addBody(r *Route, name string) {
	var properties object
	required := []any{}
	for p := range r.Op.Locations().Body.All() {
		value := g.requestValue(r, p.String())
		switch {
		case !r.Op.Describe().Optional.Has(p):
			required = append(required, p.String())
		case field.Of(p) != nil, p == dems.ParamCapacity:
			// Null clears the field. Without this, oapi-codegen sends null for each field that is not set.
			value = value.with("x-omitempty", true)
		}
		properties = properties.with(p.String(), value)
	}
	schema := object{{"properties", properties}, {"required", required}, {"additionalProperties", false}}

	if other := g.bodies.child(name); name == "" || other != nil && oneLine(other) != oneLine(schema) {
		g.fail(r.key(), "the schema of the body needs a name that no other body has")
	}
	g.bodies = g.bodies.with(name, schema)
}

// requestValue returns the schema of a parameter in a request.
func (g *generator) requestValue(r *Route, name string) object {
	for p := range r.Op.Parameters().All() {
		if p.String() != name {
			continue
		}

		written := g.Values[name].Request
		if p == dems.ParamSeatTypes { // its name is also that of an event's field
			written = requestedSeatTypes
		}
		if f := field.Of(p); f != nil {
			return typed(p, requestField(f).merge(written))
		}
		if written != nil {
			return typed(p, written)
		}
	}

	g.fail(r.key(), "the parameter %s has no schema", name)
	return object{}
}

// changeParameters returns the properties of a change in the feed that come from its operation's parameters.
func (g *generator) changeParameters() object {
	var all dems.ParameterSet
	for _, op := range dems.Ops() {
		if op.Mutates() {
			// The feed also has a seating plan's rows and drawing, which the logs omit.
			all |= op.LoggedParameters().With(dems.ParamRows).With(dems.ParamDrawing)
		}
	}
	// A change has the check-in's time and the ticket's type as results instead. The types of seats share their name, and
	// so their schema, with those of an event.
	all &^= dems.ParameterSet(0).With(dems.ParamScannedAt).With(dems.ParamCheckedIn).With(dems.ParamTicketType).With(dems.ParamSeatTypes)

	var properties object
	for p := range all.All() {
		schema := g.Values[p.String()].Answer
		if field.Of(p) != nil {
			schema = changedField
		}
		if p == dems.ParamBlocked {
			schema = placeItems.merge(schema)
		}
		if p == dems.ParamTicketTypes {
			schema = changedTypes
		}
		properties = properties.with(p.String(), typed(p, schema))
	}
	return properties
}

// partyFields returns the properties that say which seats a customer has or wants.
func (g *generator) partyFields() object {
	var properties object
	for _, p := range []dems.Parameter{
		dems.ParamSeats, dems.ParamCategory, dems.ParamOrderID, dems.ParamTicket, dems.ParamPlaces, dems.ParamApart,
	} {
		properties = properties.with(p.String(), typed(p, g.Values[p.String()].Answer))
	}
	properties = properties.with("ticketTypes", object{{"type", "array"}}.merge(seatTypes).
		with("description", "The ticket type of each seat, or null for a seat without one. Omitted if no seat has a type."))
	return properties.with("split", object{{"type", "boolean"}, {"description", "True if the seats are not all next to each other."}})
}

// typed adds the JSON type of p to schema, unless schema is a reference. An event's fields and a ticket's type may also be null.
func typed(p dems.Parameter, schema object) object {
	if schema.get("$ref") != nil {
		return schema
	}

	var kind any = typeOf(p)
	if field.Of(p) != nil || p == dems.ParamTicketType {
		kind = []any{kind, "null"}
	}
	return object{{"type", kind}}.merge(schema)
}

// typeOf returns the JSON type of a parameter.
func typeOf(p dems.Parameter) string {
	f := field.Of(p)
	switch {
	case p.IsNumber():
		return "integer"
	case f != nil && f.Kind == field.Quotas:
		return "object"
	case f != nil && f.Kind == field.Switch, api.IsFlag(p):
		return "boolean"
	case p.IsValue():
		return "array"
	}
	return "string"
}

// changeNames returns a description that lists the possible values of a change's op. The schema doesn't use an enum, so
// that generated clients accept operations that later versions add.
func changeNames() string {
	var all []string
	for _, op := range dems.Ops() {
		if op.Mutates() {
			all = append(all, op.String())
		}
	}
	return fmt.Sprintf("The operation (%s), or a timed change (%s, %s, %s or %s).", strings.Join(all, ", "),
		dems.ExpireHold, dems.ExtendOffer, dems.OpenSales, dems.CloseSales)
}
