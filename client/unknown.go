package client

import (
	"bytes"
	"cmp"
	"context"
	"encoding"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"reflect"
	"slices"
	"strings"

	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"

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

// otherMembers are the members of an object for which its struct has no field.
type otherMembers = map[string]jsontext.Value

func (u *Unknown) addMembers(object jsontext.Pointer, members otherMembers) {
	for name, value := range members {
		u.add(object.AppendToken(name), value)
	}
}

// A tolerance reports whether a value of some kind may be unknown, given the pointer to its field.
type tolerance func(field any, kind jsontext.Kind) bool

// newNames tolerates new names and identifiers. The fields of an answer keep their JSON types in every version.
func newNames(field any, kind jsontext.Kind) bool {
	_, isText := field.(encoding.TextUnmarshaler)
	return isText && kind == '"'
}

// newValues tolerates any value. A new operation or kind of line may give a member's name another meaning.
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

// decode reads a JSON object, and returns the values that it has left out. An object without
// unknown values takes a single plain pass.
func decode[T any](data []byte, target *T, tolerates tolerance) (Unknown, error) {
	if !hasPluralType(data) && json.Unmarshal(data, target) == nil {
		return nil, nil
	}
	return decodeEach(data, target, tolerates)
}

// decodeEach is decode with a look at each value.
func decodeEach[T any](data []byte, target *T, tolerates tolerance) (unknown Unknown, err error) {
	each := func(decoder *jsontext.Decoder, field any) error {
		if name, isText := field.(*string); isText && decoder.StackPointer().LastToken() == "eventType" {
			field = (*typeName)(name) // bodies read their type as text first
		}
		if decoder.StackDepth() == 0 || !tolerates(field, decoder.PeekKind()) {
			return errors.ErrUnsupported // the usual decoding goes on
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

// isMisread reports whether a parser that forgives has taken a new name for another one.
func isMisread(field any, value jsontext.Value) bool {
	switch field := field.(type) {
	case *dems.EventKey:
		return !strings.HasPrefix(string(value), `"`+field.TypeString()+"/")
	case *cluster.IncidentKind:
		return *field == 0
	}
	return false
}

// pluralTypes are the plurals of the known types, as a JSON string begins with them.
var pluralTypes = func() (plurals [][]byte) {
	for _, eventType := range dems.EventTypes {
		plurals = append(plurals, []byte(`"`+eventType.String()+"s"))
	}
	return plurals
}()

// hasPluralType reports whether JSON may name a type such as seminars. People may write that for seminar,
// but from a front end it is another type.
func hasPluralType(data []byte) bool {
	return slices.ContainsFunc(pluralTypes, func(plural []byte) bool { return bytes.Contains(data, plural) })
}

// warnOnce returns a function that logs the first time that a caller does not get something unknown.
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

// decodeAnswer reads the answer to a request.
func decodeAnswer[T any](body []byte, target *T) (Unknown, error) {
	if result, ok := any(target).(*Result); ok {
		return decodeResult(body, &result.ResultBody)
	}
	return decode(body, target, newNames)
}
