package cluster

import (
	"encoding/json/jsontext"
	"slices"
	"strconv"
	"strings"
	"time"

	"dems"
)

// AppendCityRecord appends the city log line for f to dst: a JSON object and a line feed. These lines are generated
// from the history and are not part of the replicated state, so their wording may change between versions.
func AppendCityRecord(dst []byte, f *Fact) []byte {
	if f.Timed == "" {
		return AppendOperationRecord(dst, &f.Command, &f.Result)
	}

	// f is a timed change, which the passage of time has caused instead of a request. Its customer and event are
	// written as the same JSON fields as those of a booking.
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
	if f.Timed == dems.ExtendOffer {
		dst = command.Event.AppendText(append(dst, `,"status":"completed","response":{"text":"The offer of `...))
		dst = command.Customer.AppendText(append(dst, " to "...))
		dst = appendRecordTime(append(dst, " now lasts until "...), f.Result.Holds[0].Expires)
		return append(dst, ", because its email is late.\"}}\n"...)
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

// appendExpiredOrder completes the line that records the expiry of order.
func appendExpiredOrder(dst []byte, order *dems.Order) []byte {
	dst = append(append(dst, `,"orderID":"`...), order.ID...)
	dst = append(append(dst, `","status":"completed","response":{"outcome":"`...), dems.Released.String()...)
	dst = append(append(dst, `","text":"The order `...), order.ID...)
	dst = order.Customer.AppendText(append(dst, " of "...))
	return append(dst, " has expired.\"}}\n"...)
}

// AppendOperationRecord appends the city log line for command and its result to dst. The command may be a read. The
// JSON field "seq" is result.Sequence. Malformed parameters are omitted; they occur only in commands that were rejected
// for their syntax.
func AppendOperationRecord(dst []byte, command *dems.Command, result *dems.Result) []byte {
	word := func(dst []byte, command *dems.Command, r *dems.Result) []byte { return r.AppendText(dst, command) }
	return AppendWordedRecord(dst, command, result, word)
}

// Wording appends a sentence that describes command and its result to dst. The sentence is not escaped, so it must not
// contain any character that needs escaping in JSON.
type Wording func(dst []byte, command *dems.Command, result *dems.Result) []byte

// AppendWordedRecord is like AppendOperationRecord, but calls word to produce the sentence.
//
// At feature level 1, the state digest includes the city log lines. The output for commands of that level must
// therefore never change.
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
		dst, _ = jsontext.AppendQuote(append(dst, `"ticketType":`...), result.Tickets[0].TicketType) // invalid UTF-8 is replaced
		dst = append(dst, ',')
	}

	dst = word(append(dst, `"text":"`...), command, result)
	return append(dst, "\"}}\n"...)
}

// appendRecordHead appends the JSON fields that every line begins with.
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

// appendRecordTime appends t in the layout "2006-01-02T15:04:05.000Z". It adds the milliseconds itself, because package
// time formats time.RFC3339 several times faster than a custom layout.
func appendRecordTime(dst []byte, t time.Time) []byte {
	dst = t.UTC().AppendFormat(dst, time.RFC3339)
	dst = dst[:len(dst)-len("Z")]

	ms := t.Nanosecond() / int(time.Millisecond)
	return append(dst, '.', '0'+byte(ms/100), '0'+byte(ms/10%10), '0'+byte(ms%10), 'Z')
}

// appendKey appends a valid idempotency key as a JSON string. Such a key consists of visible ASCII characters, which Go
// and JSON quote in the same way.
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

// AppendCities appends to dst the cities whose logs record f, without duplicates. There are at most three, unless f
// concerns orders. An order is recorded in each city where it has or loses seats, and a change to a ticket is recorded
// in the city of the ticket's event.
func (f *Fact) AppendCities(dst []dems.City) []dems.City {
	command, start := &f.Command, len(dst)
	switch f.Timed {
	case dems.ExpireHold, dems.ExtendOffer:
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

// InCity reports whether the log of city records f.
func (f *Fact) InCity(city dems.City) bool {
	var buffer [3]dems.City
	return slices.Contains(f.AppendCities(buffer[:0]), city)
}

// AppendOperationCities appends to dst the cities whose logs record command, without duplicates: the city of the user,
// who must be valid, and the cities of the events or the seating plan that command refers to. code is the code of the
// result. If it is a syntax error, the command is recorded only in the user's city.
func AppendOperationCities(dst []dems.City, command *dems.Command, code dems.Code) []dems.City {
	home, start := command.By.City, len(dst)
	if code >= dems.MalformedRequest && code <= dems.InvalidIdempotencyKey {
		return append(dst, home)
	}

	parameters := command.Op.Parameters()
	event, old := home, home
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

// appendDistinct appends each of cities that is not yet in dst[start:].
func appendDistinct(dst []dems.City, start int, cities ...dems.City) []dems.City {
	for _, city := range cities {
		if !slices.Contains(dst[start:], city) {
			dst = append(dst, city)
		}
	}
	return dst
}
