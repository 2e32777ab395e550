package rest

import (
	"bytes"
	stdjson "encoding/json"
	"io"
	"reflect"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"dems"
)

// testBody is a sample request body with a string, two kinds of number, and a list.
type testBody struct {
	EventID  string   `json:"eventID"`
	Capacity number   `json:"capacity"`
	Requests uint32   `json:"requests"`
	Peers    []string `json:"peers"`
}

// bodyField is a field of a route's body, as JSON has it.
type bodyField struct {
	name                   string
	number, list, nullable bool
}

// fieldsOf returns the fields of a route's body, or nil if it takes none.
func fieldsOf(r *route) (fields []bodyField) {
	if r.body == nil {
		return nil
	}
	for _, field := range reflect.VisibleFields(reflect.TypeOf(r.body()).Elem()) {
		name, _, _ := strings.Cut(field.Tag.Get("json"), ",")
		kind := field.Type.Kind()
		_, nullable := reflect.New(field.Type).Interface().(clearable)
		isNumber := kind == reflect.Uint32 || field.Type == reflect.TypeFor[number]() ||
			field.Type == reflect.TypeFor[detail[number]]()
		// The type value holds raw JSON, which is an array in every field but fromOrder. The Go types of blocked and
		// ticketTypes don't show that they are arrays.
		isList := kind == reflect.Slice || field.Type == reflect.TypeFor[value]() || name == "blocked" || name == "ticketTypes"
		fields = append(fields, bodyField{name, isNumber, isList && name != "fromOrder", nullable})
	}
	return fields
}

func TestDecodeBodyAccepts(t *testing.T) {
	for text, want := range map[string]testBody{
		`{}`:                        {},
		" \t\r\n{ \n } ":            {},
		`{"eventID":"TORM100519"}`:  {EventID: "TORM100519"},
		`{"capacity":3}`:            {Capacity: number{"3"}},
		`{"capacity":-0}`:           {Capacity: number{"-0"}},
		`{"capacity":1E400}`:        {Capacity: number{"1E400"}},
		`{"requests":4294967295}`:   {Requests: 1<<32 - 1},
		`{"peers":["n1","é",","]}`:  {Peers: []string{"n1", "é", ","}},
		`{"peers":[]}`:              {Peers: []string{}},
		`{"eventID":"\uFFFD�"}`:     {EventID: "��"},
		`{"\u0065ventID":"\"\\\/"}`: {EventID: `"\/`},
		"\n{ \"capacity\" :\t-1.5e+3 , \"eventID\": \"\\ud83d\\ude42\\u0000\" }\n": {EventID: "🙂\x00", Capacity: number{"-1.5e+3"}},
	} {
		var got testBody
		if err := decodeBody([]byte(text), &got); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%s: %+v, %v, want %+v", text, got, err, want)
		}
	}
}

func TestDecodeBodyRefuses(t *testing.T) {
	for _, test := range []struct{ body, detail string }{
		{``, `The body is not valid JSON`},
		{`[]`, `The body must be a single JSON object`},
		{`null`, `The body must be a single JSON object`},
		{`"eventID"`, `The body must be a single JSON object`},
		{"\ufeff{}", `The body is not valid JSON`},
		{`{`, `The body is not valid JSON: unexpected EOF (offset 1)`},
		{`{'eventID':"x"}`, `The body is not valid JSON: invalid character '\''`},
		{`{"eventID":"x",}`, `The body is not valid JSON`},
		{`{"eventID":"x"} {}`, `invalid character '{' after top-level value`},
		{`{} // comment`, `The body is not valid JSON`},
		{`{"eventID":"x","eventID":"x"}`, `The field "eventID" appears twice in the body. Send it only once.`},
		{`{"eventID":"x","event\u0049D":"x"}`, `The field "eventID" appears twice in the body. Send it only once.`},
		{`{"eventid":"x"}`, `The body has an unknown field "eventid". See /openapi.json for the valid fields.`},
		{`{"":"x"}`, `The body has an unknown field "".`},
		{`{"` + strings.Repeat("x", 100) + `":1}`, `unknown field "` + strings.Repeat("x", 64) + `…".`}, // a long name is truncated
		{`{"eventID":null}`, `The field "eventID" is null, but it must be a JSON string.`},
		{`{"eventID":1}`, `The field "eventID" must be a JSON string.`},
		{`{"eventID":["x"]}`, `The field "eventID" must be a JSON string.`},
		{`{"eventID":{"eventID":"x"}}`, `The field "eventID" must be a JSON string.`},
		{`{"capacity":"3"}`, `The field "capacity" must be a JSON number`},
		{`{"requests":"3"}`, `The field "requests" must be a JSON number`},
		{`{"requests":1.5}`, `The field "requests" must be a JSON number that is whole and not too large.`},
		{`{"requests":-1}`, `The field "requests" must be a JSON number that is whole and not too large.`},
		{`{"requests":4294967296}`, `The field "requests" must be a JSON number that is whole and not too large.`},
		{`{"capacity":+3}`, `The body is not valid JSON`},
		{`{"capacity":007}`, `The body is not valid JSON`},
		{`{"capacity":NaN}`, `The body is not valid JSON`},
		{"{\"eventID\":\"a\nb\"}", `The body is not valid JSON`},
		{"{\"eventID\":\"\xff\"}", `invalid UTF-8`},
		{"{\"\xffeventID\":\"x\"}", `invalid UTF-8`},
		{"{\"eventID\":\"\xed\xa0\x80\"}", `invalid UTF-8`},
		{`{"eventID":"\ud800"}`, `The body is not valid JSON`},
		{`{"eventID":"\x41"}`, `The body is not valid JSON`},
		{`{"eventID":` + strings.Repeat("[", 30_000), `The body is not valid JSON: exceeded max depth`},
		{`{"peers":"n1"}`, `The field "peers" must be a JSON array of strings.`},
		{`{"peers":["n1",1]}`, `The field "peers/1" must be a JSON string.`},
		{`{"peers":[null]}`, `The field "peers/0" is null, but it must be a JSON string.`},
		{`{"peers":` + strings.Repeat("[", 30_000), `The body is not valid JSON: exceeded max depth`},
	} {
		err := decodeBody([]byte(test.body), new(testBody))
		if dems.CodeOf(err) != dems.MalformedRequest || !strings.Contains(err.Error(), test.detail) {
			t.Errorf("%.100s: %v, want %s", test.body, err, test.detail)
		}
	}
}

func TestDecodeBodySharesNoMemory(t *testing.T) {
	data, body := []byte(`{"eventID":"TORM100519","capacity":12,"peers":["n1"]}`), testBody{}
	if err := decodeBody(data, &body); err != nil {
		t.Fatal(err)
	}
	for i := range data {
		data[i] = 'x'
	}
	if body.EventID != "TORM100519" || body.Capacity.text != "12" || body.Peers[0] != "n1" {
		t.Errorf("the values changed with the data: %+v", body)
	}
}

// FuzzBody compares the decoder with encoding/json. If the decoder accepts a body, encoding/json must find the same
// fields in it. If encoding/json finds an object with only known fields, each once and of the right type, the decoder
// must accept it.
func FuzzBody(f *testing.F) {
	for _, seed := range []string{
		`{}`, `{"eventID":"TORM100519","capacity":3}`, `{"capacity":1e5}`, `{"eventID":"\ud83d\ude42é"}`, `{"eventID":"\ud800"}`,
		`{"eventID":null}`, `{"eventID":"a","eventID":"b"}`, "{\"eventID\":\"\xff\"}", `{"x":[{"y":[]}]}`, `{"capacity":00}`, ` { } `, `{}{}`,
		`{"peers":["n1","n3"]}`, `{"peers":[]}`, `{"peers":["a\nb"]}`, `{"peers":[1]}`, `{"peers":[["x"]]}`,
	} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		var got testBody
		failure := decodeBody(data, &got)
		want, ok := laxBody(data)
		// laxBody doesn't know the field requests, so bodies that set it aren't compared.
		if failure == nil && got.Requests == 0 && (!ok || !reflect.DeepEqual(got, want)) {
			t.Errorf("%q: accepted as %+v, encoding/json has %+v, %v", data, got, want, ok)
		}
		// encoding/json replaces invalid UTF-8 and lone surrogates, whereas the decoder may reject them.
		if failure != nil && ok && utf8.Valid(data) && !bytes.Contains(bytes.ToLower(data), []byte(`\ud`)) {
			t.Errorf("%q: refused: %v", data, failure)
		}
	})
}

// laxBody parses data with encoding/json's tokenizer. It reports whether data is a single object with only known
// fields, each once and of the right type.
func laxBody(data []byte) (body testBody, ok bool) {
	if !stdjson.Valid(data) {
		return body, false
	}
	decoder := stdjson.NewDecoder(bytes.NewReader(data))
	decoder.UseNumber()
	if token, err := decoder.Token(); err != nil || token != stdjson.Delim('{') {
		return body, false
	}
	var seen []string
	for decoder.More() {
		token, err := decoder.Token()
		name, isText := token.(string)
		if err != nil || !isText || slices.Contains(seen, name) {
			return body, false
		}
		seen = append(seen, name)
		value, err := decoder.Token()
		text, isText := value.(string)
		digits, isNumber := value.(stdjson.Number)
		switch {
		case err == nil && name == "eventID" && isText:
			body.EventID = text
		case err == nil && name == "capacity" && isNumber:
			body.Capacity.text = digits.String()
		case err == nil && name == "peers" && value == stdjson.Delim('['):
			if body.Peers, ok = laxList(decoder); !ok {
				return body, false
			}
		default:
			return body, false
		}
	}
	_, err := decoder.Token()
	_, end := decoder.Token()
	return body, err == nil && end == io.EOF
}

// laxList reads the rest of an array and reports whether it has nothing but strings.
func laxList(decoder *stdjson.Decoder) (texts []string, ok bool) {
	texts = []string{}
	for decoder.More() {
		value, err := decoder.Token()
		text, isText := value.(string)
		if err != nil || !isText {
			return nil, false
		}
		texts = append(texts, text)
	}
	_, err := decoder.Token()
	return texts, err == nil
}

func TestDecodeQuery(t *testing.T) {
	for _, test := range []struct{ query, eventType, bookings, detail string }{
		{query: ""},
		{query: "eventType=seminar", eventType: "seminar"},
		{query: "bookings=cancel&eventType=Trade+Shows", eventType: "Trade Shows", bookings: "cancel"},
		{query: "eventType=Trade%20Shows%26", eventType: "Trade Shows&"},
		{query: "eventType=a=b", eventType: "a=b"},
		{query: "%65ventType=x", eventType: "x"},
		{query: "=", detail: `There is an unknown query parameter "".`},
		{query: "eventtype=x", detail: `There is an unknown query parameter "eventtype".`},
		{query: "eventType=x;bookings=cancel", detail: "The query string cannot be parsed"},
		{query: "eventType=x&eventType=x", detail: "The query parameter eventType was sent 2 times. Send it only once."},
		{query: "eventType&%65ventType", detail: "The query parameter eventType was sent 2 times"},
		{query: "eventType=%", detail: "The query string cannot be parsed"},
		{query: "%zz=1", detail: "The query string cannot be parsed"},
	} {
		query, err := decodeQuery(test.query, []string{"eventType", "bookings"})
		if test.detail != "" {
			if dems.CodeOf(err) != dems.MalformedRequest || !strings.Contains(err.Error(), test.detail) {
				t.Errorf("%q: %v, want %s", test.query, err, test.detail)
			}
			continue
		}
		if err != nil || query.Get("eventType") != test.eventType || query.Get("bookings") != test.bookings {
			t.Errorf("%q: %v %v", test.query, query, err)
		}
	}
}

func FuzzQuery(f *testing.F) {
	for _, seed := range []string{"", "eventType=seminar", "eventType=%zz", "a&b", "eventType=x&eventType=y", "%", "eventType=%ff"} {
		f.Add(seed)
	}
	names := []string{"eventType", "bookings"}
	f.Fuzz(func(t *testing.T, text string) {
		query, err := decodeQuery(text, names)
		if err != nil && dems.CodeOf(err) != dems.MalformedRequest {
			t.Errorf("%q: %v", text, err)
		}
		for name, values := range query {
			if !slices.Contains(names, name) || len(values) != 1 {
				t.Errorf("%q: accepted %q %d times", text, name, len(values))
			}
		}
	})
}
