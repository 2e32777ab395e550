package rest

import (
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
)

type object = map[string]any

// document is openapi.json, decoded once.
var document = sync.OnceValue(func() object {
	var decoded object
	if err := json.Unmarshal(openAPIDocument, &decoded); err != nil {
		panic(err)
	}
	return decoded
})

// dig follows keys and references into the document. It returns nil if there is nothing.
func dig(value any, keys ...string) any {
	value = follow(value)
	for _, key := range keys {
		inner, ok := value.(object)
		if !ok {
			return nil
		}
		value = follow(inner[key])
	}
	return value
}

func follow(value any) any {
	inner, ok := value.(object)
	if !ok {
		return value
	}
	reference, ok := inner["$ref"].(string)
	if !ok {
		return value
	}
	return dig(document(), strings.Split(strings.TrimPrefix(reference, "#/"), "/")...)
}

// violations checks a value against a JSON schema. A keyword that it does not know is a violation,
// too, so that nothing in the document goes unchecked.
func violations(schema, value any, at string) (found []string) {
	report := func(format string, arguments ...any) {
		found = append(found, at+": "+fmt.Sprintf(format, arguments...))
	}
	rules, ok := follow(schema).(object)
	if !ok {
		report("no schema: %v", schema)
		return found
	}
	number, isNumber := value.(float64)
	text, isText := value.(string)
	for keyword, rule := range rules {
		switch keyword {
		case "description", "examples", "default", "format", "x-omitempty":
		case "type":
			got := typeOf(value)
			if !hasType(rule, got) && (got != "integer" || rule != "number") {
				report("is %s, want %v", got, rule)
			}
		case "const":
			if value != rule {
				report("is %v, want %v", value, rule)
			}
		case "enum":
			if !slices.Contains(rule.([]any), value) {
				report("%v is none of %v", value, rule)
			}
		case "pattern":
			if isText && !regexp.MustCompile(rule.(string)).MatchString(text) {
				report("%q does not match %v", text, rule)
			}
		case "minLength", "maxLength":
			if length := float64(len(text)); isText && (keyword == "minLength" && length < rule.(float64) || keyword == "maxLength" && length > rule.(float64)) {
				report("%q has %v bytes, %s %v", text, length, keyword, rule)
			}
		case "minimum", "maximum":
			if isNumber && (keyword == "minimum" && number < rule.(float64) || keyword == "maximum" && number > rule.(float64)) {
				report("is %v, %s %v", number, keyword, rule)
			}
		case "allOf":
			for _, part := range rule.([]any) {
				found = append(found, violations(part, value, at)...)
			}
		case "minItems", "maxItems":
			items, isList := value.([]any)
			if count := float64(len(items)); isList && (keyword == "minItems" && count < rule.(float64) || keyword == "maxItems" && count > rule.(float64)) {
				report("has %v items, %s %v", count, keyword, rule)
			}
		case "items":
			items, _ := value.([]any)
			for i, item := range items {
				found = append(found, violations(rule, item, fmt.Sprintf("%s[%d]", at, i))...)
			}
		case "properties", "required":
			if fields, isObject := value.(object); isObject {
				found = append(found, objectViolations(keyword, rule, rules, fields, at)...)
			}
		case "maxProperties":
			if fields, _ := value.(object); float64(len(fields)) > rule.(float64) {
				report("has %d members, %s %v", len(fields), keyword, rule)
			}
		case "additionalProperties": // only request schemas forbid additional fields
			if fields, _ := value.(object); rule != false {
				for name, member := range fields {
					found = append(found, violations(rule, member, at+"."+name)...)
				}
			}
		default:
			report("the test does not know the keyword %s", keyword)
		}
	}
	return found
}

func objectViolations(keyword string, rule any, rules, fields object, at string) (found []string) {
	switch keyword {
	case "properties":
		for name, schema := range rule.(object) {
			if value, ok := fields[name]; ok {
				found = append(found, violations(schema, value, at+"."+name)...)
			}
		}
		for name := range fields { // the schema allows future fields, but every current one must be described
			if rules["type"] == "object" && dig(rules, "properties", name) == nil {
				found = append(found, fmt.Sprintf("%s: %s is not described", at, name))
			}
		}
	case "required":
		for _, name := range rule.([]any) {
			if _, ok := fields[name.(string)]; !ok {
				found = append(found, fmt.Sprintf("%s: %v is missing", at, name))
			}
		}
	}
	return found
}

// hasType reports whether the type of a schema, which may be a list, allows a type.
func hasType(rule any, name string) bool {
	several, _ := rule.([]any)
	return rule == name || slices.Contains(several, any(name))
}

func typeOf(value any) string {
	switch value := value.(type) {
	case string:
		return "string"
	case float64:
		if value == math.Trunc(value) {
			return "integer"
		}
		return "number"
	case object:
		return "object"
	case []any:
		return "array"
	case bool:
		return "boolean"
	}
	return "null"
}

// checkDocumented checks that the document describes a response: its status, media type, headers
// and body.
func checkDocumented(t *testing.T, h *Handler, c call, response *http.Response, body string) {
	t.Helper()
	described := dig(document(), "components", "responses", "NotFound")
	x := &exchange{request: c.request()}
	x.header = http.Header{}
	if h.findRoute(x) == nil { // no error, so x.route is set
		if x.route.console {
			return // it is for people, so the document leaves it out
		}
		described = dig(document(), "paths", x.route.path, strings.ToLower(x.route.method), "responses", strconv.Itoa(response.StatusCode))
	} else if response.StatusCode == http.StatusMethodNotAllowed {
		described = dig(document(), "components", "responses", "MethodNotAllowed")
	}
	if described == nil {
		t.Errorf("%s %s: status %d is not documented", c.method, c.target, response.StatusCode)
		return
	}
	media, _, _ := strings.Cut(response.Header.Get("Content-Type"), ";")
	if media+body == "" && dig(described, "content") == nil {
		checkHeaders(t, c, response, described)
		return
	}
	content, ok := dig(described, "content", media, "schema").(object)
	if !ok {
		t.Errorf("%s %s: %d: media type %q is not documented", c.method, c.target, response.StatusCode, media)
		return
	}
	value := any(body)
	if strings.HasSuffix(media, "/json") || strings.HasSuffix(media, "+json") {
		if err := json.Unmarshal([]byte(body), &value); err != nil {
			t.Errorf("%s %s: the body is not JSON: %v: %s", c.method, c.target, err, body)
		}
	}
	for _, violation := range violations(content, value, "body") {
		t.Errorf("%s %s: %d: %s", c.method, c.target, response.StatusCode, violation)
	}
	for _, violation := range lineViolations(dig(described, "content", media), body) {
		t.Errorf("%s %s: %d: %s", c.method, c.target, response.StatusCode, violation)
	}
	checkHeaders(t, c, response, described)
}

// lineViolations checks each line of NDJSON, if its media type has a schema for them.
func lineViolations(mediaType any, body string) (found []string) {
	schema := dig(mediaType, "x-itemSchema")
	if schema == nil {
		return nil
	}

	for line := range strings.Lines(body) {
		var value any
		if err := json.Unmarshal([]byte(line), &value); err != nil {
			found = append(found, fmt.Sprintf("%s: %v", line, err))
		}
		found = append(found, violations(schema, value, line)...)
	}
	return found
}

// checkHeaders compares the headers of a response with the described ones, except for those of HTTP
// itself.
func checkHeaders(t *testing.T, c call, response *http.Response, described any) {
	t.Helper()
	for name, values := range response.Header {
		switch name {
		case "Content-Type", "Content-Length", "Cache-Control", "Connection", "Date", "Vary",
			"Access-Control-Allow-Origin", "Access-Control-Expose-Headers", requestIDHeader: // documented once for all responses
			continue
		case "Www-Authenticate":
			name = "WWW-Authenticate"
		case "Etag":
			name = "ETag"
		}
		schema := dig(described, "headers", name, "schema")
		if schema == nil {
			t.Errorf("%s %s: %d: header %s is not documented", c.method, c.target, response.StatusCode, name)
			continue
		}
		value := any(values[0])
		if number, err := strconv.ParseFloat(values[0], 64); err == nil && dig(schema, "type") != "string" {
			value = number
		}
		for _, violation := range violations(schema, value, name) {
			t.Errorf("%s %s: %d: %s", c.method, c.target, response.StatusCode, violation)
		}
	}
}

// forEachRoute calls visit for every route, with its operation in the document.
func forEachRoute(t *testing.T, visit func(name string, r *route, operation object)) {
	t.Helper()
	for _, r := range routes() {
		operation, ok := dig(document(), "paths", r.path, strings.ToLower(r.method)).(object)
		if !ok {
			t.Errorf("%s %s is served but not documented", r.method, r.path)
			continue
		}
		visit(operation["operationId"].(string), &r, operation)
	}
}

func TestOpenAPIDescribesTheRoutes(t *testing.T) {
	served := make(map[string]bool)
	forEachRoute(t, func(name string, r *route, operation object) {
		if served[name] {
			t.Errorf("operationId %s is not unique", name)
		}
		served[name] = true
		checkBody(t, name, r, operation)
	})
	for path, item := range dig(document(), "paths").(object) {
		for method, operation := range item.(object) {
			if method == "parameters" {
				continue
			}
			if name := dig(operation, "operationId").(string); !served[name] {
				t.Errorf("%s %s is documented but not served", method, path)
			}
			if _, ok := validCalls[dig(operation, "operationId").(string)]; !ok {
				t.Errorf("%s %s: no test calls it", method, path)
			}
		}
	}
}

// checkBody compares the documented body with the struct that the server decodes it into.
func checkBody(t *testing.T, name string, r *route, operation object) {
	t.Helper()
	properties, _ := dig(operation, "requestBody", "content", "application/json", "schema", "properties").(object)
	var read []string
	for _, field := range fieldsOf(r) {
		read = append(read, field.name)
		documented := dig(properties[field.name], "type")
		is := func(name string) bool { return hasType(documented, name) }
		if field != (bodyField{field.name, is("integer"), is("array"), is("null")}) {
			t.Errorf("%s: the type of %s is wrong", name, field.name)
		}
	}
	if documented := slices.Collect(maps.Keys(properties)); !sameNames(documented, read) {
		t.Errorf("%s: documented fields %v, accepted %v", name, documented, read)
	}
}

func sameNames(a, b []string) bool {
	return slices.Equal(slices.Sorted(slices.Values(a)), slices.Sorted(slices.Values(b)))
}

// TestOpenAPIExamples checks every example against its schema, and every reference.
func TestOpenAPIExamples(t *testing.T) {
	examples := 0
	var visit func(value any, at string)
	visit = func(value any, at string) {
		switch value := value.(type) {
		case []any:
			for i, item := range value {
				visit(item, fmt.Sprintf("%s/%d", at, i))
			}
		case object:
			if reference, ok := value["$ref"]; ok && follow(value) == nil {
				t.Errorf("%s: there is nothing at %v", at, reference)
			}
			if example, ok := value["example"]; ok {
				examples++
				text, _ := example.(string)
				wrong := append(violations(value["schema"], example, at), lineViolations(value, text)...)
				for _, violation := range wrong {
					t.Error(violation)
				}
			}
			if list, ok := value["examples"].([]any); ok {
				for _, example := range list {
					examples++
					for _, violation := range violations(value, example, at) {
						t.Error(violation)
					}
				}
			}
			for key, inner := range value {
				if key != "example" && key != "examples" {
					visit(inner, at+"/"+key)
				}
			}
		}
	}
	visit(document(), "#")
	if examples < 30 { // guards against a test that silently finds no examples
		t.Errorf("only %d examples", examples)
	}
}

// TestOpenAPIRequestExamples sends the documented bodies and expects the documented successes.
func TestOpenAPIRequestExamples(t *testing.T) {
	h := newRESTTest(new(restFake))
	forEachRoute(t, func(name string, _ *route, operation object) {
		c := validCalls[name]
		if example := dig(operation, "requestBody", "content", "application/json", "example"); example != nil {
			body, err := json.Marshal(example)
			if err != nil {
				t.Fatal(err)
			}
			c.body = string(body)
		}
		if response, body := send(t, h, c); response.StatusCode >= 300 {
			t.Errorf("%s: %d %s", name, response.StatusCode, body)
		}
	})
}

// TestOpenAPIIsForGenerators checks what generators of clients need: a type for every value, one
// name for one thing, and answers that can get new fields. TestGeneratedClients runs two
// generators.
func TestOpenAPIIsForGenerators(t *testing.T) {
	components := dig(document(), "components").(object)
	for name := range components["parameters"].(object) {
		if components["schemas"].(object)[name] != nil {
			t.Errorf("%s is a parameter and a schema", name)
		}
	}
	for name, schema := range components["schemas"].(object) {
		// Only the schemas of requests forbid unknown fields. Capacity is the body of addEvent.
		closed := dig(schema, "additionalProperties") == false
		if isRequest := name == "Capacity" || strings.HasSuffix(name, "Request"); closed != isRequest {
			t.Errorf("%s: closed is %t", name, closed)
		}
	}
	var visit func(value any, at string)
	visit = func(value any, at string) {
		switch value := value.(type) {
		case []any:
			for i, item := range value {
				visit(item, fmt.Sprintf("%s/%d", at, i))
			}
		case object:
			if (value["enum"] != nil || value["const"] != nil) && value["type"] == nil {
				t.Errorf("%s has no type", at)
			}
			for key, inner := range value {
				visit(inner, at+"/"+key)
			}
		}
	}
	visit(document(), "#")
}
