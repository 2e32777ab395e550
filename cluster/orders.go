package cluster

import (
	"unicode/utf8"

	"dems"
)

// withParty is a bit that says that a dems.Party follows, which describes a customer's seats at one event. The bit is
// set in a byte that was already part of the encoding of a hold, an effect and an affected booking at feature level 2.
// Those without a party thus keep the encoding of that level.
const withParty = 0x80

// byteAndPartyFields encodes or decodes value, which must be below 128, as one byte. If party is not zero, the byte has
// withParty set, and party follows it.
func byteAndPartyFields[T ~uint8](c *Codec, value *T, party *dems.Party) {
	first := uint8(*value)
	if *party != (dems.Party{}) {
		first |= withParty
	}

	Byte(c, &first)
	if c.reading {
		*value = T(first &^ withParty)
	}
	if first&withParty != 0 {
		partyFields(c, party)
	}
}

// The marks below announce optional fields that were added up to level 10 (see markFields and TaggedList). Each is
// placed where a varint would otherwise begin. They are the numbers 0 to 3 as two-byte varints. Codec.Uint writes
// and accepts only the shortest form of a number, so a mark cannot be mistaken for one.

// splitMark is named after the first field that used it, Split, which says that a party's seats are not together.
// Depending on where it is, it announces Split in a party, a ticket or a seat, Split and FormerPlaces in an order item,
// an automatic capacity, or the setting CloseWhenOver.
var splitMark = []byte{0x80, 0x00}

// typesMark announces the ticket types of a party, an item, a ticket or a seat.
var typesMark = []byte{0x81, 0x00}

// deskMark announces one of the box-office features of level 8: OverLimit in a command, or the setting CloseAtEnd.
var deskMark = []byte{0x82, 0x00}

// doorMark announces one of the door's features of level 9: ScannedAt in a command, or the setting OfflineDoors.
var doorMark = []byte{0x83, 0x00}

// maxTypeBytes is the maximum length of a ticket type's name.
const maxTypeBytes = dems.MaxTicketTypeCharacters * utf8.UTFMax

// TicketTypesFields encodes or decodes a list of ticket types.
func TicketTypesFields(c *Codec, types *dems.TicketTypes) {
	Text(c, types, dems.MaxSeats*(maxTypeBytes+1))
}

// markedTypesFields encodes or decodes a ticket type, or a list of them, preceded by typesMark. If *types is empty,
// nothing is encoded.
func markedTypesFields[T ~string](c *Codec, types *T) {
	if markFields(c, typesMark, *types != "") {
		Text(c, types, dems.MaxSeats*(maxTypeBytes+1))
		c.Check(*types != "", "empty ticket types")
	}
}

// partyFields encodes or decodes a party, which must not be zero.
func partyFields(c *Codec, p *dems.Party) {
	markedTypesFields(c, &p.TicketTypes)
	if markFields(c, splitMark, p.Split) && c.reading {
		p.Split = true
	}
	seatsAndPlacesFields(c, &p.Seats, dems.MaxCapacity, &p.Places, &p.Apart)
	categoryFields(c, &p.Category)
	orderIDFields(c, &p.OrderID)
	c.Uint(&p.Ticket)
	c.Check(*p != dems.Party{}, "an empty party")
}

// categoryFields encodes or decodes the name of a seat category, or "". It validates the name, because city logs
// include it without escaping.
func categoryFields(c *Codec, name *string) {
	Text(c, name, dems.MaxOwnNameBytes)
	c.Check(*name == "" || dems.ValidCategory(*name), "a malformed category")
}

// orderIDFields encodes or decodes an order ID, or "". It validates the ID, because city logs include it without
// escaping.
func orderIDFields(c *Codec, id *string) {
	Text(c, id, dems.MaxOwnNameBytes)
	c.Check(*id == "" || dems.ValidOrderID(*id), "a malformed ID of an order")
}

// minItemBytes is the smallest encoding of an item: event, seats and no category.
const minItemBytes = 10

func itemFields(c *Codec, item *dems.Item) {
	c.Event(&item.Event)
	markedTypesFields(c, &item.TicketTypes)
	seatsAndPlacesFields(c, &item.Seats, dems.MaxSeats, &item.Places, &item.Apart)
	categoryFields(c, &item.Category)
}

// commandItemFields encodes or decodes the order items of command in the same format as List. It does not call List,
// because that would make c escape to the heap, and cost an allocation for every command.
func commandItemFields(c *Codec, command *dems.Command) {
	items := command.OrderItems()
	count := len(items)
	Integer(c, &count, dems.MaxOrderItems)
	if c.reading && count > 0 {
		items = make([]dems.Item, count)
		command.Items = new(items)
	}

	for i := range items {
		itemFields(c, &items[i])
	}
}

// minOrderBytes is the smallest encoding of an order: ID, customer, state, no time and no items.
const minOrderBytes = 10

// revisionMark announces the revision of an order, which was added in feature level 4. Without it, the next byte is the
// order's state, which is never 0xff.
var revisionMark = []byte{0xff}

// OrderFields encodes or decodes an order, as it appears in results and facts.
func OrderFields(c *Codec, o *dems.Order) {
	orderIDFields(c, &o.ID)
	c.User(&o.Customer)
	if markFields(c, revisionMark, o.Revision != 0) {
		c.Uint(&o.Revision)
		c.Check(o.Revision != 0, "an empty revision")
	}
	Byte(c, &o.State)
	c.Check(o.State.Valid(), "unknown state of an order")
	optionalTimeFields(c, &o.Expires)

	List(c, &o.Items, dems.MaxOrderItems, minItemBytes, func(c *Codec, item *dems.OrderItem) {
		itemFields(c, &item.Item)
		if markFields(c, splitMark, item.Split || item.FormerPlaces != "") {
			placesFields(c, &item.FormerPlaces, &item.Split)
		}
		List(c, &item.Tickets, dems.MaxSeats, minTicketBytes, ticketFields)
	})
}

// minTicketBytes is the smallest encoding of a ticket: number and flags.
const minTicketBytes = 2

// The flags of a ticket say which of its fields follow.
const (
	ticketHasCode byte = 1 << iota
	ticketHasEvent
	ticketHasCustomer
	ticketHasNames // Category and OrderID
	ticketHasTime  // CheckedIn
	ticketHasBy
	ticketHasPlace
	ticketIsOutside // the value of Outside: the guest has checked out
)

// ticketFlags returns the flags for t. The conditions are in the order of the constants above.
func ticketFlags(t *dems.Ticket) (flags byte) {
	for i, there := range [...]bool{
		t.Code != dems.TicketCode{}, t.Event != dems.EventKey{}, t.Customer != dems.UserID{},
		t.Category != "" || t.OrderID != "", !t.CheckedIn.IsZero(), t.By != dems.UserID{}, t.Place != "", t.Outside,
	} {
		if there {
			flags |= 1 << i
		}
	}
	return flags
}

func ticketFields(c *Codec, t *dems.Ticket) {
	var flags byte
	if !c.reading {
		flags = ticketFlags(t)
	}

	markedTypesFields(c, &t.TicketType)
	if markFields(c, splitMark, t.Split) && c.reading {
		t.Split = true
	}
	c.Uint(&t.Number)
	Byte(c, &flags)

	if flags&ticketHasCode != 0 {
		c.Fixed(t.Code[:])
	}
	if flags&ticketHasEvent != 0 {
		c.Event(&t.Event)
	}
	if flags&ticketHasCustomer != 0 {
		c.User(&t.Customer)
	}
	if flags&ticketHasNames != 0 {
		categoryFields(c, &t.Category)
		orderIDFields(c, &t.OrderID)
	}
	if flags&ticketHasTime != 0 {
		optionalTimeFields(c, &t.CheckedIn)
	}
	if flags&ticketHasBy != 0 {
		c.User(&t.By)
	}
	if flags&ticketHasPlace != 0 {
		placeFields(c, &t.Place)
	}
	if c.reading {
		t.Outside = flags&ticketIsOutside != 0
	}
	c.Check(!c.reading || flags == ticketFlags(t), "an empty field of a ticket")
}

// hasTicketing reports whether e uses any of the fields that ticketingFields encodes.
func hasTicketing(e *dems.EventView) bool { return e.CheckedIn != 0 || e.ByCategory != nil }

// ticketingFields encodes or decodes the fields that feature level 3 added to an event view: the number of check-ins,
// and the seat counts for each category.
func ticketingFields(c *Codec, e *dems.EventView) {
	Integer(c, &e.CheckedIn, int(e.Booked))

	var views []dems.CategoryView
	if e.ByCategory != nil {
		views = *e.ByCategory
	}
	List(c, &views, dems.MaxCategories, 5, categoryViewFields)
	if c.reading && views != nil {
		e.ByCategory = new(dems.ByCategory(views))
	}
}

func categoryViewFields(c *Codec, view *dems.CategoryView) {
	categoryFields(c, &view.Name)
	Integer(c, &view.Booked, dems.MaxCapacity)
	Integer(c, &view.Held, dems.MaxCapacity)
	Integer(c, &view.Available, dems.MaxCapacity)
}

// isDetailedSeat reports whether s, a line of a guest list, uses any field that was added after feature level 2.
func isDetailedSeat(s dems.Seat) bool { return s != dems.Seat{Number: s.Number, Customer: s.Customer} }

func detailedSeatFields(c *Codec, s *dems.Seat) {
	seatFields(c, s)
	categoryFields(c, &s.Category)
	orderIDFields(c, &s.OrderID)
	optionalTimeFields(c, &s.CheckedIn)
	optionalTimeFields(c, &s.Expires)
}
