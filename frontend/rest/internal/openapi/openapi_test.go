package openapi

import (
	"encoding/json/v2"
	"net/http"
	"strings"
	"testing"

	"dems"
	"dems/internal/feature"
	"dems/internal/field"
)

// testSource is a small openapi_source.json, with texts for an operation and for another route. "$derive" stands for
// generated properties, here the parameters of all writes. "$some" takes the listed fields from a Go type.
const testSource = `{
  "head": {"openapi": "3.1.0"},
  "routes": {
    "holdSeat": {
      "summary": "Hold",
      "body": {"schema": "HoldRequest"},
      "responses": {"201": {"description": "Held.", "schema": "Held", "headers": ["ETag"]}}
    },
    "GET /things": {
      "operationId": "things",
      "summary": "Things",
      "parameters": {"from": {"schema": {"type": "integer"}}},
      "refusals": ["internal"],
      "responses": {"200": {"description": "All.", "schema": "Things"}}
    }
  },
  "values": {"eventID": {"request": {}}, "eventType": {"request": {}}, "seconds": {"request": {"maximum": 3600}},
    "places": {"request": {}}, "apart": {"request": {}}, "seats": {"request": {}}, "category": {"request": {}}},
  "problems": {"409": "Refused."},
  "components": {
    "schemas": {"Things": {"properties": {"$derive": "changeParameters"}},
      "Held": {"$some": "Result", "properties": {"count": {"maximum": 9}}, "required": ["hold"]}},
    "parameters": {"Customer": {"name": "customerID", "in": "path", "required": true}},
    "responses": {"Internal": {"description": "Broken.", "codes": ["internal"]}}
  }
}`

const holds = "/v1/customers/{customerID}/holds"

func generate(source string) ([]byte, error) {
	routes := []Route{
		{Method: "GET", Path: "/things", Query: []string{"from"}},
		{
			Method: "POST", Path: holds, Op: dems.HoldSeat, Body: true, Roles: []string{"customer"}, User: true,
			Codes: []dems.Code{dems.Internal, dems.TooManyHolds, dems.EventFull},
		},
	}

	return Generate([]byte(source), routes, func(code dems.Code) int {
		if code == dems.Internal {
			return http.StatusInternalServerError
		}
		return http.StatusConflict
	})
}

func TestGenerate(t *testing.T) {
	text, err := generate(testSource)
	if err != nil {
		t.Fatal(err)
	}

	var document object
	if err := json.Unmarshal(text, &document); err != nil {
		t.Fatal(err)
	}

	// Each key is a path into the document, with its steps separated by spaces.
	post := "paths " + holds + " post "
	for at, want := range map[string]string{
		"paths " + holds + " parameters": `[{"$ref": "#/components/parameters/Customer"}]`,
		"paths /things get parameters":   `[{"name": "from", "in": "query", "schema": {"type": "integer"}}]`,

		"paths /things get responses 500":                   `{"$ref": "#/components/responses/Internal"}`,
		post + "operationId":                                `"holdSeat"`,
		post + "security":                                   `[{"Token": ["customer"]}, {"DemsUser": []}]`,
		post + "responses 201 headers Location":             `{"$ref": "#/components/headers/Location"}`,
		post + "responses 201 headers ETag":                 `{"$ref": "#/components/headers/ETag"}`,
		post + "responses 409 headers Dems-Votes":           `{"$ref": "#/components/headers/Dems-Votes"}`,
		"components schemas HoldRequest required":           `["eventID", "eventType"]`,
		"components schemas HoldRequest properties seconds": `{"type": "integer", "maximum": 3600}`,
		"components schemas Things properties seconds":      `{"type": "integer"}`,
		"components schemas Things properties title type":   `["string", "null"]`,
		"components schemas Things properties limit":        `null`, // absent, because only reads have it

		post + "responses 409 content application/problem+json schema allOf": `[{"$ref": "#/components/schemas/Problem"}, ` +
			`{"properties": {"code": {"type": "string", "enum": ["event_full", "too_many_holds"]}, ` +
			`"status": {"type": "integer", "const": 409}}}]`,
	} {
		var value any = document
		for name := range strings.FieldsSeq(at) {
			inner, _ := value.(object)
			value = inner.get(name)
		}

		if got := oneLine(value); got != want {
			t.Errorf("%s is %s, want %s", at, got, want)
		}
	}
}

// A new field of an event needs no text in the source. Its schema follows from its row in the table of package field.
func TestALaterFieldIsDescribedByItsRow(t *testing.T) {
	f := &field.Field{Name: "host", Kind: field.Text, Max: 80, Feature: feature.MoreDetails, Help: "its host's `name`"}

	const want = `{"maxLength": 80, "description": "Its host's name. Control characters are not allowed."}`
	if got := oneLine(requestField(f)); got != want {
		t.Errorf("%s, want %s", got, want)
	}
}

// Each case damages testSource by replacing from with to, and wants an error that explains the mistake.
func TestGenerateNamesWhatIsWrong(t *testing.T) {
	for _, test := range []struct{ from, to, want string }{
		{`"holdSeat"`, `"holdChair"`, `holdSeat: the route has no texts`},
		{`"holdSeat"`, `"holdChair"`, `holdChair: there are texts, but no such route`},
		{`"summary": "Hold",`, ``, `holdSeat: the summary`},
		{`"summary": "Hold",`, `"sumary": "Hold",`, `"sumary"`},
		{`"body": {"schema": "HoldRequest"},`, ``, `holdSeat: the body has no texts`},
		{`{"schema": "HoldRequest"}`, `{}`, `holdSeat: the schema of the body needs a name`},
		{`"HoldRequest"`, `"Things"`, `Things: the properties of this body follow from its operation`},
		{`"summary": "Things",`, `"summary": "Things", "body": {},`, `the route reads none`},
		{`"201"`, `"200"`, `responses [200], but it succeeds with [201]`},
		{`"description": "Held.",`, ``, `holdSeat: the response 201 needs a description`},
		{`"from"`, `"since"`, `GET /things: the parameter from has no schema`},
		{`"from"`, `"since"`, `texts for since, but the route has no such parameter`},
		{`"seconds": {"request"`, `"minutes": {"request"`, `holdSeat: the parameter seconds has no schema`},
		{`"seconds": {"request"`, `"minutes": {"request"`, `minutes: it stands in "values", but no operation`},
		{`"refusals": ["internal"]`, `"refusals": ["infernal"]`, `there is no code infernal`},
		{`"409"`, `"410"`, `holdSeat: the response 409 needs a description`},
		{`{"201"`, `{"409": {"shared": "Internal"}, "201"`, `holdSeat: no shared response Internal`},
		{`"codes": ["internal"]`, `"codes": []`, `Internal: the shared response has no codes`},
		{`"changeParameters"`, `"changes"`, `nothing is derived under the name changes`},
		{`"Result"`, `"Answer"`, `no answer has the type Answer`},
		{`"count"`, `"amount"`, `texts for amount, but the type has no such member`},
	} {
		_, err := generate(strings.Replace(testSource, test.from, test.to, 1))
		if err == nil || !strings.Contains(err.Error(), test.want) {
			t.Errorf("with %q for %q: %v, want %q", test.to, test.from, err, test.want)
		}
	}
}
