package api

import (
	"encoding/base32"
	"strconv"
	"time"

	"dems"
)

// ticketCodes writes what dems.TicketCode.String returns, without allocating.
var ticketCodes = base32.StdEncoding.WithPadding(base32.NoPadding)

// AppendOrderBody appends the JSON of Result.Body for a result with an order. A shop's requests are mostly these,
// and the library takes several times as long. No text in an order needs escaping.
func AppendOrderBody(dst []byte, result *dems.Result) []byte {
	dst = append(dst, '{')
	if result.Outcome != dems.NoOutcome {
		dst = append(AppendWord(dst, `"outcome":"`, result.Outcome.String()), ',')
	}

	order := result.Order
	dst = AppendWord(dst, `"order":{"orderID":"`, order.ID)
	dst = append(order.Customer.AppendText(append(dst, `,"customerID":"`...)), '"')
	dst = AppendWord(dst, `,"state":"`, order.State.String())
	dst = appendInstant(dst, `,"expires":"`, order.Expires)

	dst = append(dst, `,"items":[`...)
	for i := range order.Items {
		if i > 0 {
			dst = append(dst, ',')
		}
		dst = appendItem(dst, &order.Items[i])
	}
	return append(dst, "]}}"...)
}

func appendItem(dst []byte, item *dems.OrderItem) []byte {
	dst = AppendWord(dst, `{"eventType":"`, item.Event.TypeString())
	dst = append(item.Event.ID.AppendText(append(dst, `,"eventID":"`...)), '"')
	dst = strconv.AppendUint(append(dst, `,"seats":`...), uint64(item.Seats), 10)
	dst = AppendWord(dst, `,"category":"`, item.Category)
	if len(item.Tickets) == 0 {
		return append(dst, '}')
	}

	dst = append(dst, `,"tickets":[`...)
	for i := range item.Tickets {
		if i > 0 {
			dst = append(dst, ',')
		}
		dst = appendTicket(dst, &item.Tickets[i])
	}
	return append(dst, "]}"...)
}

func appendTicket(dst []byte, ticket *dems.Ticket) []byte {
	dst = strconv.AppendUint(append(dst, `{"ticket":`...), ticket.Number, 10)
	if ticket.Code != (dems.TicketCode{}) {
		dst = append(ticketCodes.AppendEncode(append(dst, `,"code":"`...), ticket.Code[:]), '"')
	}
	return append(appendInstant(dst, `,"checkedIn":"`, ticket.CheckedIn), '}')
}

// AppendWord appends a member whose value needs no escaping, unless that is empty. The text before the value ends
// with its opening quote.
func AppendWord(dst []byte, before, word string) []byte {
	if word == "" {
		return dst
	}
	return append(append(append(dst, before...), word...), '"')
}

func appendInstant(dst []byte, before string, instant time.Time) []byte {
	if instant.IsZero() {
		return dst
	}
	return append(instant.AppendFormat(append(dst, before...), time.RFC3339Nano), '"')
}
