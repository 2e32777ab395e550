package sheet

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"dems"
	"dems/internal/program/input"
)

// partyColumns are those that only a table of bookings has.
var partyColumns = []column{colPerson, colSeats, colCompanions, colCategory, colOrder, colTicket, colTicketType}

// readParty reads which seats a booking row is for.
func (p *rowParser) readParty() {
	party := &p.row.Command.Party

	party.Seats = p.seats()
	party.Places = p.bookedPlaces()
	party.Category = strings.ToLower(p.identifier(colCategory))
	if at := p.index[colCategory]; at >= 0 && likeCategory.MatchString(p.folded[at]) { // Early Bird is early-bird
		party.Category = CategoryName(party.Category)
	}
	if party.Category != "" && !dems.ValidCategory(party.Category) {
		p.fail(colCategory, "enter one of the event's categories: up to 64 characters from a-z 0-9 . _ -")
	}

	party.OrderID = strings.TrimPrefix(p.identifier(colOrder), "#")
	if party.OrderID != "" && !dems.ValidOrderID(party.OrderID) {
		p.fail(colOrder, "enter an order ID: up to 64 characters from A-Z a-z 0-9 . _ - : |")
	}

	if text := p.text(colTicket); text != "" {
		number, err := strconv.ParseUint(bareName(text), 10, 64)
		party.Ticket = number
		if err != nil || number == 0 {
			p.fail(colTicket, "enter the ticket number")
		}
	}
	p.readTicketTypes()
}

// seats returns the quantity plus the companions, or 0 if the row does not say.
func (p *rowParser) seats() uint32 {
	text, companions := plainCount(p.text(colSeats)), p.companions()
	switch {
	case text == "" && p.has(colCompanions):
		return 1 + companions
	case text == "":
		return 0
	}

	quantity, err := parseCount(text, 1, dems.MaxSeats, p.separator == ';')
	if err != nil && companions > 0 { // a party may have no adults and two children
		quantity, err = parseCount(text, 0, dems.MaxSeats, p.separator == ';')
	}
	p.check(colSeats, err)
	return quantity + companions
}

// companions adds up how many people come with the guest. Yes is one.
func (p *rowParser) companions() (sum uint32) {
	if !p.has(colCompanions) {
		return 0
	}

	add := func(heading, text string) {
		count, err := parseCount(plainCount(text), 0, dems.MaxSeats-1, p.separator == ';')
		if yes, known := parseBoolean(text); yes {
			count = 1
		} else if err != nil && !known && text != "" {
			p.row.Problems = append(p.row.Problems, &Problem{Location: p.row.Location, Column: heading, Value: text, Cause: err.Error()})
		}
		sum += count
	}

	if given := p.given[colCompanions]; given != "" {
		add(p.name(colCompanions), given)
		return sum
	}
	for i, meaning := range p.meanings {
		if meaning.column == colCompanions {
			add(p.heading(i), valueOf(p.cellAt(i)))
		}
	}
	return sum
}

// identifier returns a cell with the name of a category or an order. In an export, None and 1.0 are such names.
func (p *rowParser) identifier(c column) string {
	text := p.text(c)
	if !p.exported {
		return bareName(text)
	}

	if bareName(text) != text {
		p.reading.note("the table has the header of an export, so names in the column %s keep their .0", p.name(c))
	}
	return text
}

var (
	// likeQuota matches a text that has a name with a number.
	likeQuota = regexp.MustCompile(`=|:\s*\d|^\{`)
	// quota matches a category with its seats, and the separator after them. The comma in 1,200 is not a separator.
	quota = regexp.MustCompile(`^([^=:,;|\n]+?)[\s\p{Zs}]*[=:][\s\p{Zs}]*` +
		`(\d{1,3}(?:[,.'’\p{Zs}]\d{3})+|\d+)[\s\p{Zs}]*(?:[,;|\n]|$)`)
)

// categories reads a list such as stalls=1,200, student=50, or a JSON object.
func (p *rowParser) categories(c column) dems.Categories {
	text, err := p.plainQuotas(p.text(c))
	p.check(c, err)

	categories, valid := dems.ParseCategories(text)
	if !valid {
		p.fail(c, "enter up to %d different categories with their capacities, such as stalls=300, student=50; a "+
			"name has up to 64 characters from a-z 0-9 . _ -", dems.MaxCategories)
		return ""
	}
	return categories
}

// plainQuotas returns a list of categories with plain numbers and separators. It keeps a text that it cannot split.
func (p *rowParser) plainQuotas(text string) (string, error) {
	if _, valid := dems.ParseCategories(text); valid {
		return text, nil
	}

	var list strings.Builder
	for match := quota.FindStringSubmatch(text); match != nil; match = quota.FindStringSubmatch(text) {
		seats, err := parseCount(match[2], 0, dems.MaxCapacity, p.separator == ';')
		if err != nil {
			return "", err
		}

		fmt.Fprintf(&list, "%s=%d,", match[1], seats)
		text = input.Trim(text[len(match[0]):])
	}
	return list.String() + text, nil
}
