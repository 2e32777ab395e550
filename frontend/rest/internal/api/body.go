package api

import (
	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"

	"dems"
)

const (
	MaxBodyBytes = 64 << 10
	// PieceBytes is how much of a large answer is written at once.
	PieceBytes = 64 << 10
	// LinesType is the media type of JSON with one value a line.
	LinesType = "application/x-ndjson"
)

// ResultBody returns a value with the JSON of dems.Result.Body.
func ResultBody(op dems.Op, result *dems.Result) any {
	if op != dems.ListEventAvailability {
		return result.Body(op)
	}

	return struct {
		Type   string    `json:"eventType"`
		Events eventList `json:"events"`
	}{dems.EventKey{Type: result.Type, TypeName: result.TypeName}.TypeString(), result.Events}
}

// eventList is a list of events without pages. It makes the body of one event at a time: the bodies
// of all would take several times the memory of the result, for as long as a slow client reads.
type eventList []dems.EventView

// MarshalJSONTo implements json.MarshalerTo.
func (l eventList) MarshalJSONTo(encoder *jsontext.Encoder) error {
	if err := encoder.WriteToken(jsontext.BeginArray); err != nil {
		return err
	}

	var body dems.EventBody
	for i := range l {
		body = l[i].Body()
		body.Description = ""
		if err := json.MarshalEncode(encoder, &body); err != nil {
			return err
		}
	}
	return encoder.WriteToken(jsontext.EndArray)
}
