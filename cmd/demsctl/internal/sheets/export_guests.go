package sheets

import (
	"context"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"strconv"

	"dems"
	"dems/client"
)

// bookingKey identifies the seats in a guest list that an export combines into one line.
type bookingKey struct {
	Customer string `json:"customerID"`
	Category string `json:"category"`
	OrderID  string `json:"orderID"`
}

// readGuestList converts event's guest list to export lines, and calls each for them. A guest list has one entry per
// seat, and the seats of an order can be on different pages, so it reads all pages first.
func readGuestList(ctx context.Context, api *client.Client, event dems.EventKey, each func(client.ExportedLine) error) error {
	type booking struct {
		first  jsontext.Value
		seats  int
		places []string
		types  []string
	}
	var bookings []booking
	indexes := make(map[bookingKey]int)

	for after, more := uint64(0), true; more; more = after != 0 {
		result, err := api.ListBookings(ctx, event, after, dems.MaxPage)
		if err != nil {
			return err
		}
		after = result.Next

		var listed struct {
			Bookings []jsontext.Value `json:"bookings"`
		}
		_ = json.Unmarshal(result.Body, &listed) // the client has already decoded it

		for _, seat := range listed.Bookings {
			var ticket struct {
				bookingKey
				Place string `json:"place"`
				Type  string `json:"ticketType"`
			}
			_ = json.Unmarshal(seat, &ticket)

			key := ticket.bookingKey
			if _, seen := indexes[key]; !seen {
				indexes[key], bookings = len(bookings), append(bookings, booking{first: seat})
			}
			b := &bookings[indexes[key]]
			b.types = append(b.types, ticket.Type)
			b.seats++
			if ticket.Place != "" {
				b.places = append(b.places, ticket.Place)
			}
		}
	}

	for _, b := range bookings {
		var members rawObject
		_ = json.Unmarshal(b.first, &members)

		for _, name := range []string{"ticket", "checkedIn", "outside", "place", "ticketType"} {
			delete(members, name)
		}
		if b.places != nil {
			members["places"], _ = json.Marshal(b.places) // cannot fail: they were decoded from JSON
		}
		if types := dems.NewTicketTypes(b.types...).OrNone(); types != "" {
			members["ticketTypes"], _ = types.MarshalJSON()
		}
		if b.seats > 1 {
			members["seats"] = jsontext.Value(strconv.Itoa(b.seats))
		}

		if err := passAsLine(dems.ExportBooking, event, members, each); err != nil {
			return err
		}
	}
	return nil
}

// readSeats calls each with one line for every booked seat of event, or for every held seat if kind is dems.ExportHold.
func readSeats(ctx context.Context, api *client.Client, event dems.EventKey, kind dems.ExportKind, each func(dems.ExportLine) error) error {
	list := api.ListBookings
	if kind == dems.ExportHold {
		list = api.ListHolds
	}

	for after, more := uint64(0), true; more; more = after != 0 {
		result, err := list(ctx, event, after, dems.MaxPage)
		if err != nil {
			return err
		}
		after = result.Next

		for _, seat := range result.Bookings {
			line := dems.ExportLine{Kind: kind, Event: dems.EventView{Key: event}, Customer: seat.Customer, Expires: seat.Expires}
			line.Party = dems.Party{
				Category: seat.Category, OrderID: seat.OrderID, Places: dems.NewPlaceList(seat.Place),
				TicketTypes: dems.NewTicketTypes(seat.TicketType).OrNone(),
			}
			if err := each(line); err != nil {
				return err
			}
		}
	}
	return nil
}
