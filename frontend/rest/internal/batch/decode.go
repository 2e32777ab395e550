package batch

import (
	"bytes"
	"encoding/json/jsontext"
	"errors"
	"io"
	"slices"
	"strings"

	"dems"
	"dems/frontend/rest/internal/api"
	"dems/internal/field"
	"dems/internal/program/input"
)

// browseName is the operation of a line that asks for a page of events.
const browseName = "browseEvents"

// maxMembers limits the number of fields in a line. It exceeds the number that any operation accepts. field.Later
// counts the event fields that follow the first eight.
const maxMembers = 32 + field.Later

// member is a field of the JSON object in a line.
type member struct {
	name string
	kind jsontext.Kind
	text string // the JSON text of the value, but unquoted for a string, and "" for null
}

// lineDecoder reads operations from lines. It allocates once for a line without escapes. The zero
// value is ready to use.
type lineDecoder struct {
	source  bytes.Buffer
	tokens  jsontext.Decoder
	members []member
	request dems.Request
}

// decode returns the operation in the line data, with its parameters as the client wrote them. The result is valid
// until the next call. Like a request body, a line must not have fields that are unknown, repeated or of the wrong
// type.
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

// split parses data as a JSON object, and stores its fields in d.members.
func (d *lineDecoder) split(data []byte) error {
	d.source = *bytes.NewBuffer(data)
	d.tokens.Reset(&d.source, jsontext.AllowDuplicateNames(true)) // the check below is faster for so few fields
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

// value reads the next name or value, and returns its kind and its text as for member. line is the whole line. To avoid
// an allocation, the text is a substring of line unless it contains escapes.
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

// setKey sets the idempotency key. It is ignored for reads, as it is in single requests.
func (d *lineDecoder) setKey(op dems.Op, m *member) error {
	if m.kind != '"' {
		return wrongKind(m, "a JSON string")
	}
	if op.Mutates() {
		d.request.Key, d.request.KeyGiven = m.text, true
	}
	return nil
}

// setParameter checks the JSON type of m, and stores it as a parameter of op. The empty cases accept m unchanged.
func (d *lineDecoder) setParameter(op dems.Op, m *member) error {
	p := parameterNamed(op.Parameters(), m.name)
	switch {
	case p == 0:
		return d.unknown(m)
	// null clears an event's field, a seating plan's drawing or a ticket's type.
	case m.kind == 'n' && field.Of(p) != nil, m.kind == 'n' && (p == dems.ParamDrawing || p == dems.ParamTicketType):
	case m.kind == 'n' && p == dems.ParamCapacity:
		m.text = "null"
	case m.kind == '0' && p == dems.ParamIfMatch: // ifMatch may be a number, like an event's revision field
	case p.IsValue():
		m.text = api.ValueText(m.kind, m.text)
	case m.kind != '0' && p.IsNumber():
		return wrongKind(m, "a JSON number")
	case m.kind != '"' && !p.IsNumber():
		return wrongKind(m, "a JSON string")
	case op.Locations().Body.Has(p): // as in a request body, an empty label or category counts as omitted
	case input.Trim(m.text) == "" && field.Of(p) == nil && op.Describe().Optional.Has(p):
		m.text = "," // an empty value must not count as omitted, so use one that no parser accepts
	case p == dems.ParamIfMatch:
		if single, revisions := api.ReadIfMatch(m.text); len(revisions) == 1 { // Parse rejects several revisions
			m.text = single
		}
	}

	d.request.Give(p, m.text)
	return nil
}

// parameterNamed returns the parameter in set that is called name, or 0 if there is none.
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
		m.text = " " // no parser accepts this, whereas "" would count as omitted
	}
	*field = strings.Clone(m.text) // don't keep the whole line alive, because it doesn't count towards maxWaitingBytes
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
