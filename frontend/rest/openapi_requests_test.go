package rest

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"

	"dems"
)

// parametersOf returns the documented parameters of a route.
func parametersOf(r *route, operation object) []any {
	shared, _ := dig(document(), "paths", r.path, "parameters").([]any)
	own, _ := operation["parameters"].([]any)
	return slices.Concat(shared, own)
}

// requiredQuery returns the query without which a route serves no request.
func requiredQuery(name string) string {
	if _, plan, found := strings.Cut(validCalls[name].target, "?plan="); found {
		return "?plan=" + plan
	}
	return ""
}

// TestOpenAPIPathsAreServed fills each path with the documented examples, as a generated client does.
func TestOpenAPIPathsAreServed(t *testing.T) {
	h := newRESTTest(new(restFake))
	forEachRoute(t, func(name string, r *route, operation object) {
		c := validCalls[name]
		c.target = r.path + requiredQuery(name)
		for _, parameter := range parametersOf(r, operation) {
			if dig(parameter, "in") == "path" {
				variable := fmt.Sprintf("{%s}", dig(parameter, "name"))
				c.target = strings.Replace(c.target, variable, fmt.Sprint(dig(parameter, "example")), 1)
			}
		}

		if response, body := send(t, h, c); response.StatusCode >= 300 {
			t.Errorf("%s %s: %d %s", c.method, c.target, response.StatusCode, body)
		}
	})
}

// TestOpenAPIParametersAreRead sends every route each query parameter and header in the document, with a value that is
// never valid. A route must validate exactly those that are documented for it.
func TestOpenAPIParametersAreRead(t *testing.T) {
	type parameter struct{ place, name string }

	all, documented := map[parameter]bool{}, map[string][]parameter{}
	forEachRoute(t, func(name string, r *route, operation object) {
		for _, described := range parametersOf(r, operation) {
			if p := (parameter{dig(described, "in").(string), dig(described, "name").(string)}); p.place != "path" {
				all[p] = true
				documented[name] = append(documented[name], p)
			}
		}
	})
	// No value of this header is invalid. TestSignInFollowsAcceptLanguage shows that it is read.
	delete(all, parameter{"header", "Accept-Language"})

	const wrong = "\x7f"
	h := newRESTTest(new(restFake))
	forEachRoute(t, func(name string, r *route, _ object) {
		for p := range all {
			c := validCalls[name]
			c.target, _, _ = strings.Cut(c.target, "?")

			var read bool
			if p.place == "header" {
				c.target, c.headers = c.target+requiredQuery(name), []string{p.name, wrong}
				response, body := send(t, h, c)
				// Writes reject every conditional header that they don't support, without reading its value.
				read = response.StatusCode == http.StatusBadRequest && !strings.Contains(body, "cannot be made conditional")
			} else {
				c.target += "?" + p.name + "=" + url.QueryEscape(wrong)
				response, body := send(t, h, c)
				isIgnored := r.health && response.StatusCode == http.StatusOK
				read = !isIgnored && !strings.Contains(body, "unknown query parameter")
			}

			if read != slices.Contains(documented[name], p) {
				t.Errorf("%s reads %v: %t, but the document says otherwise", name, p, read)
			}
		}
	})
}

// TestOpenAPIRequiredFieldsAreNeeded leaves out each field of the documented bodies in turn.
func TestOpenAPIRequiredFieldsAreNeeded(t *testing.T) {
	h := newRESTTest(new(restFake))
	forEachRoute(t, func(name string, r *route, operation object) {
		if r.op.Locations().Body == 0 { // no parameter is sent in the body
			return
		}

		content := dig(operation, "requestBody", "content", jsonType)
		required := dig(content, "schema", "required").([]any)
		if r.op.Parameters().Has(dems.ParamCode) { // it needs one of several fields, and the example has this one
			required = []any{"code"}
		}
		example := dig(content, "example").(object)

		for field := range example {
			rest := maps.Clone(example)
			delete(rest, field)

			response, body := send(t, h, withFields(t, validCalls[name], rest))
			if refused := response.StatusCode == http.StatusBadRequest; refused != slices.Contains(required, any(field)) {
				t.Errorf("%s without %s: %d %s, but the document requires %v", name, field, response.StatusCode, body, required)
			}
		}
	})
}

// TestOpenAPISecurityIsEnforced sends each request with a token of every role, and with none.
func TestOpenAPISecurityIsEnforced(t *testing.T) {
	withoutTokens, h := newRESTTest(new(restFake)), newRESTTest(new(restFake), withTokens, withPublicEvents)
	forEachRoute(t, func(name string, r *route, operation object) {
		security, _ := json.Marshal(operation["security"])
		open := string(security) == "[]" || strings.Contains(string(security), "{}") // OpenAPI's two ways to say that no token is needed
		c := validCalls[name].with(func(c *call) { c.user = "" })

		if response, _ := send(t, h, c); (response.StatusCode < 300) != open {
			t.Errorf("%s without a token: %d, but security is %s", name, response.StatusCode, security)
		}

		response, _ := send(t, withoutTokens, c)
		if (response.StatusCode == http.StatusUnauthorized) != strings.Contains(string(security), "DemsUser") {
			t.Errorf("%s without a user: %d, but security is %s", name, response.StatusCode, security)
		}

		for token, who := range tokens {
			response, _ := send(t, h, c.withBearer(token))
			refusedByNodes := isRefusedByNodes(r.op, who.Role)
			served := response.StatusCode < 300 && !refusedByNodes

			ignoresRole := open && !r.public // a public route verifies a token if one is sent
			if served != (ignoresRole || strings.Contains(string(security), `"`+who.Role.String()+`"`)) {
				t.Errorf("%s with %s: %d, but security is %s", name, token, response.StatusCode, security)
			}
		}
	})
}

// In a request, null clears a field. A generated client must therefore omit an optional field that isn't set, which it
// does only with x-omitempty.
func TestOpenAPILetsClientsLeaveOutWhatNullClears(t *testing.T) {
	var visit func(at string, schema any)
	visit = func(at string, schema any) {
		properties, _ := dig(schema, "properties").(object)
		required, _ := dig(schema, "required").([]any)

		for name, property := range properties {
			isOptional := !slices.Contains(required, any(name))
			if isOptional && hasType(dig(property, "type"), "null") && dig(property, "x-omitempty") != true {
				t.Errorf("%s.%s lacks x-omitempty, so generated clients send null if it is not set", at, name)
			}
			visit(at+"."+name, property)
			visit(at+"."+name, dig(property, "items"))
		}
	}

	forEachRoute(t, func(name string, _ *route, operation object) {
		visit(name, dig(operation, "requestBody", "content", jsonType, "schema"))
	})
}

// TestOpenAPILimitsAreTheServers sends the largest documented value of each field of an operation's
// body, and one beyond it.
func TestOpenAPILimitsAreTheServers(t *testing.T) {
	h, tried := newRESTTest(new(restFake)), 0
	forEachRoute(t, func(name string, r *route, operation object) {
		if r.op.Locations().Body == 0 { // no parameter is sent in the body
			return
		}

		content := dig(operation, "requestBody", "content", jsonType)
		for field, schema := range dig(content, "schema", "properties").(object) {
			var largest, beyond any
			if length, ok := dig(schema, "maxLength").(float64); ok {
				largest, beyond = strings.Repeat("é", int(length)), strings.Repeat("é", int(length)+1)
			} else if number, ok := dig(schema, "maximum").(float64); ok {
				largest, beyond = int(number), int(number)+1
			} else {
				continue
			}

			tried++
			byManager := validCalls[name].with(func(c *call) { c.user = "TORM2345" }) // customers get shorter holds
			for _, value := range []any{largest, beyond} {
				fields := maps.Clone(dig(content, "example").(object))
				fields[field] = value

				response, body := send(t, h, withFields(t, byManager, fields))
				if (response.StatusCode < 300) != (value == largest) {
					t.Errorf("%s with %s at or beyond its limit: %d %s", name, field, response.StatusCode, body)
				}
			}
		}
	})

	if tried < 6 { // guards against a test that silently finds no limits
		t.Errorf("only %d fields have a limit", tried)
	}
}

// withFields returns a call with another body.
func withFields(t *testing.T, c call, fields object) call {
	t.Helper()
	text, err := json.Marshal(fields)
	if err != nil {
		t.Fatal(err)
	}

	c.body = string(text)
	return c
}
