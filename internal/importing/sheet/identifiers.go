package sheet

import (
	"cmp"
	"regexp"
	"strings"

	"dems"
)

var (
	// These match attempts at an ID, so that a mistyped one is not accepted as a custom ID.
	likeShortEventID = regexp.MustCompile(`(?i)^[a-z]{3}[mae]\d{4,8}$|^[A-Z]{4}\d{6}$`)
	likeUserID       = regexp.MustCompile(`(?i)^[a-z]{3}[cm](?:\d{3,5}$|:)`)

	bareEventID = regexp.MustCompile(`^[a-z0-9._-]{1,64}$`)
)

// wholeWithPoint matches a whole number such as 243.0. Some applications write that if the column has an empty cell.
var wholeWithPoint = regexp.MustCompile(`^\d+\.0$`)

// bareName returns text without the ".0" of a whole number.
func bareName(text string) string {
	if whole, hasPoint := strings.CutSuffix(text, ".0"); hasPoint && wholeWithPoint.MatchString(text) {
		return whole
	}
	return text
}

func isBareEventID(text string) bool { return bareEventID.MatchString(strings.ToLower(text)) }

// splitEvent returns the parts of the column eventID, which may have a type as well: seminar/TORM100519.
func (p *rowParser) splitEvent() (eventType, id string) {
	text := p.text(colEventID)
	if eventType, id, both := strings.Cut(text, "/"); both {
		return eventType, id
	}
	return "", text
}

// writtenEvent reads the column eventID. A bare value such as 243 is a custom ID in city.
func (p *rowParser) writtenEvent(city dems.City) (event dems.EventKey) {
	eventType, text := p.splitEvent()
	if text == "" && eventType == "" {
		return event
	}

	id, valid := dems.ParseEventID(text)
	mistyped := !valid && (likeShortEventID.MatchString(text) || p.beginsLikeShortID(text))
	if !valid && !mistyped {
		id, valid = dems.ParseEventID(city.String() + ":" + bareName(text))
	}

	mayBeTitle := !valid && p.index[colEventID] >= 0 && foldName(p.name(colEventID)) == "event" &&
		!strings.ContainsAny(text, "0123456789")
	switch {
	case mistyped:
		p.fail(colEventID, "enter a city, then M, A or E, then a valid date as ddmmyy, such as TORM100531").Without = nil
	case mayBeTitle:
		p.fail(colEventID, "this is not an event ID such as TORM100531; if the column contains titles, rename it "+
			"to title, or pass %s",
			p.flag(p.index[colEventID], colTitle, ""))
	case !valid:
		p.fail(colEventID, "enter an event ID: either a short ID, such as TORM100531, or up to 64 characters from "+
			"a-z 0-9 . _ -")
	default:
		p.checkCity(colEventID, id.City)
	}
	if p.failed[colEventID] {
		return event
	}

	if eventType != "" {
		event = p.knownType(colEventID, eventType)
	}
	return event.WithID(id)
}

// beginsLikeShortID reports whether text is a city of the cluster, a slot and digits, perhaps with separators or with
// the letter O for a zero.
func (p *rowParser) beginsLikeShortID(text string) bool {
	const prefix = len("TORM")
	if len(text) <= prefix {
		return false
	}

	city, _ := dems.ParseCity(text[:prefix-1])
	return p.options.Catalogue.Cities.Has(city) && slotAndDigits.MatchString(text[prefix-1:])
}

var slotAndDigits = regexp.MustCompile(`^[ -]?[MAEmae][ -]?[\d./Oo-]*\d[\d./Oo-]*$`)

func (p *rowParser) checkCity(c column, city dems.City) {
	if cities := p.options.Catalogue.Cities; !cities.Has(city) {
		p.fail(c, "there is no city %s; the cluster has %s", city, cities).Without = nil
	}
}

// knownType returns the type that a text in a column names.
func (p *rowParser) knownType(c column, text string) dems.EventKey {
	key, known := p.reading.typeOf(text)
	switch {
	case known:
	case typeName(text) == "":
		p.fail(c, "a type name must have 2 to 32 letters and digits, such as seminar")
	case p.hasBookings():
		p.fail(c, "the cluster has no such type; import the events first").Without = nil
	default:
		problem := p.fail(c, "%s", p.reading.unknownType())
		problem.Value = text
		problem.advise(p.unknownTypeFlag(c))
	}
	return key
}

// withType returns event with the type from the column eventType. If neither has a type, it uses --type.
func (p *rowParser) withType(event dems.EventKey) dems.EventKey {
	text := p.text(colEventType)
	if text == "" && event.Type == 0 {
		text = p.options.Type
	}

	switch {
	case text != "":
		written := p.knownType(colEventType, text)
		if written.Type != 0 && event.Type != 0 && !written.SameType(event) {
			p.fail(colEventType, "the column %s says %s", p.name(colEventID), event.TypeString())
		}
		return cmp.Or(written, event).WithID(event.ID)

	case event.Type == 0 && !p.failed[colEventID]:
		problem := p.fail(colEventType, "the type is missing: enter one, such as seminar, or pass --type")
		problem.Without = nil
		problem.advise(p.reading.typeFlag(p.hasBookings()))
	}
	return event
}

// customer reads the column customerID, or else generates an ID. A bare value such as 243 is a custom ID in the user's city.
func (p *rowParser) customer() dems.UserID {
	text := customerText(p.text(colCustomer))
	customer, isComplete := dems.ParseUserID(text)
	switch {
	case text == "" && p.has(colPerson):
		customer, p.row.Source = p.person(p.hashed), PersonHash
	case !isComplete && p.hasNumbers:
		customer, p.row.Source = p.bareCustomer(text), OthersNumber
	case !isComplete:
		customer = p.bareCustomer(text)
	}

	switch valid := customer.Valid(); {
	case !valid && p.row.Source == PersonHash:
		p.fail(colPerson, "the cells that identify the guest are all empty: fill them in, or remove the row")
		p.failed[colCustomer] = true
	case !valid && (p.insteadOfNames != nil || likeAddress.MatchString(text)):
		problem := p.fail(colCustomer, "enter a customer ID, not a name or an email address")
		problem.Value = "" // errors end up in logs
		problem.advise(p.insteadOfNames)
	case !valid || !customer.IsCustomer():
		p.fail(colCustomer, "enter a customer ID: a city, C and four digits, such as MTLC0001, or up to 64 "+
			"characters from A-Z a-z 0-9 . _ - : |")
	default:
		p.checkCity(colCustomer, customer.City)
	}

	if p.failed[colCustomer] {
		return dems.UserID{}
	}
	return customer
}

// customerText returns a cell of customers without the prefixes that other applications write.
func customerText(text string) string {
	text = strings.TrimPrefix(text, "#")
	if number, isOfMeetup := strings.CutPrefix(text, "user "); isOfMeetup && isNumber(number) {
		return number
	}
	return text
}

// bareCustomer returns the custom ID with the name text in the user's city. It is not valid if text is a mistyped ID.
func (p *rowParser) bareCustomer(text string) dems.UserID {
	customer, valid := dems.ParseUserID(p.options.User.City.String() + "C:" + bareName(text))
	if !valid || likeUserID.MatchString(text) {
		return dems.UserID{}
	}
	return customer
}
