package api

import (
	"encoding/json/jsontext"
	"encoding/json/v2"
	"io"
	"strconv"

	"dems"
)

// WriteSchedule writes the JSON of result.Body for getBookingSchedule to w. It adds the field "next" if result is a
// page and more pages follow. It is much faster than the JSON library, and writes a long schedule in pieces, so the
// whole text is never in memory. buffer is used as scratch space.
func WriteSchedule(w io.Writer, buffer []byte, result *dems.Result) error {
	captions := make(map[dems.EventKey]*dems.Caption, len(result.Captions))
	for i := range result.Captions {
		captions[result.Captions[i].Event] = &result.Captions[i].Caption
	}

	dst := append(result.Customer.AppendText(append(buffer[:0], `{"customerID":"`...)), `","bookings":[`...)
	tickets := result.Tickets
	for i, event := range result.Bookings {
		if i > 0 {
			dst = append(dst, ',')
		}

		var own []dems.Ticket
		own, tickets = ticketsOf(event, tickets)
		dst = appendScheduled(dst, event, captions[event], own)

		if len(dst) > PieceBytes {
			if _, err := w.Write(dst); err != nil {
				return err
			}
			dst = dst[:0]
		}
	}

	dst, err := appendHoldsAndWaits(append(dst, ']'), result)
	if err != nil {
		return err
	}
	// If more pages follow, result.Event is the last event on this page.
	if last := &result.Event; last.Key != (dems.EventKey{}) {
		next, _ := last.Cursor().MarshalText() // it never fails
		dst = appendText(dst, `,"next":`, string(next))
	}

	_, err = w.Write(append(dst, '}'))
	return err
}

// ticketsOf returns the tickets for event, and the remaining tickets after them. The nodes list tickets in the same
// order as bookings.
func ticketsOf(event dems.EventKey, tickets []dems.Ticket) (own, rest []dems.Ticket) {
	count := 0
	for count < len(tickets) && tickets[count].Event == event {
		count++
	}
	return tickets[:count], tickets[count:]
}

// appendScheduled appends one booked event of a schedule. caption has the event's title, venue and times, and may be
// nil.
func appendScheduled(dst []byte, event dems.EventKey, caption *dems.Caption, tickets []dems.Ticket) []byte {
	dst = append(event.ID.AppendText(append(dst, `{"eventID":"`...)), '"')
	dst = appendWord(dst, `,"eventType":"`, event.TypeString())
	dst = append(append(append(dst, `,"city":"`...), event.ID.City[:]...), '"')

	if caption != nil {
		dst = appendText(dst, `,"title":`, caption.Title)
		dst = appendText(dst, `,"venue":`, caption.Venue)
		dst = appendWord(dst, `,"startTime":"`, caption.StartTime.String())
		dst = appendWord(dst, `,"endTime":"`, caption.EndTime.String())
		dst = appendWord(dst, `,"date":"`, caption.Date.String())
		dst = appendWord(dst, `,"endDate":"`, caption.EndDate.String())
	}
	if len(tickets) > 0 {
		dst = appendTickets(dst, tickets)
	}
	return append(dst, '}')
}

// appendTickets appends the fields that describe the tickets for one event. The booking as a whole gets a category or
// an order ID only if all of its tickets have the same one.
func appendTickets(dst []byte, tickets []dems.Ticket) []byte {
	var places []string
	isSplit, isTyped := false, false
	category, order := tickets[0].Category, tickets[0].OrderID
	for i := range tickets {
		isSplit, isTyped = isSplit || tickets[i].Split, isTyped || tickets[i].TicketType != ""
		if tickets[i].Place != "" {
			places = append(places, tickets[i].Place)
		}
		if tickets[i].Category != category {
			category = ""
		}
		if tickets[i].OrderID != order {
			order = ""
		}
	}
	dst = strconv.AppendInt(append(dst, `,"seats":`...), int64(len(tickets)), 10)
	dst = appendWord(appendWord(dst, `,"category":"`, category), `,"orderID":"`, order)
	dst = appendFlag(appendPlaces(dst, dems.NewPlaceList(places...)), `,"split":true`, isSplit)
	if isTyped {
		dst = appendTypes(dst, typesOf(tickets))
	}

	dst = append(dst, `,"tickets":[`...)
	for i := range tickets {
		if i > 0 {
			dst = append(dst, ',')
		}
		dst = appendTicket(dst, &tickets[i], tickets[i].Category, tickets[i].OrderID)
	}
	return append(dst, ']')
}

func typesOf(tickets []dems.Ticket) dems.TicketTypes {
	names := make([]string, len(tickets))
	for i := range tickets {
		names[i] = tickets[i].TicketType
	}
	return dems.NewTicketTypes(names...)
}

// appendHoldsAndWaits appends the fields for holds and waiting-list entries. Few schedules have any, so it uses the
// slower JSON library.
func appendHoldsAndWaits(dst []byte, result *dems.Result) ([]byte, error) {
	if len(result.Holds)+len(result.Waits) == 0 {
		return append(dst, `,"holds":[],"waits":[]`...), nil
	}

	claims := dems.Result{Holds: result.Holds, Waits: result.Waits, Captions: result.Captions}
	body := claims.Body(dems.GetBookingSchedule)
	text, err := json.Marshal(dems.ResultBody{Holds: body.Holds, Waits: body.Waits}, jsontext.AllowInvalidUTF8(true))
	if err != nil {
		return nil, err
	}
	return append(append(dst, ','), text[1:len(text)-1]...), nil
}

// appendText appends before, which is the JSON up to a field's value, and then text as an escaped string. It appends
// nothing if text is empty.
func appendText(dst []byte, before, text string) []byte {
	if text == "" {
		return dst
	}

	dst, _ = jsontext.AppendQuote(append(dst, before...), text) // it replaces invalid UTF-8, which is its only error
	return dst
}
