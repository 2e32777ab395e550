package client

import (
	"bytes"
	"cmp"
	"context"
	"encoding"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"reflect"
	"slices"
	"strings"

	"dems"
	"dems/cluster"
)

// Unknown contains values from a newer cluster that this version's types cannot represent, such as a new outcome or a
// new form of identifier. The corresponding fields are left zero. Each key is a JSON Pointer, such as
// /effects/0/reason. Each value is the string itself if the JSON value is a string, and its JSON text otherwise. The
// map is nil if there are no unknown values.
type Unknown map[string]string

// Text returns the unknown value at pointer if there is one, and field.String() otherwise.
func (u Unknown) Text(pointer string, field fmt.Stringer) string {
	return cmp.Or(u[pointer], field.String())
}

// String lists the pointers with their values.
func (u Unknown) String() string {
	var parts []string
	for _, pointer := range slices.Sorted(maps.Keys(u)) {
		parts = append(parts, pointer+" "+u[pointer])
	}
	return strings.Join(parts, ", ")
}

func (u *Unknown) add(pointer jsontext.Pointer, value jsontext.Value) {
	text := string(value)
	if value.Kind() == '"' {
		_ = json.Unmarshal(value, &text) // a decoder has checked it
	}

	if *u == nil {
		*u = Unknown{}
	}
	(*u)[string(pointer)] = text
}

// otherMembers holds the fields of a JSON object that its Go struct doesn't declare.
type otherMembers = map[string]jsontext.Value

func (u *Unknown) addMembers(object jsontext.Pointer, members otherMembers) {
	for name, value := range members {
		u.add(object.AppendToken(name), value)
	}
}

// A tolerance reports whether a JSON value of the given kind goes into Unknown if it cannot be decoded into the pointer
// field. If not, the value is decoded as usual, and a mismatch is an error.
type tolerance func(field any, kind jsontext.Kind) bool

// newNames tolerates only unknown names and identifiers. That is enough for responses, whose fields keep their JSON
// types in every version.
func newNames(field any, kind jsontext.Kind) bool {
	_, isText := field.(encoding.TextUnmarshaler)
	return isText && kind == '"'
}

// newValues tolerates any value, because a new operation or kind of export line may reuse a field's name with another
// type. It returns false only for an object or array that is expected, so that its contents are handled one by one.
func newValues(field any, kind jsontext.Kind) bool {
	switch field.(type) {
	case encoding.TextUnmarshaler, *jsontext.Value:
		return true
	}

	switch reflect.TypeOf(field).Elem().Kind() {
	case reflect.Struct, reflect.Pointer:
		return kind != '{'
	case reflect.Slice:
		return kind != '['
	}
	return true
}

// decode decodes the JSON object in data into target, and returns the values that it had to leave out. It first tries
// plain decoding, which is faster and succeeds unless there are unknown values.
func decode[T any](data []byte, target *T, tolerates tolerance) (Unknown, error) {
	if !hasPluralType(data) && json.Unmarshal(data, target) == nil {
		return nil, nil
	}
	return decodeEach(data, target, tolerates)
}

// decodeEach is the slow path of decode. It decodes each tolerated value separately. If that fails, it leaves the field
// zero and records the value. For example, {"outcome":"refunded"} yields a zero Outcome and the Unknown {"/outcome":
// "refunded"}.
func decodeEach[T any](data []byte, target *T, tolerates tolerance) (unknown Unknown, err error) {
	each := func(decoder *jsontext.Decoder, field any) error {
		if name, isText := field.(*string); isText && decoder.StackPointer().LastToken() == "eventType" {
			field = (*typeName)(name) // package dems decodes eventType as a plain string first; validate it here
		}
		if decoder.StackDepth() == 0 || !tolerates(field, decoder.PeekKind()) {
			return errors.ErrUnsupported // falls back to the default decoding
		}

		value, err := decoder.ReadValue()
		if err != nil {
			return err
		}
		if json.Unmarshal(value, field) != nil || isMisread(field, value) {
			reflect.ValueOf(field).Elem().SetZero()
			unknown.add(decoder.StackPointer(), value)
		}
		return nil
	}

	*target = *new(T)
	err = json.Unmarshal(data, target, json.WithUnmarshalers(json.UnmarshalFromFunc(each)))
	return unknown, err
}

// isMisread reports whether a lenient parser decoded value into field without an error, but lost its meaning: it took a
// type such as seminars for seminar, or turned an unknown kind of incident into 0.
func isMisread(field any, value jsontext.Value) bool {
	switch field := field.(type) {
	case *dems.EventKey:
		return !strings.HasPrefix(string(value), `"`+field.TypeString()+"/")
	case *cluster.IncidentKind:
		return *field == 0
	}
	return false
}

// pluralTypes contains the plural of each built-in type, preceded by the opening quote of a JSON string.
var pluralTypes = func() (plurals [][]byte) {
	for _, eventType := range dems.EventTypes {
		plurals = append(plurals, []byte(`"`+eventType.String()+"s"))
	}
	return plurals
}()

// hasPluralType reports whether data may contain a type such as seminars. The parsers read that as seminar, for the
// sake of typed input. Front ends send only canonical names, so from them it would be a different type.
func hasPluralType(data []byte) bool {
	return slices.ContainsFunc(pluralTypes, func(plural []byte) bool { return bytes.Contains(data, plural) })
}

// warnOnce returns a function that logs a warning the first time that it is called with unknown values.
func (c *Client) warnOnce(ctx context.Context) func(Unknown) {
	warned := false
	return func(unknown Unknown) {
		if unknown != nil && !warned {
			warned = true
			c.config.Logger.LogAttrs(ctx, slog.LevelWarn, "the cluster is newer than this client, which leaves out "+
				"what it does not know", slog.String("unknown", fmt.Sprintf("%.200s", unknown)))
		}
	}
}

// decodeAnswer decodes the body of a successful response into target.
func decodeAnswer[T any](body []byte, target *T) (Unknown, error) {
	if result, ok := any(target).(*Result); ok {
		return decodeResult(body, &result.ResultBody)
	}
	return decode(body, target, newNames)
}
