//go:build linux

package manual

import (
	"encoding/json/jsontext"
	"encoding/json/v2"
	"maps"
	"path"
	"slices"
	"strings"
	"testing"
)

// api is the part of the OpenAPI document that the reference shows. The tests of frontend/rest
// compare that document with the server.
type api struct {
	Info  struct{ Description string }
	Tags  []struct{ Name string }
	Paths map[string]struct {
		Parameters []parameter
		Methods    map[string]route `json:",embed"`
	}
	Components struct {
		Schemas    map[string]schema
		Parameters map[string]parameter
		Responses  map[string]message
		Headers    map[string]parameter
	}
}

type route struct {
	OperationID, Summary, Description string

	Tags        []string
	Security    []map[string][]string
	Parameters  []parameter
	RequestBody message
	Responses   map[string]message // by status

	title string // method and path
}

type parameter struct {
	Ref                   string `json:"$ref"`
	Name, In, Description string
	Schema                schema
}

// message is the body of a request, or a response.
type message struct {
	Ref         string `json:"$ref"`
	Description string
	Content     map[string]struct {
		Schema  schema
		Example jsontext.Value
	}
}

type schema struct {
	Ref            string `json:"$ref"`
	Type           schemaType
	Description    string
	Properties     map[string]schema
	Required, Enum []string
	Items          *schema
	AllOf          []schema

	Minimum, Maximum, Default, Const jsontext.Value
}

// schemaType is the type of a schema. Several are joined, as in "string or null".
type schemaType string

func (s *schemaType) UnmarshalJSON(data []byte) error {
	var several []string
	if json.Unmarshal(data, &several) != nil {
		return json.Unmarshal(data, (*string)(s))
	}

	*s = schemaType(strings.Join(several, " or "))
	return nil
}

func (s schemaType) isNullable() bool { return strings.HasSuffix(string(s), " or null") }

func readAPI(t *testing.T) api {
	t.Helper()
	var a api
	err := json.Unmarshal([]byte(read(t, "frontend/rest/openapi.json")), &a, json.MatchCaseInsensitiveNames(true))
	if err != nil {
		t.Fatal(err)
	}
	return a
}

// routes returns all routes by tag, path and method, with parameters and responses resolved.
func (a api) routes() []route {
	var all []route
	for _, address := range sortedKeys(a.Paths) {
		item := a.Paths[address]
		for _, method := range sortedKeys(item.Methods) {
			r := item.Methods[method]
			r.title = strings.ToUpper(method) + " " + address

			r.Parameters = slices.Concat(item.Parameters, r.Parameters)
			for i, p := range r.Parameters {
				r.Parameters[i] = resolve(p, p.Ref, a.Components.Parameters)
			}
			for status, response := range r.Responses {
				r.Responses[status] = resolve(response, response.Ref, a.Components.Responses)
			}
			all = append(all, r)
		}
	}

	rank := func(r route) int {
		return slices.IndexFunc(a.Tags, func(tag struct{ Name string }) bool { return slices.Contains(r.Tags, tag.Name) })
	}
	slices.SortStableFunc(all, func(x, y route) int { return rank(x) - rank(y) })
	return all
}

// codes returns the error codes that a response can have.
func (m message) codes() []string {
	var all []string
	for _, part := range m.Content["application/problem+json"].Schema.AllOf {
		all = append(all, part.Properties["code"].Enum...)
	}
	return all
}

// resolve returns the component that ref names, or the value itself if ref is empty.
func resolve[T any](value T, ref string, components map[string]T) T {
	if ref == "" {
		return value
	}
	return components[path.Base(ref)]
}

func sortedKeys[T any](m map[string]T) []string { return slices.Sorted(maps.Keys(m)) }
