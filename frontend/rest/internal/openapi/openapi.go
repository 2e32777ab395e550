// Package openapi generates the OpenAPI document. Its inputs are the tables of routes, operations and event fields, the
// Go types of responses ("answers"), and the source: the handwritten file openapi_source.json, which adds descriptions,
// examples and other "texts".
//
// Reflection alone could not produce the schemas: the change feed and exports have handwritten encoders, and Go types
// have neither the limits on values nor the published schema names. The descriptions are not in the table of
// operations, because every client links that table.
//
// The package never runs in a server. A test of package rest calls it and writes openapi.json, which servers embed. It
// reads no files and starts no goroutines.
package openapi

import (
	"bytes"
	"encoding/json/v2"
	"errors"
	"fmt"
	"maps"
	"slices"

	"dems"
)

// Route is what the server knows about one method of one path.
type Route struct {
	Method, Path   string
	Op             dems.Op  // 0 if the route is not an operation
	Query, Headers []string // the names of its query parameters and header parameters
	Body           bool     // it takes a request body
	MayLackBody    bool
	Codes          []dems.Code

	Roles    []string // the roles whose tokens it accepts
	AnyToken bool     // it needs no token, but accepts one of any role
	Public   bool     // a front end can be set to serve it without a token
	User     bool     // without authentication, it needs the header with the user ID
}

// key returns the key of the route in source.Routes.
func (r *Route) key() string {
	if r.Op != 0 {
		return r.Op.String()
	}
	return r.Method + " " + r.Path
}

// source is the hand-written part of the document.
type source struct {
	Head object `json:"head"` // the top-level fields that precede "paths", copied unchanged

	// Routes has a routeTexts for each route, in the order of the document. The key is the operation's name or, for
	// other routes, the method and the path.
	Routes object `json:"routes"`

	// Values has the schemas of the operations' parameters, by name. An event's fields need no entry, but can have one
	// to replace the description that is derived from field.Table.
	Values map[string]struct {
		Request object `json:"request"` // in a query or a body
		Answer  object `json:"answer"`  // in the change feed or, for an event's field, in an event
	} `json:"values"`

	// Problems has the default description for each error status. It is used where no shared response fits.
	Problems map[string]string `json:"problems"`

	// Components is as in OpenAPI, but each response is a responseTexts, and schemas can have the special fields
	// "$derive", "$all" and "$some" (see marker and allOfType).
	Components object `json:"components"`
}

// generator holds the source, and collects the errors that it finds in it.
type generator struct {
	source
	statusOf func(dems.Code) int
	bodies   object // the schemas of the operations' bodies, by name
	faults   []error
}

// Generate returns the document for routes. text is the content of the source, and statusOf maps error codes to HTTP
// statuses. The error lists every description that is missing, or that describes something which doesn't exist.
func Generate(text []byte, routes []Route, statusOf func(dems.Code) int) ([]byte, error) {
	g := &generator{statusOf: statusOf}
	if err := json.Unmarshal(text, &g.source, json.RejectUnknownMembers(true)); err != nil {
		return nil, err
	}

	g.checkValues()
	paths := g.paths(routes) // collects the bodies for the schemas
	components := g.Components.with("schemas", g.schemas()).with("responses", g.sharedResponses())
	if len(g.faults) > 0 {
		return nil, errors.Join(g.faults...)
	}

	var out bytes.Buffer
	format(&out, g.Head.with("paths", paths).with("components", components), "", 0)
	out.WriteByte('\n')
	return out.Bytes(), nil
}

func (g *generator) fail(at, format string, arguments ...any) {
	g.faults = append(g.faults, fmt.Errorf("%s: %s", at, fmt.Sprintf(format, arguments...)))
}

// decode converts part, a value in the source, to the struct that target points to. at locates it in error messages.
func (g *generator) decode(at string, part, target any) {
	if err := json.Unmarshal([]byte(oneLine(part)), target, json.RejectUnknownMembers(true)); err != nil {
		g.fail(at, "%v", err)
	}
}

// checkValues reports schemas for parameters that no operation has.
func (g *generator) checkValues() {
	unused := maps.Clone(g.Values)
	for _, op := range dems.Ops() {
		for p := range op.Parameters().All() {
			delete(unused, p.String())
		}
	}

	for name := range unused {
		g.fail(name, `it stands in "values", but no operation has such a parameter`)
	}
}

func (g *generator) paths(routes []Route) object {
	for _, r := range routes {
		if g.Routes.get(r.key()) == nil {
			g.fail(r.key(), `the route has no texts in "routes"`)
		}
	}

	var paths object
	for _, m := range g.Routes {
		i := slices.IndexFunc(routes, func(r Route) bool { return r.key() == m.name })
		if i < 0 {
			g.fail(m.name, "there are texts, but no such route")
			continue
		}

		var texts routeTexts
		g.decode(m.name, m.value, &texts)

		r := &routes[i]
		paths = paths.with(r.Path, paths.child(r.Path).merge(g.pathItem(r, &texts)))
	}
	return paths
}
