package api

import (
	"slices"

	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"

	"dems"
	"dems/cluster"
)

const (
	MaxBodyBytes = 64 << 10
	// PieceBytes is how much of a large answer is written at once.
	PieceBytes = 64 << 10
	// LinesType is the media type of JSON with one value a line.
	LinesType = "application/x-ndjson"
)

// ValueText returns what a dems.Request has for the JSON of a parameter that IsValue. A string or a number
// becomes a text that no parser accepts: the parsers also read what people type into tables, such as 1 for true.
func ValueText(kind jsontext.Kind, raw string) string {
	if kind == '[' || kind == '{' || kind == 't' || kind == 'f' {
		return raw
	}
	return "?"
}

// IsFlag reports whether a parameter is true or false in JSON, and is no detail.
func IsFlag(p dems.Parameter) bool {
	_, isBool := new(dems.Command).Field(p).(*bool)
	return isBool && p.IsValue()
}

// ResultBody returns a value with the JSON of dems.Result.Body.
func ResultBody(op dems.Op, result *dems.Result) any {
	switch op {
	case dems.GetEvent: // the library takes as long to find the other members empty
		return &struct {
			Event dems.EventBody `json:"event"`
		}{result.Event.Body()}

	case dems.ListEventAvailability:
		return struct {
			Type   string    `json:"eventType"`
			Events eventList `json:"events"`
		}{dems.EventKey{Type: result.Type, TypeName: result.TypeName}.TypeString(), newEventList(result.Events)}
	}
	return result.Body(op)
}

// eventsAtOnce is how many events of a list are unpacked together.
const eventsAtOnce = 1024

// eventList is a list of events without pages. It stays in memory for as long as a slow client reads, so a long
// one is packed as the nodes send it: that takes a fraction of the memory of events or their bodies.
type eventList struct {
	first  []dems.EventView
	packed [][]byte // the rest, in results of up to eventsAtOnce events
}

func newEventList(events []dems.EventView) eventList {
	if len(events) <= eventsAtOnce {
		return eventList{first: events}
	}

	list := eventList{first: slices.Clone(events[:eventsAtOnce])}
	for some := range slices.Chunk(events[eventsAtOnce:], eventsAtOnce) {
		list.packed = append(list.packed, cluster.AppendResults(nil, []dems.Result{{Events: some}}))
	}
	return list
}

// MarshalJSONTo implements json.MarshalerTo.
func (l eventList) MarshalJSONTo(encoder *jsontext.Encoder) error {
	if err := encoder.WriteToken(jsontext.BeginArray); err != nil {
		return err
	}
	if err := writeEvents(encoder, l.first); err != nil {
		return err
	}

	for _, packed := range l.packed {
		results, err := cluster.DecodeResults(packed)
		if err != nil {
			return err
		}
		if err := writeEvents(encoder, results[0].Events); err != nil {
			return err
		}
	}
	return encoder.WriteToken(jsontext.EndArray)
}

// writeEvents writes the bodies of events, without their descriptions.
func writeEvents(encoder *jsontext.Encoder, events []dems.EventView) error {
	var body dems.EventBody
	for i := range events {
		body = events[i].Body()
		body.Description = ""
		if err := json.MarshalEncode(encoder, &body); err != nil {
			return err
		}
	}
	return nil
}
