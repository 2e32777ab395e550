package rest

import (
	"bytes"
	"errors"
	"net/url"
	"reflect"
	"slices"
	"strings"

	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"

	"dems/frontend/rest/internal/api"
)

// refuseNull refuses null, which the library takes for a field that was left out. Only details and the capacity may be null.
var refuseNull = json.WithUnmarshalers(json.UnmarshalFromFunc(func(d *jsontext.Decoder, field any) error {
	if _, isDetail := field.(clearable); d.PeekKind() == 'n' && !isDetail {
		return nullError{reflect.TypeOf(field).Elem()}
	}
	return errors.ErrUnsupported // leaves the value to the library
}))

// nullError is a null where a field of a type was expected.
type nullError struct{ field reflect.Type }

func (nullError) Error() string { return "null" }

// number is a JSON number as the client wrote it. The domain decides whether it is a capacity.
type number struct{ text string }

// UnmarshalJSONFrom implements json.UnmarshalerFrom.
func (n *number) UnmarshalJSONFrom(d *jsontext.Decoder) error {
	raw, err := d.ReadValue()
	if err == nil && raw.Kind() != '0' {
		err = errors.New("not a number")
	}
	n.text = string(raw)
	return err
}

// value is a JSON list, object, true or false as the client wrote it. The domain reads it.
type value struct{ text string }

// UnmarshalJSONFrom implements json.UnmarshalerFrom.
func (v *value) UnmarshalJSONFrom(d *jsontext.Decoder) error {
	raw, err := d.ReadValue()
	v.text = api.ValueText(raw.Kind(), string(raw))
	return err
}

// detail is a field that may be left out, which keeps its value, or null, which clears it.
type detail[T string | number | value] struct {
	value T
	given bool
}

// clearable is a *detail of any type.
type clearable interface {
	// content returns the text of the field, "" for null, and whether the body has the field.
	content() (text string, given bool)
}

// UnmarshalJSONFrom implements json.UnmarshalerFrom.
func (f *detail[T]) UnmarshalJSONFrom(d *jsontext.Decoder) error {
	f.given = true
	if d.PeekKind() == 'n' {
		return d.SkipValue()
	}
	return json.UnmarshalDecode(d, &f.value)
}

func (f *detail[T]) content() (text string, given bool) {
	switch content := any(f.value).(type) {
	case string:
		text = content
	case number:
		text = content.text
	case value:
		text = content.text
	}
	return text, f.given
}

// decodeBody reads a JSON object into a pointer to a struct. It refuses unknown fields, so that a
// misspelt name is not taken for one that was left out. The library itself refuses repeated fields,
// invalid UTF-8 and whatever follows the object.
func decodeBody(data []byte, target any) error {
	options := json.RejectUnknownMembers(true)
	if bytes.Contains(data, []byte("null")) { // few bodies have it, and refuseNull takes longer than all the rest
		options = json.JoinOptions(options, refuseNull)
	}
	err := json.Unmarshal(data, target, options)
	if broken, ok := errors.AsType[*jsontext.SyntacticError](err); ok {
		if errors.Is(broken, jsontext.ErrDuplicateName) {
			return api.Malformed("The field %s appears twice in the body. Send it only once.",
				api.Shown(broken.JSONPointer.LastToken()))
		}
		if bytes.IndexByte(data, 0) >= 0 {
			return api.Malformed("The body is not valid JSON: it contains zero bytes, so it may be UTF-16 without a byte order " +
				"mark. Send UTF-8.")
		}
		return api.Malformed("The body is not valid JSON: %v (offset %d). Correct it and send it again.",
			broken.Err, broken.ByteOffset)
	}
	wrong, ok := errors.AsType[*json.SemanticError](err)
	if !ok {
		return err // nil, since the library has no third kind of error for bytes in memory
	}
	field := api.Shown(strings.TrimPrefix(string(wrong.JSONPointer), "/"))
	null, isNull := errors.AsType[nullError](err)
	switch {
	case errors.Is(err, json.ErrUnknownName):
		return api.Malformed("The body has an unknown field %s. See /openapi.json for the valid fields.", field)
	case wrong.JSONPointer == "":
		return api.Malformed("The body must be a single JSON object, as described in /openapi.json.")
	case isNull:
		return api.Malformed("The field %s is null, but it must be %s.", field, wanted(null.field))
	}
	return api.Malformed("The field %s must be %s.", field, wanted(wrong.GoType))
}

// wanted returns what a field of a type takes.
func wanted(field reflect.Type) string {
	if field == reflect.TypeFor[value]() { // a detail can be null, and all other values are lists
		return "a JSON array"
	}

	switch field.Kind() {
	case reflect.Pointer:
		return wanted(field.Elem())
	case reflect.String:
		return "a JSON string"
	case reflect.Bool:
		return "true or false"
	case reflect.Slice:
		return "a JSON array of strings"
	}
	return "a JSON number that is whole and not too large"
}

// decodeQuery reads the query of a URL. It accepts the named parameters only, and each at most
// once.
func decodeQuery(text string, names []string, repeatable ...string) (url.Values, error) {
	if text == "" {
		return nil, nil
	}
	query, err := url.ParseQuery(text)
	if err != nil {
		return nil, api.Malformed("The query string cannot be parsed. Use the form name=value&name=value, with percent-encoding.")
	}
	for name, values := range query {
		switch {
		case !slices.Contains(names, name):
			return nil, api.Malformed("There is an unknown query parameter %s. See /openapi.json for the valid parameters.",
				api.Shown(name))
		case len(values) > 1 && !slices.Contains(repeatable, name):
			return nil, api.Malformed("The query parameter %s was sent %d times. Send it only once.", name, len(values))
		}
	}
	return query, nil
}
