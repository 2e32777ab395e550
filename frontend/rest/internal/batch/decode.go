package batch

import (
	"bytes"
	"errors"
	"io"
	"slices"
	"strings"

	"github.com/go-json-experiment/json/jsontext"

	"dems"
	"dems/frontend/rest/internal/api"
	"dems/internal/field"
	"dems/internal/program/input"
)

// browseName is the operation of a line that asks for a page of events.
const browseName = "browseEvents"

// maxMembers is more than any operation has.
const maxMembers = 32 + field.Later

// member is a member of a line's object.
type member struct {
	name string
	kind jsontext.Kind
	text string // of a string without its quotes and escapes; "" for null
}

// lineDecoder reads operations from lines. It allocates once for a line without escapes. The zero
// value is ready to use.
type lineDecoder struct {
	source  bytes.Buffer
	tokens  jsontext.Decoder
	members []member
	request dems.Request
}

// decode returns the operation of a line, as the client wrote it. It is valid until the next call.
// Like a body, a line must not have members that are unknown, repeated or of the wrong type.
func (d *lineDecoder) decode(data []byte) (*dems.Request, error) {
	if err := d.split(data); err != nil {
		return nil, err
	}

	at := slices.IndexFunc(d.members, func(m member) bool { return m.name == "op" })
	if at < 0 || d.members[at].kind != '"' {
		return nil, api.Malformed(`The line needs an "op" field with the name of an operation, such as "bookEvent".`)
	}
	d.request = dems.Request{Op: d.members[at].text}
	op, known := dems.ParseOp(d.request.Op)
	if !known && d.request.Op != browseName {
		return nil, api.Malformed("There is no operation %s. See /openapi.json for the valid operations.", api.Shown(d.request.Op))
	}

	for i := range d.members {
		var err error
		m := &d.members[i]
		switch {
		case i == at:
		case m.name == "key":
			err = d.setKey(op, m)
		case known:
			err = d.setParameter(op, m)
		default:
			err = d.setBrowse(m)
		}
		if err != nil {
			return nil, err
		}
	}
	return &d.request, nil
}

// split reads the members of a line.
func (d *lineDecoder) split(data []byte) error {
	d.source = *bytes.NewBuffer(data)
	d.tokens.Reset(&d.source, jsontext.AllowDuplicateNames(true)) // few members are checked faster below
	d.members = d.members[:0]
	text := string(data)

	open, err := d.tokens.ReadToken()
	if err != nil {
		return brokenLine(err)
	}
	if open.Kind() != '{' {
		return api.Malformed("Each line must be a single JSON object, as described in /openapi.json.")
	}

	for d.tokens.PeekKind() != '}' {
		var m member
		if _, m.name, err = d.value(text); err != nil {
			return brokenLine(err)
		}
		if m.kind, m.text, err = d.value(text); err != nil {
			return brokenLine(err)
		}

		if slices.ContainsFunc(d.members, func(other member) bool { return other.name == m.name }) {
			return api.Malformed("The field %s appears twice in the line. Send it only once.", api.Shown(m.name))
		}
		if len(d.members) == maxMembers {
			return api.Malformed("The line has more fields than any operation accepts. See /openapi.json for the valid fields.")
		}
		d.members = append(d.members, m)
	}

	if _, err := d.tokens.ReadToken(); err != nil {
		return brokenLine(err)
	}
	if strings.Trim(text[d.tokens.InputOffset():], " \t\r\n") != "" {
		return api.Malformed("The line continues after its JSON object. Send one operation per line, without a trailing comma.")
	}
	return nil
}

// value reads the next name or value of a line, whose text it shares.
func (d *lineDecoder) value(line string) (jsontext.Kind, string, error) {
	raw, err := d.tokens.ReadValue()
	if err != nil {
		return 0, "", err
	}
	end := int(d.tokens.InputOffset())
	kind, text := raw.Kind(), line[end-len(raw):end]

	switch {
	case kind == 'n':
		return kind, "", nil
	case kind != '"':
		return kind, text, nil
	case strings.IndexByte(text, '\\') < 0:
		return kind, text[1 : len(text)-1], nil
	}
	unquoted, err := jsontext.AppendUnquote(nil, raw)
	return kind, string(unquoted), err
}

// brokenLine returns the error for a line that is not JSON.
func brokenLine(err error) error {
	broken, ok := errors.AsType[*jsontext.SyntacticError](err)
	if !ok || errors.Is(err, io.ErrUnexpectedEOF) {
		return api.Malformed("The line ends in the middle of its JSON. Write each operation on a single line.")
	}
	return api.Malformed("The line is not valid JSON: %v (offset %d). Correct it and send it again.",
		broken.Err, broken.ByteOffset)
}

// setKey sets the idempotency key. Reads ignore it, as single ones do.
func (d *lineDecoder) setKey(op dems.Op, m *member) error {
	if m.kind != '"' {
		return wrongKind(m, "a JSON string")
	}
	if op.Mutates() {
		d.request.Key, d.request.KeyGiven = m.text, true
	}
	return nil
}

// setParameter sets a parameter of an operation.
func (d *lineDecoder) setParameter(op dems.Op, m *member) error {
	p := parameterNamed(op.Parameters(), m.name)
	switch {
	case p == 0:
		return d.unknown(m)
	case m.kind == 'n' && field.Of(p) != nil, m.kind == 'n' && p == dems.ParamDrawing:
	case m.kind == 'n' && p == dems.ParamCapacity:
		m.text = "null"
	case m.kind == '0' && p == dems.ParamIfMatch: // a revision, as events show it
	case p.IsValue():
		m.text = api.ValueText(m.kind, m.text)
	case m.kind != '0' && p.IsNumber():
		return wrongKind(m, "a JSON number")
	case m.kind != '"' && !p.IsNumber():
		return wrongKind(m, "a JSON string")
	case op.Places().Body.Has(p): // as in a body, an empty label or category is the same as none
	case input.Trim(m.text) == "" && field.Of(p) == nil && op.Describe().Optional.Has(p):
		m.text = "," // not the same as none, so it becomes a value that no parser accepts
	case p == dems.ParamIfMatch:
		if single, revisions := api.ReadIfMatch(m.text); len(revisions) == 1 { // a line takes no list
			m.text = single
		}
	}

	d.request.Give(p, m.text)
	return nil
}

// parameterNamed returns the parameter of a set with a name, or 0.
func parameterNamed(set dems.ParameterSet, name string) dems.Parameter {
	for p := range set.All() {
		if p.String() == name {
			return p
		}
	}
	return 0
}

// setBrowse sets a parameter of browseEvents.
func (d *lineDecoder) setBrowse(m *member) error {
	r := &d.request
	fields := map[string]*string{
		"city": &r.City, "eventType": &r.EventType, "eventID": &r.EventID, "from": &r.From, "until": &r.Until,
		"available": &r.Available, "limit": &r.Limit, "after": &r.After, "q": &r.Query, "onSale": &r.OnSale,
	}

	field := fields[m.name]
	isFlag := field == &r.Available || field == &r.OnSale
	switch {
	case field == nil:
		return d.unknown(m)
	case isFlag && m.kind != 't' && m.kind != 'f':
		return wrongKind(m, "true or false")
	case field == &r.Limit && m.kind != '0':
		return wrongKind(m, "a JSON number")
	case !isFlag && field != &r.Limit && m.kind != '"':
		return wrongKind(m, "a JSON string")
	case m.text == "":
		m.text = " " // as an empty query parameter of a single request
	}
	*field = strings.Clone(m.text) // the line does not count among the bytes that wait
	return nil
}

func (d *lineDecoder) unknown(m *member) error {
	return api.Malformed("The line has a field %s that %s does not accept. See /openapi.json for the valid fields.",
		api.Shown(m.name), d.request.Op)
}

func wrongKind(m *member, wanted string) error {
	if m.kind == 'n' {
		return api.Malformed("The field %s is null, but it must be %s.", api.Shown(m.name), wanted)
	}
	return api.Malformed("The field %s must be %s.", api.Shown(m.name), wanted)
}
