package api

import (
	"strconv"
	"time"

	"dems"
)

// IsFrequent reports whether AppendFrequent can encode result, the successful result of op. That covers orders, and
// bookings and cancellations without a list of tickets, which together make up most responses.
func IsFrequent(op dems.Op, result *dems.Result) bool {
	isBooking := op == dems.BookEvent || op == dems.CancelEvent
	return result.Order != nil || isBooking && len(result.Tickets) == 0
}

// AppendFrequent appends the JSON of result.Body to dst, about ten times as fast as the JSON library. Of the strings,
// only seat numbers and ticket types can contain characters that need escaping.
func AppendFrequent(dst []byte, result *dems.Result) []byte {
	dst = append(dst, '{')
	if result.Outcome != dems.NoOutcome {
		dst = append(appendWord(dst, `"outcome":"`, result.Outcome.String()), ',')
	}

	if result.Order != nil {
		return append(appendOrder(dst, result.Order), '}')
	}
	return append(appendBooking(dst, result), '}')
}

func appendBooking(dst []byte, result *dems.Result) []byte {
	dst = append(result.Customer.AppendText(append(dst, `"booking":{"customerID":"`...)), '"')
	dst = append(result.Booking.ID.AppendText(append(dst, `,"eventID":"`...)), '"')
	dst = appendWord(dst, `,"eventType":"`, result.Booking.TypeString())

	party := &result.Party
	dst = appendNumber(dst, `,"seats":`, uint64(party.Seats))
	dst = appendFlag(dst, `,"apart":true`, party.Apart)
	dst = appendFlag(dst, `,"split":true`, party.Split)
	dst = appendWord(dst, `,"category":"`, party.Category)
	dst = appendWord(dst, `,"orderID":"`, party.OrderID)
	dst = appendNumber(dst, `,"ticket":`, party.Ticket)
	return append(appendTypes(appendPlaces(dst, party.Places), party.TicketTypes), '}')
}

func appendOrder(dst []byte, order *dems.Order) []byte {
	dst = appendWord(dst, `"order":{"orderID":"`, order.ID)
	dst = append(order.Customer.AppendText(append(dst, `,"customerID":"`...)), '"')
	dst = appendWord(dst, `,"state":"`, order.State.String())
	dst = appendInstant(dst, `,"expires":"`, order.Expires)

	dst = append(dst, `,"items":[`...)
	for i := range order.Items {
		if i > 0 {
			dst = append(dst, ',')
		}
		dst = appendItem(dst, &order.Items[i])
	}
	return append(appendNumber(append(dst, ']'), `,"revision":`, order.Revision), '}')
}

func appendItem(dst []byte, item *dems.OrderItem) []byte {
	dst = appendWord(dst, `{"eventType":"`, item.Event.TypeString())
	dst = append(item.Event.ID.AppendText(append(dst, `,"eventID":"`...)), '"')
	dst = strconv.AppendUint(append(dst, `,"seats":`...), uint64(item.Seats), 10)
	dst = appendWord(dst, `,"category":"`, item.Category)

	before := `,"tickets":[`
	for i := range item.Tickets {
		dst, before = appendTicket(append(dst, before...), &item.Tickets[i], "", ""), ","
	}
	if len(item.Tickets) > 0 {
		dst = append(dst, ']')
	}

	dst = appendFlag(appendPlaces(dst, item.Places), `,"split":true`, item.Split)
	dst = appendPlaceList(dst, `,"formerPlaces":[`, item.FormerPlaces)
	return append(appendTypes(dst, item.TicketTypes), '}')
}

// appendTicket appends the JSON of ticket. It includes category and the order ID in order unless they are empty.
func appendTicket(dst []byte, ticket *dems.Ticket, category, order string) []byte {
	dst = strconv.AppendUint(append(dst, `{"ticket":`...), ticket.Number, 10)
	if ticket.Code != (dems.TicketCode{}) {
		dst = append(ticket.Code.AppendText(append(dst, `,"code":"`...)), '"')
	}
	dst = appendWord(appendWord(dst, `,"category":"`, category), `,"orderID":"`, order)
	dst = appendInstant(dst, `,"checkedIn":"`, ticket.CheckedIn)
	dst = appendFlag(dst, `,"outside":true`, ticket.Outside)
	dst = appendText(dst, `,"place":`, ticket.Place)
	dst = appendFlag(dst, `,"split":true`, ticket.Split)
	return append(appendText(dst, `,"ticketType":`, ticket.TicketType), '}')
}

// appendTypes appends the field ticketTypes, unless types is empty.
func appendTypes(dst []byte, types dems.TicketTypes) []byte {
	if types == "" {
		return dst
	}

	list, _ := types.MarshalJSON() // it never fails
	return append(append(dst, `,"ticketTypes":`...), list...)
}

// appendPlaces appends the field places, unless places is empty.
func appendPlaces(dst []byte, places dems.PlaceList) []byte {
	return appendPlaceList(dst, `,"places":[`, places)
}

func appendPlaceList(dst []byte, before string, places dems.PlaceList) []byte {
	if places == "" {
		return dst
	}

	for place := range places.All() {
		dst, before = appendText(dst, before, place), ","
	}
	return append(dst, ']')
}

func appendFlag(dst []byte, member string, isSet bool) []byte {
	if !isSet {
		return dst
	}
	return append(dst, member...)
}

// appendWord appends a string field, unless word is empty. before is the JSON up to and including the value's opening
// quote. word must not need escaping.
func appendWord(dst []byte, before, word string) []byte {
	if word == "" {
		return dst
	}
	return append(append(append(dst, before...), word...), '"')
}

func appendNumber(dst []byte, before string, number uint64) []byte {
	if number == 0 {
		return dst
	}
	return strconv.AppendUint(append(dst, before...), number, 10)
}

func appendInstant(dst []byte, before string, instant time.Time) []byte {
	if instant.IsZero() {
		return dst
	}
	return append(instant.AppendFormat(append(dst, before...), time.RFC3339Nano), '"')
}
