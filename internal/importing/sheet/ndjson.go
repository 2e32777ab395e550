package sheet

import (
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"dems"
	"dems/internal/field"
)

// parseLine parses text, a line of NDJSON, into row.Command. It rejects what a batch stream would reject as malformed,
// so that such a file is not imported halfway. Unlike a batch stream, it also accepts the lines of an export.
func (r *Reading) parseLine(text string, row *Row) *Problem {
	request, exported, err := decodeLine(text)
	if err != nil {
		problem := &Problem{Value: text, Cause: err.Error()}
		r.file.mask.problem(problem) // the line may be any record
		return problem
	}

	if exported.orderID != "" { // set first, so that a problem with this line rejects its whole order
		row.Command.Op, row.Command.OrderID = dems.BookEvent, exported.orderID
		row.Command.Customer, _ = dems.ParseUserID(request.CustomerID)
	}

	for _, c := range textColumns {
		detail := c.field()
		if err := checkText(*request.Field(dems.Parameter(detail.Parameter)), detail); err != nil {
			return &Problem{Value: text, Cause: err.Error(), Kind: kindOf(err)}
		}
	}

	request.By = r.options.User.String()
	command, err := r.catalogue.Parse(request)
	if err == nil {
		exported.complete(&command, &r.options)
		row.Command, row.Cancelled = command, exported.hasExpired(r.options.Today)
		if command.Op != dems.JoinWaitlist && command.TicketTypes != "" && command.OrderID == "" {
			row.implyOrder()
		}
		row.Exported = exported.orderID != "" || row.LacksOrder
		return nil
	}

	problem := &Problem{Value: text, Cause: cause(err)}
	_, known := r.catalogue.ParseType(request.EventType)
	if dems.CodeOf(err) == dems.InvalidEventType && !known && typeName(request.EventType) != "" {
		problem.Value = request.EventType
		problem.Cause = r.unknownType()
		problem.Fix = r.addTypesFlag()
	}
	return problem
}

func decodeLine(text string) (request dems.Request, exported exportedMembers, err error) {
	limit := maxLineBytes
	switch {
	case len(text) <= limit:
	case strings.Contains(text, `"putPlan"`):
		limit = maxPlanLineBytes
	case strings.Contains(text, `"blocked"`):
		limit = maxBlockingLineBytes
	}
	if len(text) > limit {
		return request, exported, fmt.Errorf("the line is too long: the limit is %d KiB", limit>>10)
	}

	var members map[string]jsontext.Value
	err = json.Unmarshal([]byte(text), &members)
	if broken, ok := errors.AsType[*jsontext.SyntacticError](err); ok {
		return request, exported, fmt.Errorf("this is not a complete JSON object (%w); put "+
			"one object on each line", broken.Err)
	}
	if err != nil {
		return request, exported, errors.New("put one JSON object on each line")
	}

	if members["op"] == nil {
		return request, exported, errors.New("op must name an operation, such as addEvent or bookEvent; if each line is a row of " +
			"a table, convert the file to CSV, and import that: jq -rs '" + recordsToCSV + "' FILE > FILE.csv")
	}
	err = json.Unmarshal(members["op"], &request.Op)
	op, known := dems.ParseOp(request.Op)
	if err != nil || !known {
		return request, exported, errors.New("op must name an operation, such as addEvent or bookEvent")
	}
	delete(members, "op")

	if key, given := members["key"]; given {
		if json.Unmarshal(key, &request.Key) != nil {
			return request, exported, errors.New("key must be a JSON string")
		}
		request.KeyGiven = true
		delete(members, "key")
	}

	if exported, err = takeExported(op, members, request.KeyGiven); err != nil {
		return request, exported, err
	}

	for p := range op.Parameters().All() {
		if err := decodeParameter(&request, p, members[p.String()]); err != nil {
			return request, exported, err
		}
		delete(members, p.String())
	}

	if len(members) > 0 {
		unknown := slices.Sorted(maps.Keys(members))
		return request, exported, fmt.Errorf("%s has no parameter %s", op, Excerpt(unknown[0]))
	}
	return request, exported, nil
}

func decodeParameter(request *dems.Request, p dems.Parameter, value jsontext.Value) error {
	if value == nil {
		return nil
	}
	request.Give(p, "")

	switch kind := value.Kind(); {
	case kind == 'n' && (field.Of(p) != nil || p == dems.ParamTicketType): // it clears the value
		return nil
	case p.IsValue(), kind == '0' && p.IsNumber(), kind == 'n' && p == dems.ParamCapacity:
		*request.Field(p) = string(value)
		return nil
	case kind == '"' && !p.IsNumber():
		return json.Unmarshal(value, request.Field(p))
	case p.IsNumber():
		return fmt.Errorf("%s must be a JSON number", p)
	}
	return fmt.Errorf("%s must be a JSON string", p)
}
