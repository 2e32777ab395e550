package api

import (
	"strconv"
	"time"

	"dems"
)

// IsFrequent reports whether AppendFrequent writes the answer to a successful operation: that is a booking, a
// cancellation or an order, which most answers are.
func IsFrequent(op dems.Op, result *dems.Result) bool {
	isBooking := op == dems.BookEvent || op == dems.CancelEvent
	return result.Order != nil || isBooking && len(result.Tickets) == 0
}

// AppendFrequent appends the JSON of Result.Body in a tenth of the library's time. Only places and ticket types need escaping.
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
	dst = appendWord(dst, `,"eventType":"`, result.Booking.TypeString()) // Shorten may have left it out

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

// appendTicket appends a ticket, with a category and an order unless they are empty.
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

// appendTypes appends the member ticketTypes, unless there are none.
func appendTypes(dst []byte, types dems.TicketTypes) []byte {
	if types == "" {
		return dst
	}

	list, _ := types.MarshalJSON() // it never fails
	return append(append(dst, `,"ticketTypes":`...), list...)
}

// appendPlaces appends the member places, unless there are none.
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

// appendWord appends a member whose value needs no escaping, unless that is empty. The text before the value ends
// with its opening quote.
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
