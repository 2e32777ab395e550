package cluster

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/go-json-experiment/json/jsontext"

	"dems"
)

// AppendCityRecord appends the line that city logs have for a fact: a JSON object and a line feed.
// Lines are no part of the state, so their wording may change.
func AppendCityRecord(dst []byte, f *Fact) []byte {
	if f.Timed == "" {
		return AppendOperationRecord(dst, &f.Command, &f.Result)
	}

	command := &f.Command
	dst = appendRecordHead(dst, f.Op(), command, f.ID.Index)
	dst = command.AppendMembers(dst, dems.BookEvent.Parameters())
	if len(f.Orders) > 0 {
		return appendExpiredOrder(dst, &f.Orders[0])
	}
	if f.Timed == dems.OpenSales {
		dst = command.Event.AppendText(append(dst, `,"status":"completed","response":{"text":"Sales of `...))
		return append(dst, " have opened, and the waiting list was served.\"}}\n"...)
	}
	dst = append(dst, `,"status":"completed","response":{"outcome":"`...)

	if f.Timed == dems.ExpireHold {
		dst = append(dst, dems.Released.String()...)
		dst = command.Event.AppendText(append(dst, `","text":"The hold of `...))
		dst = command.Customer.AppendText(append(dst, " for "...))
		return append(dst, " has expired.\"}}\n"...)
	}

	dst = append(dst, dems.Left.String()...)
	dst = command.Event.AppendText(append(dst, `","text":"Sales of `...))
	dst = strconv.AppendInt(append(dst, " have closed; "...), int64(len(f.Effects)), 10)
	return append(dst, " left the waiting list.\"}}\n"...)
}

// appendExpiredOrder appends the end of the line for the expiry of an order.
func appendExpiredOrder(dst []byte, order *dems.Order) []byte {
	dst = append(append(dst, `,"orderID":"`...), order.ID...)
	dst = append(append(dst, `","status":"completed","response":{"outcome":"`...), dems.Released.String()...)
	dst = append(append(dst, `","text":"The order `...), order.ID...)
	dst = order.Customer.AppendText(append(dst, " of "...))
	return append(dst, " has expired.\"}}\n"...)
}

// AppendOperationRecord appends the line that city logs have for an operation, which may be a read.
// The member "seq" is result.Sequence. Parameters that are not well-formed, which only a refusal for
// the syntax can have, are left out.
func AppendOperationRecord(dst []byte, command *dems.Command, result *dems.Result) []byte {
	word := func(dst []byte, command *dems.Command, r *dems.Result) []byte { return r.AppendText(dst, command) }
	return AppendWordedRecord(dst, command, result, word)
}

// Wording appends the sentence for a command and its result. It has nothing that JSON escapes.
type Wording func(dst []byte, command *dems.Command, result *dems.Result) []byte

// AppendWordedRecord is AppendOperationRecord with other sentences. Digests of level 1 cover what it
// appends for the commands of level 1.
func AppendWordedRecord(dst []byte, command *dems.Command, result *dems.Result, word Wording) []byte {
	dst = appendRecordHead(dst, command.Op.String(), command, result.Sequence)

	// A customer is recorded even if the operation is unknown.
	dst = command.AppendMembers(dst, command.Op.LoggedParameters().With(dems.ParamCustomerID))
	if dems.ValidKey(command.Key) {
		dst = appendKey(append(dst, `,"key":`...), command.Key)
	}

	if result.Code != dems.OK {
		dst = append(dst, `,"status":"failed","response":{"code":"`...)
		dst = append(dst, result.Code.String()...)
		dst = append(dst, `",`...)
	} else {
		dst = append(dst, `,"status":"completed","response":{`...)
	}
	if result.Code == dems.OK && result.Outcome != dems.NoOutcome {
		dst = append(dst, `"outcome":"`...)
		dst = append(dst, result.Outcome.String()...)
		dst = append(dst, `",`...)
	}

	if len(result.Tickets) > 0 && result.Tickets[0].TicketType != "" && command.Op.Parameters().Has(dems.ParamTicket) {
		dst, _ = jsontext.AppendQuote(append(dst, `"ticketType":`...), result.Tickets[0].TicketType) // it replaces what is not UTF-8
		dst = append(dst, ',')
	}

	dst = word(append(dst, `"text":"`...), command, result)
	return append(dst, "\"}}\n"...)
}

// appendRecordHead appends the members that every line begins with.
func appendRecordHead(dst []byte, op string, command *dems.Command, sequence uint64) []byte {
	dst = append(dst, `{"time":"`...)
	dst = appendRecordTime(dst, command.Time)
	dst = strconv.AppendUint(append(dst, `","seq":`...), sequence, 10)
	dst = append(dst, `,"op":"`...)
	dst = append(append(dst, op...), '"')

	dst = appendUser(dst, `,"by":"`, command.By)
	if command.Customer != command.By {
		dst = appendUser(dst, `,"for":"`, command.Customer)
	}
	return dst
}

// appendRecordTime appends a time in the layout "2006-01-02T15:04:05.000Z". Package time is several times
// faster for RFC 3339 than for that.
func appendRecordTime(dst []byte, t time.Time) []byte {
	dst = t.UTC().AppendFormat(dst, time.RFC3339)
	dst = dst[:len(dst)-len("Z")]

	ms := t.Nanosecond() / int(time.Millisecond)
	return append(dst, '.', '0'+byte(ms/100), '0'+byte(ms/10%10), '0'+byte(ms%10), 'Z')
}

// appendKey appends a valid idempotency key as a JSON string. It is visible ASCII, so Go quotes it as JSON does.
func appendKey(dst []byte, key string) []byte {
	if strings.Contains(key, `"`) || strings.Contains(key, `\`) {
		return strconv.AppendQuote(dst, key)
	}
	return append(append(append(dst, '"'), key...), '"')
}

func appendUser(dst []byte, name string, user dems.UserID) []byte {
	if !user.Valid() {
		return dst
	}
	return append(user.AppendText(append(dst, name...)), '"')
}

// AppendCities appends the cities whose logs have a record of the fact, each once. Without orders they
// number at most three. An order is in the log of each city where it has or loses seats, and a ticket in
// that of its event.
func (f *Fact) AppendCities(dst []dems.City) []dems.City {
	command, start := &f.Command, len(dst)
	switch f.Timed {
	case dems.ExpireHold:
		dst = appendDistinct(dst, start, command.Customer.City, command.Event.ID.City)
	case dems.CloseSales, dems.OpenSales:
		return append(dst, command.Event.ID.City)
	default:
		dst = AppendOperationCities(dst, command, f.Result.Code)
	}

	for i := range f.Dropped {
		dst = appendDistinct(dst, start, f.Dropped[i].Event.ID.City)
	}
	for i := range f.Effects {
		if effect := &f.Effects[i]; effect.OrderID != "" {
			dst = appendDistinct(dst, start, effect.Event.ID.City)
		}
	}
	changesTicket := command.Op.Mutates() && command.Op.Parameters().Has(dems.ParamTicket)
	if changesTicket && f.Result.Code == dems.OK && len(f.Result.Tickets) > 0 {
		dst = appendDistinct(dst, start, f.Result.Tickets[0].Event.ID.City)
	}
	return dst
}

// InCity reports whether a city's log has a record of the fact.
func (f *Fact) InCity(city dems.City) bool {
	var buffer [3]dems.City
	return slices.Contains(f.AppendCities(buffer[:0]), city)
}

// AppendOperationCities appends the cities whose logs have a record of a valid user's command: the
// user's and those of the events that the command names, each once. A request refused for its syntax
// is recorded in the user's city only. code is the result's.
func AppendOperationCities(dst []dems.City, command *dems.Command, code dems.Code) []dems.City {
	home, start := command.By.City, len(dst)
	if code >= dems.MalformedRequest && code <= dems.InvalidIdempotencyKey {
		return append(dst, home)
	}

	event, old, parameters := home, home, command.Op.Parameters()
	if parameters.Has(dems.ParamEventID) || parameters.Has(dems.ParamNewEventID) {
		event = command.Event.ID.City
	}
	if parameters.Has(dems.ParamPlanID) && command.Plan != nil {
		event = command.Plan.ID.City()
	}
	if parameters.Has(dems.ParamOldEventID) {
		old = command.OldEvent.ID.City
	}

	dst = appendDistinct(dst, start, home, event, old)
	for _, item := range command.OrderItems() {
		dst = appendDistinct(dst, start, item.Event.ID.City)
	}
	return dst
}

// appendDistinct appends those cities that dst does not have from start on.
func appendDistinct(dst []dems.City, start int, cities ...dems.City) []dems.City {
	for _, city := range cities {
		if !slices.Contains(dst[start:], city) {
			dst = append(dst, city)
		}
	}
	return dst
}
