package api

import (
	"encoding/json/jsontext"
	"encoding/json/v2"
	"slices"

	"dems"
	"dems/cluster"
)

const (
	// MaxBodyBytes is the size limit for most request bodies (see BodyLimit). It has room for an event whose texts are
	// as long as allowed, with every character escaped.
	MaxBodyBytes = 64 << 10
	// PieceBytes is the size of the pieces in which a large response is sent.
	PieceBytes = 64 << 10
	// LinesType is the media type of NDJSON, which has one JSON value per line.
	LinesType = "application/x-ndjson"
)

// ValueText converts raw, the JSON of a parameter for which IsValue is true, to the text for a dems.Request. It
// replaces anything but an array, an object or a Boolean with "?", which no parser accepts. The parsers would otherwise
// be too lenient for JSON, because they also accept what people type into spreadsheets, such as 1 for true.
func ValueText(kind jsontext.Kind, raw string) string {
	if kind == '[' || kind == '{' || kind == 't' || kind == 'f' {
		return raw
	}
	return "?"
}

// IsFlag reports whether p is a Boolean parameter, other than one of an event's optional fields (dems.Details).
func IsFlag(p dems.Parameter) bool {
	_, isBool := new(dems.Command).Field(p).(*bool)
	return isBool && p.IsValue()
}

// ResultBody returns a value that encodes to the same JSON as result.Body(op), but uses less time or memory for some
// operations.
func ResultBody(op dems.Op, result *dems.Result) any {
	switch op {
	case dems.GetEvent: // checking the many empty fields of dems.ResultBody would double the encoding time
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

// eventsAtOnce is the number of events in each chunk of an eventList.
const eventsAtOnce = 1024

// eventList is an unpaginated list of events. It stays in memory for as long as a slow client is reading. All events
// after the first chunk are therefore kept in the nodes' binary encoding, which needs a fraction of the memory, and are
// decoded one chunk at a time.
type eventList struct {
	first  []dems.EventView
	packed [][]byte // the remaining chunks, each encoded as one dems.Result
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
