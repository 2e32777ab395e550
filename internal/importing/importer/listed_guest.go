package importer

import (
	"slices"

	"dems"
	"dems/internal/importing/sheet"
)

// listedGuest is the rows of one event that yield the same ID. A list can have a million, so it is kept small.
type listedGuest struct {
	sheet.Contact
	more *moreOfGuest // nil for a single row without an order

	event    *dems.EventKey // shared with the other guests
	written  dems.UserID    // the ID in the row, which releases before 0.13.0 have used as it is
	hash     uint64         // from which a new ID is generated; keyed from feature level 11 on
	customer dems.UserID    // not valid until it is decided
	stored   *dems.Contact
	conflict Conflict

	first    int32 // the index of the first row that is not cancelled, or else of the first row
	isComing bool  // there is such a row
	source   sheet.IDSource
	// isBorrowed says that customer is not an ID that the row yields, but that of an account or of a corrected guest.
	isBorrowed    bool
	isCorrection  bool // the user has just said that the row corrects that guest
	isCovered     bool // the customer's seats are those of the row, although they are not in its order
	isInParty     bool // the first row has a seat of its own, even beside other rows of the same ID
	isErased      bool // the contact must not be stored again
	missesTickets bool // the file has a new address for a guest who has already booked
}

// moreOfGuest has the parts of a listedGuest that most guests lack.
type moreOfGuest struct {
	orderID    string          // that the first row specifies
	rows       []int32         // the indexes of the later rows that are not cancelled
	companions []sheet.Contact // of rows that describe other people, and have seats of their own
}

// extend returns g.more, and creates it if necessary.
func (g *listedGuest) extend() *moreOfGuest {
	if g.more == nil {
		g.more = new(moreOfGuest)
	}
	return g.more
}

func (g *listedGuest) orderID() string {
	if g.more == nil {
		return ""
	}
	return g.more.orderID
}

func (g *listedGuest) companions() []sheet.Contact {
	if g.more == nil {
		return nil
	}
	return g.more.companions
}

// rows returns g.first, and the indexes of the later rows that are not cancelled.
func (g *listedGuest) rows() []int32 {
	if g.more == nil {
		return []int32{g.first}
	}
	return append([]int32{g.first}, g.more.rows...)
}

// addRows appends the rows of other to those of g.
func (g *listedGuest) addRows(other *listedGuest) {
	more := g.extend()
	more.rows = append(more.rows, other.rows()...)
}

// as returns customer at the event of g.
func (g *listedGuest) as(customer dems.UserID) guest { return guest{*g.event, customer} }

// ownID returns the ID that g gets as a new guest.
func (g *listedGuest) ownID() dems.UserID {
	if g.source == sheet.WrittenID {
		return g.written
	}
	return sheet.GeneratedID(g.written.City, g.hash)
}

// unkeyedID is like ownID, but below feature level 11.
func (g *listedGuest) unkeyedID() dems.UserID {
	if g.source != sheet.OthersNumber {
		return g.written
	}
	return sheet.GeneratedID(g.written.City, sheet.GuestHash(g.written, g.source, *g.event))
}

func (g *listedGuest) hasContact() bool { return g.Name != "" || g.Address.Typed != "" }

// isOpen reports whether it is still undecided who g is.
func (g *listedGuest) isOpen() bool { return !g.customer.Valid() }

// rowLocations finds the location of a row by its index, in an eighth of the memory of a slice of them.
type rowLocations struct {
	numbers []int32
	starts  []int // the index of the first row of each of sheets
	sheets  []string
}

// add takes the location of the next row.
func (l *rowLocations) add(location sheet.Location) {
	if len(l.sheets) == 0 || l.sheets[len(l.sheets)-1] != location.Sheet {
		l.starts = append(l.starts, len(l.numbers))
		l.sheets = append(l.sheets, location.Sheet)
	}
	l.numbers = append(l.numbers, int32(location.Row))
}

func (l *rowLocations) of(index int32) sheet.Location {
	later, _ := slices.BinarySearch(l.starts, int(index)+1)
	return sheet.Location{Sheet: l.sheets[later-1], Row: int(l.numbers[index])}
}

// locate returns the location of the first row of g.
func (p *Plan) locate(g *listedGuest) sheet.Location { return p.roster.locations.of(g.first) }
