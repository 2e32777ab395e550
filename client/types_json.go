package client

import (
	"fmt"

	"dems"
)

// typeName is the name of a type as front ends write it: one of the three, or an own one.
type typeName string

// UnmarshalText accepts only the one spelling that a cluster has for a type.
func (n *typeName) UnmarshalText(text []byte) error {
	if !dems.KeyOf(string(text), dems.EventID{}).ValidType() {
		return fmt.Errorf("%.40q is not a valid type name", text)
	}

	*n = typeName(text)
	return nil
}

// key returns the key of the event that has this type, if there is one, and an ID.
func (n typeName) key(id dems.EventID) dems.EventKey { return dems.KeyOf(string(n), id) }

// decodeResult reads the result of an operation. The API has one member for its two fields of a type.
func decodeResult(data []byte, result *dems.ResultBody) (Unknown, error) {
	var body struct {
		dems.ResultBody
		Name typeName `json:"eventType"`
	}
	unknown, err := decode(data, &body, newNames)
	if id, found := unknown["/event/eventID"]; found && err == nil {
		return nil, fmt.Errorf("%.80q is not the event that was requested", id)
	}

	ofType := body.Name.key(dems.EventID{})
	*result = body.ResultBody
	result.Type, result.TypeName = ofType.Type, ofType.TypeName
	return unknown, err
}
