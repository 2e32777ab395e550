package cluster

import (
	"encoding/binary"

	"dems"
)

// Users and events have either a short ID, such as TORC0001, or a custom ID, such as TORC:alice. Package dems calls
// custom IDs and custom event types "own". A custom ID is encoded like a short one, except that one of these marks
// replaces the user's number, or the event's slot and date. No valid short ID has those bytes. The name follows the
// mark.
var (
	ownUserMark  = [2]byte{0xfe, 0xff}
	ownEventMark = [4]byte{0xfe, 0xff, 0xff, 0xff}
)

// User encodes or decodes a user ID: the city (3 bytes), the role (1 byte) and the number (2 bytes, little endian). A
// custom ID has a mark in place of the number, followed by its name. User does not validate the ID.
func (c *Codec) User(u *dems.UserID) { userFields(c, u, "") }

// userFields implements Codec.User. If the decoded name equals likely, a reader reuses that string, which saves an
// allocation.
func userFields(c *Codec, u *dems.UserID, likely string) {
	rest := [2]byte{byte(u.Number), byte(u.Number >> 8)}
	if u.IsOwn() {
		rest = ownUserMark
	}

	if !c.reading {
		c.data = append(c.data, u.City[0], u.City[1], u.City[2], byte(u.Role), rest[0], rest[1])
	} else if b := c.next(6); b != nil {
		u.City = dems.City(b)
		u.Role = dems.Role(b[3])
		rest = [2]byte(b[4:])
	}

	if rest == ownUserMark {
		userNameFields(c, &u.Name, likely)
	} else if c.reading {
		u.Number = binary.LittleEndian.Uint16(rest[:])
	}
}

// Event encodes or decodes an event's type and ID. It does not validate them, because some fields may be empty or lack
// the type. If k is a cursor for paging, its position in the order of events (see dems.EventKey.At) is not encoded.
func (c *Codec) Event(k *dems.EventKey) {
	c.Check(!c.reading || len(c.data) >= 8, "truncated")
	c.Type(&k.Type, &k.TypeName)
	c.EventID(&k.ID)
}

// Type encodes or decodes an event type: one byte, followed by name if it is a custom type. It does not validate the
// type.
func (c *Codec) Type(eventType *dems.EventType, name *string) {
	Byte(c, eventType)
	if *eventType == dems.OwnType {
		nameFields(c, name, dems.MaxTypeNameBytes)
	}
}

// EventID encodes or decodes an event ID: the city (3 bytes), and the slot (the part of the day), year, month and day
// (1 byte each). A custom ID has a mark in place of those four bytes, followed by its name. EventID does not validate
// the ID.
func (c *Codec) EventID(id *dems.EventID) {
	rest := [4]byte{byte(id.Slot), id.Date.Year, id.Date.Month, id.Date.Day}
	if id.IsOwn() {
		rest = ownEventMark
	}

	if !c.reading {
		c.data = append(c.data, id.City[0], id.City[1], id.City[2], rest[0], rest[1], rest[2], rest[3])
	} else if b := c.next(7); b != nil {
		id.City, rest = dems.City(b), [4]byte(b[3:])
	}

	if rest == ownEventMark {
		nameFields(c, &id.Name, dems.MaxOwnNameBytes)
	} else if c.reading {
		id.Slot, id.Date = dems.Slot(rest[0]), dems.Date{Year: rest[1], Month: rest[2], Day: rest[3]}
	}
}

// Date encodes or decodes the year, month and day of d (1 byte each). It does not validate the date.
func (c *Codec) Date(d *dems.Date) {
	Byte(c, &d.Year)
	Byte(c, &d.Month)
	Byte(c, &d.Day)
}

func nameFields(c *Codec, name *string, limit int) {
	Text(c, name, limit)
	c.Check(*name != "", "an empty name")
}

func userNameFields(c *Codec, name *string, likely string) {
	if !c.reading {
		nameFields(c, name, dems.MaxOwnNameBytes)
		return
	}

	var text []byte
	c.Bytes(&text, dems.MaxOwnNameBytes)
	c.Check(len(text) > 0, "an empty name")

	*name = likely
	if string(text) != likely {
		*name = string(text)
	}
}

// nameBytes returns an upper bound for the encoded size of the variable-length parts of command's IDs, of its category,
// and of its order items.
func nameBytes(command *dems.Command) int {
	const item = 20 // covers an item's fields other than texts, and the length prefixes of its texts

	size := 4 + len(command.By.Name) + len(command.Customer.Name) + len(command.OrderID) + len(command.Category)
	for _, i := range command.OrderItems() {
		size += item + len(i.Event.TypeName) + len(i.Event.ID.Name) + len(i.Category) + len(i.Places)
		if i.TicketTypes != "" {
			size += len(typesMark) + 2 + len(i.TicketTypes) // its length takes two bytes at most
		}
	}
	for _, key := range [...]*dems.EventKey{&command.Event, &command.OldEvent, &command.To} {
		size += 2 + len(key.TypeName) + len(key.ID.Name)
	}
	return size
}
