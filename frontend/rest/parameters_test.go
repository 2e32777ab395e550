package rest

import (
	"reflect"
	"slices"
	"testing"

	"dems"
	"dems/test/draw"
)

// TestEveryOperationArrivesAsDescribed also fails for a route that an earlier one hides.
func TestEveryOperationArrivesAsDescribed(t *testing.T) {
	for _, op := range dems.Ops() {
		want := draw.Example(t, op)
		c := call{method: op.Describe().Method, target: want.Target(), user: want.By.String()}
		if op.Places().Body != 0 {
			c.body = "{" + string(want.AppendMembers(nil, op.Places().Body)[1:]) + "}"
		}

		got := commandOf(t, c)
		want.Time = got.Time
		if !reflect.DeepEqual(got, want) {
			t.Errorf("%s %s arrives as %+v, want %+v", c.method, c.target, got, want)
		}
	}
}

func TestOpenAPIRequiresWhatIsNotOptional(t *testing.T) {
	walk(t, func(name string, r *route, operation object) {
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
