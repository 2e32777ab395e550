package openapi

import (
	"cmp"
	"slices"
	"strings"
)

// routeTexts is what the source (the handwritten openapi_source.json) says about a route.
type routeTexts struct {
	OperationID string `json:"operationId"` // only for routes that aren't a dems.Op
	Tag         string `json:"tag"`         // the default is "operations"
	Summary     string `json:"summary"`
	Description string `json:"description"`

	// Parameters has the description, schema and example of each parameter, by name. A parameter that isn't listed
	// refers to the shared parameter with the same name and location. If there is none, it gets its schema from
	// source.Values.
	Parameters object `json:"parameters"`

	Body *bodyTexts `json:"body"`

	// Refusals lists the error codes that the route's handler can return in addition to Route.Codes.
	Refusals []string `json:"refusals"`

	// Responses describes, by status, every successful response, and any error response that needs more than the
	// default texts.
	Responses map[string]responseTexts `json:"responses"`
}

// bodyTexts describes a request or response body. A JSON body uses Schema and Example, and any other body uses Content.
type bodyTexts struct {
	Description string `json:"description"`
	Schema      string `json:"schema"`
	Example     object `json:"example"`
	Content     object `json:"content"` // as in OpenAPI
}

func (b *bodyTexts) content() object {
	if b.Schema == "" {
		return b.Content
	}

	media := object{{"schema", reference("schemas", b.Schema)}}
	if b.Example != nil {
		media = media.with("example", b.Example)
	}
	return object{{"application/json", media}}
}

// pathItem returns the members that a route adds to its path.
func (g *generator) pathItem(r *Route, texts *routeTexts) object {
	name := texts.OperationID
	if r.Op != 0 {
		name = r.Op.String()
	}
	if name == "" || texts.Summary == "" {
		g.fail(r.key(), "the summary or the operationId is missing")
	}

	operation := object{
		{"operationId", name},
		{"tags", []any{cmp.Or(texts.Tag, "operations")}},
		{"summary", texts.Summary},
	}
	if texts.Description != "" {
		operation = operation.with("description", texts.Description)
	}
	operation = operation.with("security", security(r))

	var item object
	ofPath, own := g.parameters(r, texts)
	if ofPath != nil {
		item = item.with("parameters", ofPath)
	}
	if own != nil {
		operation = operation.with("parameters", own)
	}

	switch {
	case r.Body && texts.Body == nil:
		g.fail(r.key(), "the body has no texts")
	case !r.Body && texts.Body != nil:
		g.fail(r.key(), "there are texts for a body, but the route reads none")
	case r.Body:
		operation = operation.with("requestBody", g.requestBody(r, texts.Body))
	}

	return item.with(strings.ToLower(r.Method), operation.with("responses", g.responses(r, texts)))
}

// security returns the security requirements of r, of which a request must meet one. An empty object means that no
// credentials are needed.
func security(r *Route) []any {
	either := []any{}
	if r.AnyToken || r.Public {
		either = append(either, object{})
	}
	if r.AnyToken {
		either = append(either, object{{"Token", []any{}}})
	}
	for _, role := range r.Roles {
		either = append(either, object{{"Token", []any{role}}})
	}
	if r.User {
		either = append(either, object{{"DemsUser", []any{}}})
	}
	return either
}

// parameters returns the parameters that all methods of the path share, and those of the route alone.
func (g *generator) parameters(r *Route, texts *routeTexts) (ofPath, own []any) {
	var variables []string
	for segment := range strings.SplitSeq(r.Path, "/") {
		if strings.HasPrefix(segment, "{") {
			variables = append(variables, strings.Trim(segment, "{}"))
		}
	}

	for _, name := range variables {
		parameter := g.parameter(r, texts, name, "path")
		if parameter.get("$ref") != nil {
			ofPath = append(ofPath, parameter)
		} else {
			own = append(own, parameter)
		}
	}
	for _, name := range r.Query {
		own = append(own, g.parameter(r, texts, name, "query"))
	}
	for _, name := range r.Headers {
		own = append(own, g.parameter(r, texts, name, "header"))
	}

	for _, m := range texts.Parameters {
		if !slices.Contains(slices.Concat(variables, r.Query, r.Headers), m.name) {
			g.fail(r.key(), "there are texts for %s, but the route has no such parameter", m.name)
		}
	}
	return ofPath, own
}

func (g *generator) parameter(r *Route, texts *routeTexts, name, place string) object {
	required := place == "path"
	for p := range (r.Op.Parameters() &^ r.Op.Describe().Optional).All() {
		required = required || p.String() == name
	}

	own := texts.Parameters.child(name)
	for _, m := range g.Components.child("parameters") {
		shared, _ := m.value.(object)
		same := shared.get("name") == name && shared.get("in") == place
		if own == nil && same && required == (shared.get("required") != nil) {
			return reference("parameters", m.name)
		}
	}

	parameter := object{{"name", name}, {"in", place}}
	if required {
		parameter = parameter.with("required", true)
	}

	parameter = parameter.merge(own)
	if parameter.get("schema") == nil {
		parameter = parameter.with("schema", g.requestValue(r, name))
	}
	return parameter
}

func (g *generator) requestBody(r *Route, texts *bodyTexts) object {
	if r.Op != 0 {
		g.addBody(r, texts.Schema)
	}

	var body object
	if texts.Description != "" {
		body = body.with("description", texts.Description)
	}
	return body.with("required", !r.MayLackBody).with("content", texts.content())
}
