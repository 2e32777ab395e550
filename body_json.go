package dems

import (
	"errors"

	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"
)

// The API has the name of a type in one member, eventType. Bodies have it in two fields, Type and
// TypeName, and the methods below translate. They are those of encoding/json/v2 alone: with MarshalJSON, a
// program's struct that embeds a body would lose its own fields. So encoding/json writes an own type as
// "eventType":"(own)","typeName":"play", and reads only that.

// typed is a body whose two fields are hidden by the one member.
type typed[B any] struct {
	Body   *B     `json:",embed"`
	Name   string `json:"eventType,omitzero"`
	Hidden string `json:"typeName,omitzero"`
}

// marshalTyped writes a body that has an own type. It leaves the others to the encoder.
func marshalTyped[B any](encoder *jsontext.Encoder, body *B, typeName string) error {
	if typeName == "" {
		return errors.ErrUnsupported
	}
	return json.MarshalEncode(encoder, &typed[B]{Body: body, Name: typeName})
}

// unmarshalTyped reads a body, and sets the two fields of its type.
func unmarshalTyped[B any](decoder *jsontext.Decoder, body *B, eventType *EventType, typeName *string) error {
	read := typed[B]{Body: body}
	if err := json.UnmarshalDecode(decoder, &read); err != nil || read.Name == "" {
		return err
	}

	var key EventKey
	if err := key.unmarshalType(read.Name); err != nil {
		return err
	}
	*eventType, *typeName = key.Type, key.TypeName
	return nil
}

// MarshalJSONTo writes the body as the API has it.
func (e *EventBody) MarshalJSONTo(encoder *jsontext.Encoder) error {
	type plain EventBody
	return marshalTyped(encoder, (*plain)(e), e.TypeName)
}

// UnmarshalJSONFrom is the inverse of MarshalJSONTo.
func (e *EventBody) UnmarshalJSONFrom(decoder *jsontext.Decoder) error {
	type plain EventBody
	const absent = MaxCapacity + 1

	e.Inside = absent
	err := unmarshalTyped(decoder, (*plain)(e), &e.Type, &e.TypeName)
	if e.Inside == absent { // a front end before 0.4.0 has answered, so nobody can have stepped out
		e.Inside = e.CheckedIn
	}
	if e.ID.IsOwn() {
		e.Details.Date = e.Date
	}
	return err
}

// MarshalJSONTo writes the body as the API has it.
func (b *BookingBody) MarshalJSONTo(encoder *jsontext.Encoder) error {
	type plain BookingBody
	return marshalTyped(encoder, (*plain)(b), b.TypeName)
}

// UnmarshalJSONFrom is the inverse of MarshalJSONTo.
func (b *BookingBody) UnmarshalJSONFrom(decoder *jsontext.Decoder) error {
	type plain BookingBody
	return unmarshalTyped(decoder, (*plain)(b), &b.Type, &b.TypeName)
}

// MarshalJSONTo writes the body as the API has it.
func (b *AffectedBody) MarshalJSONTo(encoder *jsontext.Encoder) error {
	type plain AffectedBody
	return marshalTyped(encoder, (*plain)(b), b.TypeName)
}

// UnmarshalJSONFrom is the inverse of MarshalJSONTo.
func (b *AffectedBody) UnmarshalJSONFrom(decoder *jsontext.Decoder) error {
	type plain AffectedBody
	return unmarshalTyped(decoder, (*plain)(b), &b.Type, &b.TypeName)
}

// MarshalJSONTo writes the body as the API has it.
func (h *HoldBody) MarshalJSONTo(encoder *jsontext.Encoder) error {
	type plain HoldBody
	return marshalTyped(encoder, (*plain)(h), h.TypeName)
}

// UnmarshalJSONFrom is the inverse of MarshalJSONTo.
func (h *HoldBody) UnmarshalJSONFrom(decoder *jsontext.Decoder) error {
	type plain HoldBody
	return unmarshalTyped(decoder, (*plain)(h), &h.Type, &h.TypeName)
}

// MarshalJSONTo writes the body as the API has it.
func (w *WaitBody) MarshalJSONTo(encoder *jsontext.Encoder) error {
	type plain WaitBody
	return marshalTyped(encoder, (*plain)(w), w.TypeName)
}

// UnmarshalJSONFrom is the inverse of MarshalJSONTo.
func (w *WaitBody) UnmarshalJSONFrom(decoder *jsontext.Decoder) error {
	type plain WaitBody
	return unmarshalTyped(decoder, (*plain)(w), &w.Type, &w.TypeName)
}

// MarshalJSONTo writes the body as the API has it.
func (e *EffectBody) MarshalJSONTo(encoder *jsontext.Encoder) error {
	type plain EffectBody
	return marshalTyped(encoder, (*plain)(e), e.TypeName)
}

// UnmarshalJSONFrom is the inverse of MarshalJSONTo.
func (e *EffectBody) UnmarshalJSONFrom(decoder *jsontext.Decoder) error {
	type plain EffectBody
	return unmarshalTyped(decoder, (*plain)(e), &e.Type, &e.TypeName)
}

// MarshalJSONTo writes the body as the API has it.
func (b *ItemBody) MarshalJSONTo(encoder *jsontext.Encoder) error {
	type plain ItemBody
	return marshalTyped(encoder, (*plain)(b), b.TypeName)
}

// UnmarshalJSONFrom is the inverse of MarshalJSONTo.
func (b *ItemBody) UnmarshalJSONFrom(decoder *jsontext.Decoder) error {
	type plain ItemBody
	return unmarshalTyped(decoder, (*plain)(b), &b.Type, &b.TypeName)
}

// MarshalJSONTo writes the body as the API has it.
func (b *TicketBody) MarshalJSONTo(encoder *jsontext.Encoder) error {
	type plain TicketBody
	return marshalTyped(encoder, (*plain)(b), b.TypeName)
}

// UnmarshalJSONFrom is the inverse of MarshalJSONTo.
func (b *TicketBody) UnmarshalJSONFrom(decoder *jsontext.Decoder) error {
	type plain TicketBody
	return unmarshalTyped(decoder, (*plain)(b), &b.Type, &b.TypeName)
}
