package cluster

import (
	"time"

	"dems"
)

// maxSpelledBytes bounds a query in the spelling of IDs. One character can stand for 18 letters of 5 bytes each.
const maxSpelledBytes = dems.MaxTitleCharacters * 18 * 5

// TicketSearch is what a TicketQuery looks for: one text, read in every way that it can be. The front end does the
// reading, so the nodes compare only ASCII. Any of the readings may reveal a code, so a search belongs in no log. It is
// no dems.Command, so no entry can carry it.
type TicketSearch struct {
	By dems.UserID
	// LocalTime is what the clocks in the user's city show, as a time in UTC. Events that end later are upcoming.
	LocalTime time.Time

	// Each of these is zero if the text cannot be read as one.
	Code    dems.TicketCode
	Ticket  uint64
	OrderID string
	Name    string // that the counter would put into a customer ID; it shortens a long one
	Words   string // of the name before it is shortened, in lowercase and separated by hyphens
}

// TicketSearchFields are those of a search in a query.
func TicketSearchFields(c *Codec, search **TicketSearch) {
	s := pointee(c, search)
	c.User(&s.By)
	c.Time(&s.LocalTime)
	c.Fixed(s.Code[:])
	c.Uint(&s.Ticket)
	orderIDFields(c, &s.OrderID)
	Text(c, &s.Name, dems.MaxOwnNameBytes)
	Text(c, &s.Words, maxSpelledBytes)
}
