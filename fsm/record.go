package fsm

import (
	"slices"
	"strconv"

	"dems"
)

// AppendRecord appends the line that a city log has for an operation: a JSON object and a line
// feed. Equal commands and results give equal bytes. It is used for reads, too. The member "seq" is
// result.Sequence. Parameters that are not well-formed, which only a refusal for the syntax can
// have, are left out.
func AppendRecord(dst []byte, command *dems.Command, result *dems.Result) []byte {
	dst = append(dst, `{"time":"`...)
	dst = command.Time.UTC().AppendFormat(dst, "2006-01-02T15:04:05.000Z")
	dst = append(dst, `","seq":`...)
	dst = strconv.AppendUint(dst, result.Sequence, 10)
	dst = append(dst, `,"op":"`...)
	dst = append(dst, command.Op.String()...)
	dst = append(dst, '"')
	dst = appendUser(dst, `,"by":"`, command.By)
	if command.Customer != command.By {
		dst = appendUser(dst, `,"for":"`, command.Customer)
	}
	dst = appendParameters(dst, command)
	if result.Code != dems.OK {
		dst = append(dst, `,"status":"failed","response":{"code":"`...)
		dst = append(dst, result.Code.String()...)
		dst = append(dst, `","text":"`...)
	} else {
		dst = append(dst, `,"status":"completed","response":{`...)
		if result.Outcome != dems.NoOutcome {
			dst = append(dst, `"outcome":"`...)
			dst = append(dst, result.Outcome.String()...)
			dst = append(dst, `",`...)
		}
		dst = append(dst, `"text":"`...)
	}
	dst = result.AppendText(dst, command) // plain ASCII without quotes; a test checks it
	return append(dst, "\"}}\n"...)
}

// appendParameters appends the parameters of an operation in the order and with the names of
// requests. A customer is recorded even if the operation is unknown.
func appendParameters(dst []byte, command *dems.Command) []byte {
	dst = command.AppendMembers(dst, command.Op.Parameters().With(dems.ParamCustomerID))
	if dems.ValidKey(command.Key) {
		dst = strconv.AppendQuote(append(dst, `,"key":`...), command.Key) // as JSON does: it is visible ASCII
	}
	return dst
}

func appendUser(dst []byte, name string, user dems.UserID) []byte {
	if !user.Valid() {
		return dst
	}
	return append(user.AppendText(append(dst, name...)), '"')
}

// isSyntax reports whether a code refuses a request for its syntax.
func isSyntax(code dems.Code) bool {
	return code >= dems.MalformedRequest && code <= dems.InvalidIdempotencyKey
}

// RecordCities appends the cities whose logs have a record of a command: the user's and those of
// the events that the command names, each once. A request refused for its syntax is recorded in the
// user's city only, or nowhere if the user is invalid. code is the result's.
func RecordCities(dst []dems.City, cities dems.Cities, command *dems.Command, code dems.Code) []dems.City {
	first := len(dst)
	add := func(city dems.City) {
		if !slices.Contains(dst[first:], city) {
			dst = append(dst, city)
		}
	}
	if isSyntax(code) {
		if command.By.Valid() && cities.Has(command.By.City) {
			add(command.By.City)
		}
		return dst
	}
	add(command.By.City)
	parameters := command.Op.Parameters()
	if parameters.Has(dems.ParamEventID) || parameters.Has(dems.ParamNewEventID) {
		add(command.Event.ID.City)
	}
	if parameters.Has(dems.ParamOldEventID) {
		add(command.OldEvent.ID.City)
	}
	return dst
}
