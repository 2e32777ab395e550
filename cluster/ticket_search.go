package cluster

import (
	"time"

	"dems"
)

// maxSpelledBytes is the maximum length of TicketSearch.Words. Package spelling can decompose one character of the
// search text into 18 letters, and write each of those with 5 bytes.
const maxSpelledBytes = dems.MaxTitleCharacters * 18 * 5

// TicketSearch holds the parameters of a TicketQuery. The user enters one text, which could be a ticket code, a ticket
// number, an order ID or a customer's name. The front end parses it as each of these.
//
// Any of the fields may reveal a ticket code, so a search must never be logged. It is not a dems.Command, which ensures
// that it cannot end up in the Raft log.
type TicketSearch struct {
	By dems.UserID
	// LocalTime is the current wall-clock time in the user's city, represented as if it were UTC. Events that end after
	// it count as upcoming.
	LocalTime time.Time

	// Each of the following fields is zero if the text cannot be parsed as such a value.
	Code    dems.TicketCode
	Ticket  uint64
	OrderID string

	// Name is the text in the form that a name has in a customer ID, such as "Zoe-Smith" for "Zoë Smith". If that is
	// too long for an ID, it is shortened as the console would shorten it; see spelling.Shortened.
	Name string
	// Words is like Name, but in lowercase and never shortened, such as "zoe-smith". Nodes split it at the hyphens, and
	// look for names that contain every word.
	Words string

	// Text is the text as it was typed, for comparing it with contacts. It requires feature level 10.
	Text string
}

// contactMark announces TicketSearch.Text; see markFields.
var contactMark = []byte{0x84, 0x00}

// TicketSearchFields encodes or decodes *search. When c is decoding, it first sets *search to a new TicketSearch.
func TicketSearchFields(c *Codec, search **TicketSearch) {
	s := pointee(c, search)
	c.User(&s.By)
	c.Time(&s.LocalTime)
	c.Fixed(s.Code[:])
	if markFields(c, contactMark, s.Text != "") {
		Text(c, &s.Text, maxSearchBytes)
		c.Check(s.Text != "", "an empty search text")
	}
	c.Uint(&s.Ticket)
	orderIDFields(c, &s.OrderID)
	Text(c, &s.Name, dems.MaxOwnNameBytes)
	Text(c, &s.Words, maxSpelledBytes)
}
