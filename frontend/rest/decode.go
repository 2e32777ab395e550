package rest

import (
	"bytes"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"net/url"
	"reflect"
	"slices"
	"strings"

	"dems/frontend/rest/internal/api"
)

// refuseNull is a decoding option that rejects null, which the JSON library would treat like an omitted field. Only
// fields of the type detail may be null.
var refuseNull = json.WithUnmarshalers(json.UnmarshalFromFunc(func(d *jsontext.Decoder, field any) error {
	if _, isDetail := field.(clearable); d.PeekKind() == 'n' && !isDetail {
		return nullError{reflect.TypeOf(field).Elem()}
	}
	return errors.ErrUnsupported // leaves the value to the library
}))

// nullError reports a null for a field that doesn't allow it. field is the field's Go type.
type nullError struct{ field reflect.Type }

func (nullError) Error() string { return "null" }

// number is a JSON number, kept as the client wrote it. Package dems parses it and checks its range.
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

// value is a JSON array, object or Boolean, kept as the client wrote it. Package dems parses it.
type value struct{ text string }

// UnmarshalJSONFrom implements json.UnmarshalerFrom.
func (v *value) UnmarshalJSONFrom(d *jsontext.Decoder) error {
	raw, err := d.ReadValue()
	v.text = api.ValueText(raw.Kind(), string(raw))
	return err
}

// detail is an optional field that distinguishes null from being omitted. Omitting it keeps the stored value, and null
// clears it. It is named after dems.Details, the optional fields of an event, which are its main use.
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

// decodeBody decodes the JSON object in data into target, a pointer to a struct. It rejects unknown fields, so that a
// misspelt name isn't silently ignored. The library itself rejects duplicate fields, invalid UTF-8 and anything after
// the object.
func decodeBody(data []byte, target any) error {
	return explainDecoding(data, unmarshalStrictly(data, target))
}

// decodePersonalBody is like decodeBody, but its errors quote only the names of known fields.
func decodePersonalBody(data []byte, target any) error {
	err := unmarshalStrictly(data, target)
	if broken, ok := errors.AsType[*jsontext.SyntacticError](err); ok {
		return api.Malformed("The body is not valid JSON in UTF-8, or repeats a field (offset %d). Correct it and send it again.",
			broken.ByteOffset)
	}
	if wrong, ok := errors.AsType[*json.SemanticError](err); ok && errors.Is(err, json.ErrUnknownName) {
		return api.Malformed("The body has an unknown field at offset %d. The valid fields there are: %s.",
			wrong.ByteOffset, strings.Join(jsonFieldsOf(wrong.GoType), ", "))
	}
	return explainDecoding(data, err)
}

// jsonFieldsOf returns the JSON names of the fields of object, which is a struct type.
func jsonFieldsOf(object reflect.Type) (names []string) {
	for _, field := range reflect.VisibleFields(object) {
		if name, _, _ := strings.Cut(field.Tag.Get("json"), ","); name != "" {
			names = append(names, name)
		}
	}
	return names
}

func unmarshalStrictly(data []byte, target any) error {
	options := json.RejectUnknownMembers(true)
	if bytes.Contains(data, []byte("null")) { // few bodies contain null, and refuseNull more than doubles the time
		options = json.JoinOptions(options, refuseNull)
	}
	return json.Unmarshal(data, target, options)
}

// explainDecoding turns err, the result of decoding data, into an error for the client.
func explainDecoding(data []byte, err error) error {
	if broken, ok := errors.AsType[*jsontext.SyntacticError](err); ok {
		if errors.Is(broken, jsontext.ErrDuplicateName) {
			return api.Malformed("The field %s appears twice in the body. Send it only once.",
				api.Shown(broken.JSONPointer.LastToken()))
		}
		if bytes.IndexByte(data, 0) >= 0 {
			return api.Malformed("The body is not valid JSON: it contains zero bytes, so it may be UTF-32, or UTF-16 without a " +
				"byte order mark. Send UTF-8.")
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

// wanted describes, for an error message, the JSON values that a field of the Go type field accepts.
func wanted(field reflect.Type) string {
	if field == reflect.TypeFor[value]() {
		// Decoding a value fails only for null. Fields that allow null have the type detail[value] instead, and all the
		// remaining fields of this type are arrays.
		return "a JSON array"
	}

	switch field.Kind() {
	case reflect.Pointer:
		return wanted(field.Elem())
	case reflect.String:
		return "a JSON string"
	case reflect.Struct:
		if field == reflect.TypeFor[contactWriteBody]() { // other structs, such as number, stand for a single value
			return "a JSON object"
		}
	case reflect.Bool:
		return "true or false"
	case reflect.Slice:
		if field.Elem().Kind() == reflect.Struct {
			return "a JSON array of objects"
		}
		return "a JSON array of strings"
	}
	return "a JSON number that is whole and not too large"
}

// decodeQuery parses text, the query of a URL. It accepts only the parameters in names. Each may appear at most once,
// unless it is also in repeatable.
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
