//go:build linux

package release

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"strings"
	"testing"

	"dems/test/internal/harness"
)

// TestPromisedRoutes checks that the OpenAPI document that a front end serves has every route, parameter, header, field
// and error code of the last release's, and requires nothing more. The tests of frontend/rest hold the responses to it.
func TestPromisedRoutes(t *testing.T) {
	t.Parallel()
	status, served, err := harness.StartDevOf(t, 1, t.TempDir()).Get("/openapi.json")
	if err != nil || status != http.StatusOK {
		t.Fatalf("status %d, %v", status, err)
	}

	promised, offered := compareRoutes(t, readReleased(t, "frontend/rest/openapi.json"), string(served))
	// The changelog lists this break: from level 11 on, a removal that omits bookings is guarded.
	for _, route := range []string{"delete /v1/events/{eventType}/{eventID}", "get /v1/events/{eventType}/{eventID}/removal"} {
		delete(promised, route+" parameters bookings schema default rebook")
	}
	// So is this one: without ids, new events with titles get custom IDs.
	for _, route := range []string{"post /v1/import", "post /v1/import/preview"} {
		delete(promised, route+" parameters ids schema default auto")
	}
	// And this one: imports leave no temporary ticket types, so a preview never has the optional field unfinished.
	maps.DeleteFunc(promised, func(line string, _ bool) bool {
		return strings.HasPrefix(line, "post /v1/import/preview ") && strings.Contains(line, " properties unfinished")
	})
	expectKept(t, promised, offered, "error 409 content application/problem+json schema properties code enum event_full")
}

// compareRoutes returns the promises of two OpenAPI documents.
func compareRoutes(t *testing.T, before, after string) (promised, offered promises) {
	promised, offered = routesOf(t, before), routesOf(t, after)

	// A request breaks if a requirement is added, not if one is removed. So the promise is that something is not required.
	for line := range promised {
		if _, isRequirement := requirementOf(line); isRequirement {
			offered[line] = true
		}
	}
	for line := range offered {
		if owner, isRequirement := requirementOf(line); isRequirement && promised[owner] && !promised[line] {
			promised["not "+line] = true
		}
	}
	return promised, offered
}

// requirementOf reports whether line says that a part of a request is required. owner is the route or object with that part.
func requirementOf(line string) (owner string, isRequirement bool) {
	owner, _, isRequired := strings.Cut(line, " required ")
	if route, _, isParameter := strings.Cut(owner, " parameters "); isParameter {
		return route, isRequired
	}
	return owner, isRequired && strings.Contains(owner, " requestBody")
}

// routesOf describes every route of an OpenAPI document. The errors of all routes are listed together, because no program
// breaks if one route stops failing in some way.
func routesOf(t *testing.T, text string) promises {
	var document map[string]any
	harness.MustSucceed(t, json.Unmarshal([]byte(text), &document))

	p := promises{}
	for route, value := range document["paths"].(map[string]any) {
		methods := value.(map[string]any)
		for method, value := range methods {
			if method == "parameters" {
				continue
			}
			at, operation := method+" "+route, value.(map[string]any)
			responses := operation["responses"].(map[string]any)
			for status, response := range responses {
				if status >= "400" {
					p.addOpenAPI(document, "error "+status, response)
					delete(responses, status)
				}
			}
			p.addOpenAPI(document, at, operation)
			p.addOpenAPI(document, at+" parameters", methods["parameters"])
		}
	}
	return p
}

// addOpenAPI adds the path to every value below part, which is at the path at. It follows references, and ignores the order
// of lists.
func (p promises) addOpenAPI(document map[string]any, at string, part any) {
	switch part := part.(type) {
	case nil:
	case []any:
		for _, element := range part {
			p.addOpenAPI(document, at, element)
		}
	case map[string]any:
		if name, isParameter := part["name"].(string); isParameter {
			at += " " + name
		}
		p[at] = true
		for key, value := range part {
			p.addKeyword(document, at, key, value)
		}
	default:
		p[fmt.Sprint(at, " ", part)] = true
	}
}

func (p promises) addKeyword(document map[string]any, at, key string, value any) {
	if strings.HasSuffix(at, " properties") { // key is the name of a field, even if it looks like a keyword
		p.addOpenAPI(document, at+" "+key, value)
		return
	}

	switch key {
	case "description", "summary", "example", "examples", "tags": // prose
	case "pattern", "minLength", "maxLength", "minimum", "maximum", "maxItems": // limits may be relaxed
	case "security": // the tests of frontend/rest check the permissions
	case "$ref":
		var target any = document
		for _, name := range strings.Split(value.(string), "/")[1:] {
			target = target.(map[string]any)[name]
		}
		p.addOpenAPI(document, at, target)
	case "headers":
		if strings.HasPrefix(at, "error ") { // the status of an error decides its codes, but not its headers
			at = "error"
		}
		p.addOpenAPI(document, at+" headers", value)
	case "allOf":
		p.addOpenAPI(document, at, value)
	default:
		p.addOpenAPI(document, at+" "+key, value)
	}
}

func TestBrokenRoutesAreFound(t *testing.T) {
	const document = `{
		"paths": {"/events": {"put": {
			"summary": "Add an event",
			"parameters": [{"name": "city", "in": "query"}],
			"requestBody": {"required": ["capacity"], "properties": {"capacity": {}, "venue": {}}},
			"responses": {"201": {"$ref": "#/event"}, "409": {"enum": ["event_full"]}}
		}}},
		"event": {"properties": {"description": {"type": "string"}}}
	}`
	expectEditsJudged(t, document, map[string]edit{
		"route":              {"/events", "/shows", "put /events"},
		"parameter":          {"city", "town", "put /events parameters city"},
		"field of a request": {"venue", "hall", "put /events requestBody properties venue"},
		"field of a result":  {"description", "text", "put /events responses 201 properties description"},
		"type":               {"string", "integer", "put /events responses 201 properties description type string"},
		"error code":         {"event_full", "sold_out", "error 409 enum event_full"},
		"required field":     {`["capacity"]`, `["capacity", "venue"]`, "not put /events requestBody required venue"},
		"required parameter": {`"query"}`, `"query"}, {"name": "date", "required": true}`, "not put /events parameters date required true"},
		"optional field":     {from: `["capacity"]`, to: `[]`},
		"reworded":           {from: "Add an event", to: "Create an event"},
	}, func(t *testing.T, edited string) []string {
		promised, offered := compareRoutes(t, document, edited)
		return promised.missingFrom(offered)
	})
}
