package sheet

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"

	"dems"
	"dems/internal/field"
)

// parseLine returns the command of a line of NDJSON. It refuses what a batch stream would refuse as
// malformed, so that such a file is not half done.
func (r *Reading) parseLine(text string) (dems.Command, *Problem) {
	request, err := decodeLine(text)
	if err != nil {
		return dems.Command{}, &Problem{Value: text, Cause: err.Error()}
	}

	for _, c := range textColumns {
		row := c.field()
		if err := checkText(*request.Field(dems.Parameter(row.Parameter)), row); err != nil {
			return dems.Command{}, &Problem{Value: text, Cause: err.Error(), Kind: kindOf(err)}
		}
	}

	request.By = r.options.User.String()
	command, err := r.catalogue.Parse(request)
	if err == nil {
		return command, nil
	}

	problem := &Problem{Value: text, Cause: cause(err)}
	_, known := r.catalogue.ParseType(request.EventType)
	if dems.CodeOf(err) == dems.InvalidEventType && !known && typeName(request.EventType) != "" {
		problem.Value, problem.Cause, problem.Fix = request.EventType, r.unknownType(), r.addTypesFlag()
	}
	return dems.Command{}, problem
}

func decodeLine(text string) (request dems.Request, err error) {
	if len(text) > maxLineBytes {
		return request, fmt.Errorf("the line is too long: the limit is %d KiB", maxLineBytes>>10)
	}

	var members map[string]jsontext.Value
	err = json.Unmarshal([]byte(text), &members)
	if broken, ok := errors.AsType[*jsontext.SyntacticError](err); ok {
		return request, fmt.Errorf("this is not one whole JSON object (%w); write one a line", broken.Err)
	}
	if err != nil {
		return request, errors.New("write one JSON object a line")
	}

	err = json.Unmarshal(members["op"], &request.Op)
	op, known := dems.ParseOp(request.Op)
	if err != nil || !known {
		return request, errors.New("op must name an operation, such as addEvent or bookEvent")
	}
	delete(members, "op")

	if key, given := members["key"]; given {
		if json.Unmarshal(key, &request.Key) != nil {
			return request, errors.New("key must be a JSON string")
		}
		request.KeyGiven = true
		delete(members, "key")
	}

	for p := range op.Parameters().All() {
		if err := decodeParameter(&request, p, members[p.String()]); err != nil {
			return request, err
		}
		delete(members, p.String())
	}

	if len(members) > 0 {
		unknown := slices.Sorted(maps.Keys(members))
		return request, fmt.Errorf("%s has no parameter %s", op, Excerpt(unknown[0]))
	}
	return request, nil
}

func decodeParameter(request *dems.Request, p dems.Parameter, value jsontext.Value) error {
	if value == nil {
		return nil
	}
	request.Give(p, "")

	switch kind := value.Kind(); {
	case kind == 'n' && field.Of(p) != nil: // it clears the detail
		return nil
	case kind == '0' && p.IsNumber():
		*request.Field(p) = string(value)
		return nil
	case kind == '"' && !p.IsNumber():
		return json.Unmarshal(value, request.Field(p))
	case p.IsNumber():
		return fmt.Errorf("%s must be a JSON number", p)
	}
	return fmt.Errorf("%s must be a JSON string", p)
}
