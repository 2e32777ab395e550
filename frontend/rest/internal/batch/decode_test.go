package batch

import (
	"encoding/json/jsontext"
	"encoding/json/v2"
	"fmt"
	"strings"
	"testing"

	"dems"
	"dems/test/draw"
)

const bookLine = `{"op":"bookEvent","customerID":"MTLC0001","eventID":"TORM100519","eventType":"seminar"}`

// badLines are wrong in every way that the decoder knows.
var badLines = []string{
	`bookEvent`,
	`[` + bookLine + `]`,
	`{"op":"bookEvent",`,
	bookLine + `,`,
	bookLine + bookLine,
	"{\"op\":\"\xff\"}",
	`{}`,
	`{"op":"BookEvent"}`,
	`{"op":"bookEvent"}`,
	`{"op":"bookEvent","\u006fp":"x"}`, // op twice, once escaped
	`{"op":"bookEvent","capacity":1}`,
	`{"op":"bookEvent","by":"TORM0002"}`,
	`{"op":"bookEvent","eventID":null}`,
	`{"op":"bookEvent","eventID":{"a":1}}`,
	`{"op":"addEvent","capacity":"3"}`,
	`{"op":"browseEvents","available":"1"}`,
	`{"op":"browseEvents","city":""}`,

	strings.Replace(bookLine, "TORM", "NYCM", 1),
	strings.Replace(bookLine, "}", `,"key":""}`, 1),
	`{"op":"removeEvent","eventID":"TORM100519","eventType":"seminar","ifMatch":""}`,
}

func lineOf(command *dems.Command) string {
	return fmt.Sprintf(`{"op":%q%s}`, command.Op, command.AppendMembers(nil, command.Op.Parameters()))
}

// The decoder must agree with the JSON library, and a command must be unchanged after it is encoded and decoded again.
func FuzzLineDecoder(f *testing.F) {
	for _, line := range badLines {
		f.Add([]byte(line))
	}
	for _, op := range dems.Ops() {
		command, _ := draw.Cities.Parse(draw.ExtendedRequest(op))
		f.Add([]byte(lineOf(&command)))
	}

	var d lineDecoder
	f.Fuzz(func(t *testing.T, data []byte) {
		var members map[string]jsontext.Value
		isObject := json.Unmarshal(data, &members) == nil && members != nil

		request, err := d.decode(data)
		if err != nil {
			isBroken := strings.Contains(err.Error(), "not valid JSON:")
			if dems.CodeOf(err) != dems.MalformedRequest || isObject && isBroken {
				t.Fatalf("refused with %v", err)
			}
			return
		}
		if !isObject || len(members) != len(d.members) {
			t.Fatalf("the library reads %v, the decoder %v", members, d.members)
		}

		request.By = "TORM0001" // the user comes from the HTTP request, not from the line
		command, err := draw.Cities.Parse(*request)
		if err != nil {
			return
		}
		request, err = d.decode([]byte(lineOf(&command)))
		if err != nil {
			t.Fatalf("%s: %v", lineOf(&command), err)
		}
		request.By = "TORM0001"
		if again, err := draw.Cities.Parse(*request); err != nil || lineOf(&again) != lineOf(&command) {
			t.Fatalf("%s became %s, %v", lineOf(&command), lineOf(&again), err)
		}
	})
}
