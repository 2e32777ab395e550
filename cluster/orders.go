package cluster

import (
	"unicode/utf8"

	"dems"
)

// withParty is set in the byte of a hold, an effect or an affected booking that a party follows. Without
// it they have the bytes of level 2.
const withParty = 0x80

// byteAndPartyFields are a number below 128 and, unless it is zero, a party.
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

// splitMark announces what level 5 adds to a party or an item, and level 6 to a ticket, a seat or a capacity. It
// stands where a number would, and is a longer form of 0 than any encoder writes.
var splitMark = []byte{0x80, 0x00}

// typesMark announces the ticket types of a party, an item, a ticket or a seat. It is to 1 what splitMark is to 0.
var typesMark = []byte{0x81, 0x00}

// deskMark announces what level 8 adds to a command or to the settings. It is to 2 what splitMark is to 0.
var deskMark = []byte{0x82, 0x00}

// maxTypeBytes is the longest ticket type.
const maxTypeBytes = dems.MaxTicketTypeCharacters * utf8.UTFMax

// TicketTypesFields are a list of ticket types.
func TicketTypesFields(c *Codec, types *dems.TicketTypes) {
	Text(c, types, dems.MaxSeats*(maxTypeBytes+1))
}

// markedTypesFields are typesMark and a ticket type or a list of them. They are nothing if that is empty.
func markedTypesFields[T ~string](c *Codec, types *T) {
	if markFields(c, typesMark, *types != "") {
		Text(c, types, dems.MaxSeats*(maxTypeBytes+1))
		c.Check(*types != "", "empty ticket types")
	}
}

// partyFields are those of a party that is not zero.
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

// categoryFields are a name, or "". Logs have it without escaping, so it is checked.
func categoryFields(c *Codec, name *string) {
	Text(c, name, dems.MaxOwnNameBytes)
	c.Check(*name == "" || dems.ValidCategory(*name), "a malformed category")
}

// orderIDFields are an ID, or "". Logs have it without escaping, so it is checked.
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

// commandItemFields are a List of items. List itself would move the codec of every command to the heap.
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

// revisionMark stands where an order without a revision has its state.
var revisionMark = []byte{0xff}

// OrderFields are those of an order in results and facts.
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
	ticketHasNames
	ticketHasTime
	ticketHasBy
	ticketHasPlace
	ticketIsOutside
)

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

// hasTicketing reports whether a view has anything that level 2 lacks, beside its details.
func hasTicketing(e *dems.EventView) bool { return e.CheckedIn != 0 || e.ByCategory != nil }

// ticketingFields are what level 3 adds to a view.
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

// isDetailedSeat reports whether a line of a guest list has anything that level 2 lacks.
func isDetailedSeat(s dems.Seat) bool { return s != dems.Seat{Number: s.Number, Customer: s.Customer} }

func detailedSeatFields(c *Codec, s *dems.Seat) {
	seatFields(c, s)
	categoryFields(c, &s.Category)
	orderIDFields(c, &s.OrderID)
	optionalTimeFields(c, &s.CheckedIn)
	optionalTimeFields(c, &s.Expires)
}
