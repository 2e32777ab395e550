package sheet

import (
	"regexp"
	"slices"
	"strings"
	"time"

	"dems"
	"dems/internal/program/input"
)

// likeTicketType matches the folded heading of a column of ticket types.
var likeTicketType = regexp.MustCompile(`^tickettypes?$`)

// likeOneTicketType matches that heading in the singular. An event has a list of types, so it suggests a guest list.
var likeOneTicketType = regexp.MustCompile(`^tickettype$`)

// likeTypeCount matches the folded heading of a column that counts the seats of one ticket type.
var likeTypeCount = regexp.MustCompile(`^(?:howmany|total|(?:total)?(?:number|no)of)?(?:adults?|child(?:ren)?|kids?|kinder|enfants|` +
	`students|seniors?|concessions?|fullprice|discounted)(?:tickets|seats)?$`)

// findTicketTypes decides which column of a table of bookings has the ticket types. Other applications list their
// products under "Ticket Type", so without a flag the heading must be exactly ticketType or ticketTypes. See
// Reading.TypeColumns.
func (l *layout) findTicketTypes() {
	if !l.bookings {
		for i, meaning := range l.meanings {
			if meaning.column == colTicketType && meaning.standing == mapped { // the flag is meant for another sheet
				l.meanings[i] = Mappings(nil).meaningsIn(l.cells)[i]
			}
		}
		return
	}
	if l.given[colTicketTypes] != "" {
		l.given[colTicketType], l.given[colTicketTypes] = l.given[colTicketTypes], ""
	}

	for i := range l.meanings {
		meaning := &l.meanings[i]
		isSpelled := slices.Contains([]string{colTicketType.String(), colTicketTypes.String()}, l.cells[i].trimmed())
		switch {
		case meaning.column != colTicketType && meaning.column != colTicketTypes:
		case meaning.standing == mapped, isSpelled && i == l.typeColumn():
			meaning.column = colTicketType
		default:
			meaning.column = colIgnored
		}
	}
}

// typeColumn returns the column whose heading speaks of ticket types, or -1. An archived list has the types of its event
// beside that of each guest, so the singular comes first.
func (l *layout) typeColumn() int {
	if at := l.headed("tickettype"); at >= 0 {
		return at
	}
	return l.headed("tickettypes")
}

// typeMapping returns the mapping that would read the ticket types of a guest list, if they are not read.
func (l *layout) typeMapping() (_ Mapping, found bool) {
	at := l.typeColumn()
	if !l.bookings || l.has(colTicketType) || !slices.Contains(l.columnsLike(likeTicketType), at) {
		return Mapping{}, false
	}
	return newMapping(l.key(at), colTicketType), true
}

// TypesInstead takes ignoring, a flag that ignores a column, and returns the flag that reads ticket types from that
// column instead. It returns nil unless the column is in a guest list without types, and most of its values pass
// isType.
func (r *Reading) TypesInstead(ignoring Flag, isType func(string) bool) *Flag {
	for _, l := range r.layouts {
		if !l.bookings || l.has(colTicketType) {
			continue
		}

		for i := range l.meanings {
			if *l.flag(i, colIgnored, ignoring.Why) == ignoring && l.profiles[i].mostly(isType) {
				return l.suggest(i, colTicketType)
			}
		}
	}
	return nil
}

// typeCell returns a cell with ticket types, or "" if it has none. In an export, None and 1.0 are types.
func (p *rowParser) typeCell(c column) string {
	text := restoreWindows1252(input.Trim(p.cell(c)))
	switch {
	case p.text(c) == "":
		return ""
	case p.exported:
		return text
	}
	return bareName(text)
}

const wrongTypes = `types of up to %d characters, such as Adult, Child, or a JSON list, such as ["Child, under 12"]`

// listedTypes reads the ticket types of an event.
func (p *rowParser) listedTypes(c column) dems.TicketTypes {
	types, valid := ParseListedTypes(p.typeCell(c))
	if !valid {
		p.fail(c, "enter up to %d different "+wrongTypes, dems.MaxTicketTypes, dems.MaxTicketTypeCharacters)
		return ""
	}
	return types
}

// ParseListedTypes parses the ticket types of an event as a cell or a flag has them. It ignores stray separators.
func ParseListedTypes(text string) (dems.TicketTypes, bool) {
	types, valid := dems.ParseTicketTypes(text)
	names := slices.DeleteFunc(slices.Collect(types.All()), func(name string) bool { return name == "" })
	details := dems.Details{TicketTypes: dems.NewTicketTypes(names...)}
	return details.TicketTypes, valid && len(names) > 0 && details.Validate() == nil
}

// These begin the tables in which DEMS writes a list of types for each item: the export of bookings, and the console's
// door list. A spreadsheet may have added columns after them.
var (
	exportedItemColumns = []string{"customerID", "eventID", "eventType", "seats", "category", "orderID", "place", "ticketType"}
	doorListColumns     = []string{"customerID", "eventID", "eventType", "title", "seats", "category", "orderID"}
)

// beginsWith reports whether a header begins with exactly these headings.
func beginsWith(header []cell, headings []string) bool {
	isHeaded := func(c cell, heading string) bool { return c.text == heading }
	return len(header) >= len(headings) && slices.EqualFunc(header[:len(headings)], headings, isHeaded)
}

// readTicketTypes reads the types of a booking's seats: one for all, or one for each. A cell that may be one type stays
// whole, because only the event knows whether "Child, under 12" is one.
//
// Only the seats of orders have types, so a row with types and without an order gets one that is named after its event.
// So do the other rows of its guest, who is one party.
func (p *rowParser) readTicketTypes() {
	text, command := p.typeCell(colTicketType), &p.row.Command
	types, valid := dems.ParseTicketTypes(text)
	if !valid {
		p.fail(colTicketType, "enter one type for all seats, or one for each: "+wrongTypes, dems.MaxTicketTypeCharacters)
		return
	}

	hasLists := p.exported || beginsWith(p.cells, exportedItemColumns) || beginsWith(p.cells, doorListColumns)
	p.row.Exported = command.OrderID != "" && (hasLists || beginsWith(p.cells, guestColumns))

	isList := hasLists || strings.HasPrefix(text, "[") && types.Len() > 0 || strings.Contains(text, "\n")
	if whole := dems.NewTicketTypes(text); !isList && whole.Valid() {
		types = whole
	}
	command.TicketTypes = types.OrNone()

	guests := p.reading.typedGuests
	needsOrder := command.TicketTypes != "" || guests != nil && guests[guestOf(p.row)]
	if needsOrder && command.OrderID == "" {
		p.row.implyOrder()
	}
}

// implyOrder puts the row into an order that is named after its event, because only an order can book seats with types.
func (r *Row) implyOrder() {
	name := r.Details.Date.String()
	if r.Command.Event.ID.Valid() {
		name = r.Command.Event.ID.String()
	}
	r.Command.OrderID, r.LacksOrder = name[:min(len(name), dems.MaxOwnNameBytes)], true
}

// IsImpliedOrder reports whether implyOrder may have generated orderID for a row of event.
func IsImpliedOrder(orderID string, event dems.EventKey) bool {
	name := event.ID.String()
	_, err := time.Parse(time.DateOnly, orderID)
	return err == nil || orderID == name[:min(len(name), dems.MaxOwnNameBytes)]
}

// guestKey is a customer, and what a row says about which event it books.
type guestKey struct {
	customer     dems.UserID
	event        dems.EventKey
	city         dems.City
	date         dems.Date
	slot         dems.Slot
	title, venue string
}

func guestOf(row *Row) guestKey {
	return guestKey{row.Command.Customer, row.Command.Event, row.City, row.Details.Date, row.Slot, row.Details.Title, row.Details.Venue}
}

// findTypedGuests finds the guests who have a row with ticket types and without an order.
func (r *Reading) findTypedGuests() error {
	if len(r.Problems) > 0 || !slices.ContainsFunc(r.layouts, func(l *layout) bool { return l.has(colTicketType) }) {
		return nil
	}

	guests := make(map[guestKey]bool)
	for row, err := range r.Rows() {
		if err != nil {
			return err
		}
		if row.LacksOrder && !row.Cancelled {
			guests[guestOf(row)] = true
		}
	}
	r.typedGuests = guests
	return nil
}
