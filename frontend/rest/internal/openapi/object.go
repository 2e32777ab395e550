package openapi

import (
	"bytes"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"slices"
	"strings"
)

// object is a JSON object that preserves the order of its members, because readers of the document and generated
// clients see that order. A value can be an object, a []any, a string, or anything else that can be encoded as JSON.
type object []member

type member struct {
	name  string
	value any
}

// get returns the value of a member, or nil.
func (o object) get(name string) any {
	for _, m := range o {
		if m.name == name {
			return m.value
		}
	}
	return nil
}

// child returns the value of a member if it is an object, or else nil.
func (o object) child(name string) object {
	inner, _ := o.get(name).(object)
	return inner
}

// with returns a copy of o in which the member called name is set to value. It returns o itself if value is nil.
func (o object) with(name string, value any) object {
	if value == nil {
		return o
	}

	o = slices.Clone(o)
	for i := range o {
		if o[i].name == name {
			o[i].value = value
			return o
		}
	}
	return append(o, member{name, value})
}

// merge returns o with all members of other added or replaced. It doesn't modify o.
func (o object) merge(other object) object {
	for _, m := range other {
		o = o.with(m.name, m.value)
	}
	return o
}

func reference(section, name string) object {
	return object{{"$ref", "#/components/" + section + "/" + name}}
}

// UnmarshalJSONFrom implements json.UnmarshalerFrom.
func (o *object) UnmarshalJSONFrom(decoder *jsontext.Decoder) error {
	if decoder.PeekKind() != '{' {
		return json.UnmarshalDecode(decoder, new(struct{})) // fails with the library's usual error for a non-object
	}

	value, err := decodeValue(decoder)
	*o, _ = value.(object)
	return err
}

func decodeValue(decoder *jsontext.Decoder) (any, error) {
	token, err := decoder.ReadToken()
	if err != nil {
		return nil, err
	}

	end := jsontext.Kind(']')
	switch token.Kind() {
	case '"':
		return token.String(), nil
	case '{':
		end = '}'
	case '[':
	default:
		return jsontext.Value(token.String()), nil
	}

	values := []any{}
	for decoder.PeekKind() != end {
		value, err := decodeValue(decoder)
		if err != nil {
			return nil, err
		}
		values = append(values, value)
	}

	_, err = decoder.ReadToken()
	if end == ']' {
		return values, err
	}

	members := object{}
	for pair := range slices.Chunk(values, 2) {
		members = append(members, member{pair[0].(string), pair[1]})
	}
	return members, err
}

// MarshalJSONTo implements json.MarshalerTo.
func (o object) MarshalJSONTo(encoder *jsontext.Encoder) error {
	return encoder.WriteValue([]byte(oneLine(o)))
}

// lineWidth is the number of columns that an object or a list may fill before it is broken into lines.
const lineWidth = 120

// format writes value to out, on one line if it fits within lineWidth. used is the number of columns that the current
// line already occupies.
func format(out *bytes.Buffer, value any, indent string, used int) {
	line := oneLine(value)
	labels, values, brackets := partsOf(value)
	if len(values) == 0 || used+len(line) <= lineWidth {
		out.WriteString(line)
		return
	}

	inner := indent + "  "
	out.WriteByte(brackets[0])
	for i := range values {
		if i > 0 {
			out.WriteByte(',')
		}
		out.WriteString("\n" + inner + labels[i])
		format(out, values[i], inner, len(inner)+len(labels[i]))
	}
	out.WriteString("\n" + indent + brackets[1:])
}

func oneLine(value any) string {
	labels, values, brackets := partsOf(value)
	if brackets == "" {
		text, err := json.Marshal(value)
		if err != nil {
			panic(err) // the value was read from JSON, or is a literal of this package
		}
		return string(text)
	}

	for i := range values {
		labels[i] += oneLine(values[i])
	}
	return brackets[:1] + strings.Join(labels, ", ") + brackets[1:]
}

// partsOf returns the values in an object or a list, what precedes each, and the brackets around them.
func partsOf(value any) (labels []string, values []any, brackets string) {
	switch value := value.(type) {
	case []any:
		return make([]string, len(value)), value, "[]"
	case object:
		for _, m := range value {
			labels = append(labels, oneLine(m.name)+": ")
			values = append(values, m.value)
		}
		return labels, values, "{}"
	}
	return nil, nil, ""
}
