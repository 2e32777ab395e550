package client

import (
	"fmt"

	"dems"
)

// typeName is the name of a built-in or custom event type, as front ends write it.
type typeName string

// UnmarshalText accepts only canonical names, such as tradeshow but not Trade Shows.
func (n *typeName) UnmarshalText(text []byte) error {
	if !dems.KeyOf(string(text), dems.EventID{}).ValidType() {
		return fmt.Errorf("%.40q is not a valid type name", text)
	}

	*n = typeName(text)
	return nil
}

// key returns the key of the event with type n and the given id. If n is empty, the key has no type.
func (n typeName) key(id dems.EventID) dems.EventKey { return dems.KeyOf(string(n), id) }

// decodeResult decodes an operation's result, splitting the JSON field eventType into Type and TypeName.
func decodeResult(data []byte, result *dems.ResultBody) (Unknown, error) {
	var body struct {
		dems.ResultBody
		Name typeName `json:"eventType"`
	}
	unknown, err := decode(data, &body, newNames)
	// Other IDs may be in a newer format, but this one came from the request, so it must be readable.
	if id, found := unknown["/event/eventID"]; found && err == nil {
		return nil, fmt.Errorf("%.80q is not the event that was requested", id)
	}

	ofType := body.Name.key(dems.EventID{})
	*result = body.ResultBody
	result.Type, result.TypeName = ofType.Type, ofType.TypeName
	return unknown, err
}
