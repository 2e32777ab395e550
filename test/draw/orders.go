package draw

import (
	"fmt"
	"slices"

	"pgregory.net/rapid"

	"dems"
)

// Category draws the name of a category.
func Category(t *rapid.T) string { return eventNames.Draw(t, "category") }

// OrderID draws the ID of an order.
func OrderID(t *rapid.T) string { return userNames.Filter(dems.ValidOrderID).Draw(t, "order") }

// Categories draws two categories.
func Categories(t *rapid.T) dems.Categories {
	seats := rapid.IntRange(0, dems.MaxCapacity)
	return dems.Categories(fmt.Sprintf("a.1=%d,b_-=%d", seats.Draw(t, "seats"), seats.Draw(t, "seats")))
}

// ticketTypes are none, and types with characters that JSON, HTML and spreadsheets treat specially.
var ticketTypes = []string{"", "Adult", "=1+1", `<b>"Élève", 東\`}

// TicketType draws a ticket type, or none.
func TicketType(t *rapid.T) string { return rapid.SampledFrom(ticketTypes).Draw(t, "ticket type") }

// maybeTypes draws the ticket types of some seats, or none.
func maybeTypes(t *rapid.T, seats uint32) dems.TicketTypes {
	return Maybe(t, "ticket types", func(t *rapid.T) dems.TicketTypes {
		names := slices.Repeat([]string{TicketType(t)}, int(seats))
		names[0] = TicketType(t)
		return dems.NewTicketTypes(names...)
	})
}

// Party draws a party that is not zero.
func Party(t *rapid.T) dems.Party {
	party := dems.Party{
		Seats: rapid.Uint32Range(1, dems.MaxSeats).Draw(t, "seats"), Category: Maybe(t, "category", Category),
		OrderID: Maybe(t, "order", OrderID), Ticket: rapid.Uint64().Draw(t, "ticket"),
	}
	party.Places = maybePlaces(t, party.Seats)
	party.Apart = own(t)
	party.Split = own(t)
	party.TicketTypes = maybeTypes(t, party.Seats)
	return party
}

// TicketCode draws a code that is not zero.
func TicketCode(t *rapid.T) dems.TicketCode {
	code := dems.TicketCode(rapid.SliceOfN(rapid.Byte(), 16, 16).Draw(t, "code"))
	code[0] |= 1
	return code
}

// Ticket draws a ticket, of which any field may be missing.
func Ticket(t *rapid.T) dems.Ticket {
	ticket := dems.Ticket{
		Number: rapid.Uint64().Draw(t, "ticket"), Code: Maybe(t, "code", TicketCode), Event: Maybe(t, "event", Event),
		Category: Maybe(t, "category", Category), OrderID: Maybe(t, "order", OrderID),
	}
	if rapid.Bool().Draw(t, "checked in") {
		ticket.Customer = User(t, dems.Customer)
		ticket.CheckedIn = Time(t)
		ticket.By = User(t, dems.Manager)
		ticket.Outside = rapid.Bool().Draw(t, "outside")
	}
	ticket.Place, ticket.TicketType = Maybe(t, "place", Place), TicketType(t)
	return ticket
}

// Items draws the items of an order.
func Items(t *rapid.T) (items []dems.Item) {
	for range rapid.IntRange(1, 4).Draw(t, "items") {
		item := dems.Item{
			Event: Event(t), Seats: rapid.Uint32Range(1, 25).Draw(t, "seats"), Category: Maybe(t, "category", Category),
		}
		item.Places = maybePlaces(t, item.Seats)
		item.Apart = own(t)
		item.TicketTypes = maybeTypes(t, item.Seats)
		if !slices.ContainsFunc(items, func(other dems.Item) bool { return other.Event == item.Event }) {
			items = append(items, item)
		}
	}
	return items
}

// Order draws a held or a booked order.
func Order(t *rapid.T) dems.Order {
	order := dems.Order{ID: OrderID(t), Customer: User(t, dems.Customer), State: dems.Booked}
	order.Revision = rapid.Uint64Range(0, 200).Draw(t, "revision")
	if rapid.Bool().Draw(t, "held") {
		order.State, order.Expires = dems.Held, Time(t)
	}

	for _, item := range Items(t) {
		item.Apart = false
		order.Items = append(order.Items, dems.OrderItem{Item: item, Split: own(t), FormerPlaces: maybePlaces(t, item.Seats)})
	}
	if order.State == dems.Booked {
		order.Items[0].Tickets = []dems.Ticket{{Number: rapid.Uint64Min(1).Draw(t, "ticket"), Code: TicketCode(t)}}
		order.Items[0].Tickets[0].TicketType = TicketType(t)
	}
	return order
}

// addTicketing gives a view the fields of level 3.
func addTicketing(t *rapid.T, view *dems.EventView) {
	view.CheckedIn = rapid.Uint32Range(0, view.Booked).Draw(t, "checked in")
	if rapid.Bool().Draw(t, "by category") {
		view.ByCategory = &dems.ByCategory{{Name: Category(t), Booked: view.Booked, Available: view.Available()}}
	}
}

// Archived draws what an archive has forgotten.
func Archived(t *rapid.T) *dems.Archived {
	tickets := rapid.Uint32Range(0, dems.MaxCapacity).Draw(t, "tickets")
	return &dems.Archived{
		Tickets: tickets, Used: rapid.Uint32Range(0, tickets).Draw(t, "used"),
		Orders: List(t, "orders", func(t *rapid.T) dems.ShortenedOrder {
			order := Order(t)
			return dems.ShortenedOrder{OrderKey: dems.OrderKey{Customer: order.Customer, ID: order.ID}, Revision: order.Revision}
		}),
	}
}
