package cluster

import "dems"

// DoorList is the answer to a DoorListQuery: the valid tickets of an event, or the reason why there is no list.
type DoorList struct {
	Code    dems.Code
	Version uint64            // the same as Answer.Version
	Tickets []dems.DoorTicket // sorted by number
}

// AppendDoorList appends the encoding of list to dst.
func AppendDoorList(dst []byte, list *DoorList) []byte { return Append(dst, list, doorListFields) }

// DecodeDoorList is the inverse of AppendDoorList.
func DecodeDoorList(data []byte) (DoorList, error) { return Decode(data, "door list", doorListFields) }

func doorListFields(c *Codec, list *DoorList) {
	Byte(c, &list.Code)
	c.Check(list.Code.Valid(), "an unknown code")
	c.Uint(&list.Version)
	List(c, &list.Tickets, dems.MaxDoorTickets, len(dems.TicketHash{}), doorTicketFields)
}

func doorTicketFields(c *Codec, t *dems.DoorTicket) {
	c.Uint(&t.Number)
	c.Fixed(t.Hash[:])
	placeFields(c, &t.Place)
	categoryFields(c, &t.Category)
	Text(c, &t.TicketType, maxTypeBytes)
	optionalTimeFields(c, &t.CheckedIn)
	c.Flag(&t.Outside)
}
