package cluster

import (
	"encoding/binary"

	"dems"
)

// An own ID has the bytes of a short one, with a mark where no short ID has it, and then its name.
var (
	ownUserMark  = [2]byte{0xfe, 0xff}
	ownEventMark = [4]byte{0xfe, 0xff, 0xff, 0xff}
)

// User is for a user: city (3 bytes), role (1) and number (2, little endian), or a mark in place of the
// number and then the name. It is not checked.
func (c *Codec) User(u *dems.UserID) { userFields(c, u, "") }

// userFields are those of Codec.User. A reader allocates nothing for a name that is the likely one.
func userFields(c *Codec, u *dems.UserID, likely string) {
	rest := [2]byte{byte(u.Number), byte(u.Number >> 8)}
	if u.IsOwn() {
		rest = ownUserMark
	}

	if !c.reading {
		c.data = append(c.data, u.City[0], u.City[1], u.City[2], byte(u.Role), rest[0], rest[1])
	} else if b := c.next(6); b != nil {
		u.City, u.Role, rest = dems.City(b), dems.Role(b[3]), [2]byte(b[4:])
	}

	if rest == ownUserMark {
		userNameFields(c, &u.Name, likely)
	} else if c.reading {
		u.Number = binary.LittleEndian.Uint16(rest[:])
	}
}

// Event is for an event: its type and its ID. It is not checked: an empty one, or one without a type, is
// valid in some places. The place of a cursor is left out.
func (c *Codec) Event(k *dems.EventKey) {
	c.Check(!c.reading || len(c.data) >= 8, "truncated")
	c.Type(&k.Type, &k.TypeName)
	c.EventID(&k.ID)
}

// Type is for a type: one byte, and then the name of an own one. It is not checked.
func (c *Codec) Type(eventType *dems.EventType, name *string) {
	Byte(c, eventType)
	if *eventType == dems.OwnType {
		nameFields(c, name, dems.MaxTypeNameBytes)
	}
}

// EventID is for the ID of an event: city (3 bytes), slot, year, month and day (1 each), or a mark in
// place of those four and then the name. It is not checked.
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

// Date is for a date: year, month and day (1 byte each). It is not checked.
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

// nameBytes returns how many bytes the own names and the items of a command take at most, with their lengths.
func nameBytes(command *dems.Command) int {
	const item = 20 // all of an item that is no text, and the lengths of its texts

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
