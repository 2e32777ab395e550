package rest

import (
	"context"
	"reflect"
	"slices"
	"strings"
	"testing"

	"dems"
	"dems/frontend"
	"dems/test/draw"
)

// TestEveryOperationArrivesAsDescribed also fails for a route that an earlier one hides.
func TestEveryOperationArrivesAsDescribed(t *testing.T) {
	for _, op := range dems.Ops() {
		want := draw.Example(t, op)
		c := call{method: op.Describe().Method, target: want.Target(), user: want.By.String()}
		if op.Locations().Body != 0 {
			c.body = "{" + string(want.AppendMembers(nil, op.Locations().Body)[1:]) + "}" // without the leading comma
		}

		got := commandOf(t, c)
		want.Time = got.Time
		if !reflect.DeepEqual(got, want) {
			t.Errorf("%s %s arrives as %+v, want %+v", c.method, c.target, got, want)
		}
	}
}

// A ticket code admits its bearer, so no cache may store a response that contains one.
func TestNoAnswerWithACodeIsStored(t *testing.T) {
	withCodes := func(_ context.Context, command dems.Command) (frontend.Reply, error) {
		reply := agreed(command)
		for i := range reply.Result.Tickets {
			reply.Result.Tickets[i].Code = dems.TicketCode{1}
		}
		return reply, nil
	}

	h, writes := newRESTTest(&restFake{answer: withCodes}), 0
	for _, op := range dems.Ops() {
		response, body := send(t, h, validCalls[op.String()])
		if response.StatusCode >= 300 || !strings.Contains(body, `"code":`) {
			continue
		}

		if op.Mutates() {
			writes++
		}
		if got := response.Header.Get("Cache-Control"); got != "no-store" {
			t.Errorf("%s answers a ticket's code with Cache-Control %q", op, got)
		}
	}
	if writes < 3 {
		t.Errorf("only %d writes answer a code, want at least an order, a replacement and a reseating", writes)
	}
}

// TestNoWriteIgnoresACondition sends every condition to every route that does not list it in openapi.json.
func TestNoWriteIgnoresACondition(t *testing.T) {
	conditions := map[string][]string{
		"If-Match": {`"7"`, "*", ""}, "If-None-Match": {"*", `"7"`, ""},
		"If-Unmodified-Since": {"Sat, 29 Oct 1994 19:43:31 GMT"}, "If": {`(["7"])`},
	}

	h := newRESTTest(new(restFake))
	forEachRoute(t, func(name string, r *route, operation object) {
		listed, _ := operation["parameters"].([]any)
		for header, values := range conditions {
			if slices.ContainsFunc(listed, func(parameter any) bool { return dig(parameter, "name") == header }) {
				continue
			}

			for _, value := range values {
				response, body := send(t, h, validCalls[name].with(func(c *call) { c.headers = []string{header, value} }))
				refused := response.StatusCode == 400 && strings.Contains(body, "conditional with "+header+",")
				if refused == (r.method == "GET") { // a read ignores the condition, and a write must reject it
					t.Errorf("%s with %s: %s: %d %.200s", name, header, value, response.StatusCode, body)
				}
			}
		}
	})
}

func TestOpenAPIRequiresWhatIsNotOptional(t *testing.T) {
	forEachRoute(t, func(name string, r *route, operation object) {
		inBody, _ := dig(operation, "requestBody", "content", jsonType, "schema", "required").([]any)
		own, _ := operation["parameters"].([]any)
		shared, _ := dig(document(), "paths", r.path, "parameters").([]any)

		required := slices.Clone(inBody)
		for _, parameter := range slices.Concat(own, shared) {
			if dig(parameter, "required") == true {
				required = append(required, dig(parameter, "name"))
			}
		}

		for p := range r.op.Parameters().All() {
			optional := r.op.Describe().Optional.Has(p)
			if slices.Contains(required, any(p.String())) == optional {
				t.Errorf("%s: %s is optional: %t, but openapi.json says otherwise", name, p, optional)
			}
		}
	})
}
