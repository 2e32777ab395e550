// Package openapi generates the OpenAPI document from the tables of routes, operations and event
// fields, from the Go types of answers, and from a source with what those do not know, such as texts and examples.
//
// It never runs in a server. A test of package rest calls it and writes openapi.json, which servers
// embed. It reads no files and starts no goroutines.
package openapi

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/go-json-experiment/json"

	"dems"
)

// Route is what the server knows about one method of one path.
type Route struct {
	Method, Path   string
	Op             dems.Op  // 0 if the route is not an operation
	Query, Headers []string // the names of the parameters that it reads there
	Body           bool     // it reads one
	MayLackBody    bool
	Codes          []dems.Code

	Roles    []string // whose tokens it accepts
	AnyToken bool     // it accepts every token, and none
	Public   bool     // a front end can be set to serve it without a token
	User     bool     // without authentication, it needs the header with the user ID
}

// key returns the name under which the source has the texts of the route.
func (r *Route) key() string {
	if r.Op != 0 {
		return r.Op.String()
	}
	return r.Method + " " + r.Path
}

// source is the hand-written part of the document.
type source struct {
	Head object `json:"head"` // the members before the paths, as they are

	// Routes has a routeTexts for each route, in the order of the document. Operations stand under
	// their names, and other routes under method and path.
	Routes object `json:"routes"`

	// Values has the schemas of the operations' parameters, by name. An event's fields need none,
	// but can have a better description than the help in their row.
	Values map[string]struct {
		Request object `json:"request"` // in a query or a body
		Answer  object `json:"answer"`  // in a change or, for a field, in an event
	} `json:"values"`

	// Problems describes each error status, for routes that no shared response fits.
	Problems map[string]string `json:"problems"`

	// Components is as in OpenAPI, but each response is a responseTexts, and schemas can have the
	// members "$derive", "$all" and "$some".
	Components object `json:"components"`
}

// generator holds the source, and collects all that is wrong with it.
type generator struct {
	source
	statusOf func(dems.Code) int
	bodies   object // the schemas of the operations' bodies, by name
	faults   []error
}

// Generate returns the document. The error names every text that is missing, or that describes
// something which the routes do not have.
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

// decode converts a part of the source to a struct.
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
