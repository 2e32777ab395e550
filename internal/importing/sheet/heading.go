package sheet

import (
	"regexp"
	"slices"
	"strings"
	"unicode"

	"golang.org/x/text/unicode/norm"

	"dems/internal/field"
	"dems/internal/program/input"
)

// column is a column that import knows.
type column uint8

const (
	colEventID column = iota
	colEventType
	colCustomer
	colSlot
	colCity
	colCapacity
	colPerson
	colSeats // of a booking, as are the next six
	colCompanions
	colCategory
	colOrder
	colTicket
	colPlace
	colTicketType
	colStatus
	colCancelled
	colActive
	colAllDay
	colDuration
	colZone
	colMonth
	colYear
	colDetails // the first of the fields of events, which follow in their order

	colTitle       = colDetails + field.Title
	colVenue       = colDetails + field.Venue
	colDescription = colDetails + field.Description
	colStartTime   = colDetails + field.StartTime
	colEndTime     = colDetails + field.EndTime
	colDate        = colDetails + field.Date
	colEndDate     = colDetails + field.EndDate
	colCategories  = colDetails + field.Categories
	colPlan        = colDetails + field.Plan
	colBlocked     = colDetails + field.Blocked
	colTicketTypes = colDetails + field.TicketTypes
	colPaid        = colDetails + field.Paid
	colOpens       = colDetails + field.Opens
	columnCount    = colDetails + field.Count

	colIgnored = columnCount // a column that is not read
)

// columnNames has the canonical name of each column, followed by its synonyms.
var columnNames = func() [columnCount][]string {
	names := [columnCount][]string{
		colEventID:    {"eventID", "event"},
		colEventType:  {"eventType", "type"},
		colCustomer:   {"customerID", "customer"},
		colSlot:       {"slot"},
		colCity:       {"city"},
		colCapacity:   {"capacity", "seats", "places"},
		colPerson:     {"person"},
		colSeats:      {"quantity"},
		colCompanions: {"companions"},
		colCategory:   {"category"},
		colOrder:      {"orderID"},
		colTicket:     {"ticket"},
		colPlace:      {"place"},
		colTicketType: {"ticketType"},
		colStatus:     {"status"},
		colCancelled:  {"cancelled"},
		colActive:     {"active"},
		colAllDay:     {"allDay"},
		colDuration:   {"duration"},
		colZone:       {"timeZone"},
		colMonth:      {"month"},
		colYear:       {"year"},
	}
	for n, row := range field.Table {
		names[colDetails+column(n)] = append([]string{row.Name}, row.Headings...)
	}
	names[colDate] = append(names[colDate], "start date", "day")
	return names
}()

// usualNames are the headings of calendars, of conference tools and of other languages, the likelier first. One
// counts only if no better name stands for its column, and if its values fit.
var usualNames = [columnCount]string{
	colEventID:   `event key, session id, session key`,
	colEventType: `session type, session format, submission type, type/track`,
	colCapacity: `event capacity, total capacity, max capacity, max attendees, max participants, number of seats, ` +
		`capacité, jauge, nombre de places, plätze, kapazität, aforo, plazas, capacidad, posti, capienza, plaatsen`,
	colSeats: `ticket quantity, qty, tickets, number of tickets, no of tickets, number of seats, no of seats, ` +
		`party size, ticket count, quantité, anzahl, cantidad, aantal`,
	colCategory: `seat category, ticket category`,
	colOrder: `order number, order no, order reference, order ref, order code, order, bestellnummer, ` +
		`numéro de commande, n° de commande, bestelnummer`,
	colTicket: `ticket number, ticket no`,
	colStatus: `attendee status, booking status, registration status, ticket status, order status, event status, ` +
		`session status, proposal state, state, statut, état, estado, stato`,
	colCancelled: `canceled, is cancelled, is canceled, cancelled at, canceled at, refunded, annulé, annulée, ` +
		`abgesagt, storniert, cancelado, annullato, geannuleerd, afgelast, waitlisted, add-on to position id`,
	colActive: `is active, published`,
	colAllDay: `all day event, is all day, ganztägiges ereignis, ganztägig, journée entière, toute la journée, ` +
		`todo el día, giornata intera, hele dag`,
	colDuration: `scheduled duration, length, running time, runtime, durée, dauer, duración, durata, duur, ` +
		`days, number of days, jours, nombre de jours, nb jours, nb de jours`,
	colZone:  `event time zone, tz, utc offset`,
	colMonth: `mois, monat, mes, mese, maand`,
	colYear:  `année, jahr, año, anno, jaar`,
	colPaid:  `price, prix`, // findPrices knows many more

	colTitle: `event name, event title, session title, session name, proposal title, talk title, summary, ` +
		`titre, titel, título, titolo, nom, nombre, nome, naam, intitulé, objet, betreff, asunto, oggetto, onderwerp, ` +
		`événement, veranstaltung, evento, evenement, spectacle, activité, actividad, activiteit, session, activity`,
	colVenue: `venue name, event venue, event location, location name, room name, place, where, stage, ` +
		`lieu, salle, emplacement, ort, veranstaltungsort, spielstätte, raum, saal, lugar, ubicación, sala, luogo, ` +
		`locatie, zaal`,
	colDescription: `event description, session description, abstract, details, synopsis, descriptif, résumé, ` +
		`beschreibung, descripción, descrizione, beschrijving, omschrijving`,
	colStartTime: `event start time, event start, session start, start date & time, start date and time, ` +
		`start date time, start (time), scheduled at, starts at, start at, starts, dtstart, time start, event time, ` +
		`begin time, begin, times, hours, from, du, à partir du, heure de début, heure début, heure, horaire, horaires, début, ` +
		`beginnt um, uhrzeit, beginn, startzeit, zeit, anfang, von, hora de inicio, hora inicio, hora, horario, ` +
		`inicio, comienzo, ora inizio, ora di inizio, ora, orario, inizio, begintijd, starttijd, aanvang, tijd`,
	colEndTime: `event end time, event end, session end, end date & time, end date and time, end date time, ` +
		`end, end (time), ends at, end at, ends, dtend, time end, finish time, finish, until, to, till, through, au, ` +
		`jusqu'au, jusqu’au, jusqu'à, jusqu’à, ` +
		`heure de fin, heure fin, fin, endet um, ende, endzeit, bis, hora de fin, hora fin, finalización, ` +
		`ora fine, ora di fine, fine, eindtijd, einde`,
	colDate: `event date, event start date, start (date), date start, begin date, date time, date/time, ` +
		`date & time, date and time, dates, when, from date, date from, first day, ` +
		`premier jour, date de début, date début, datum, beginnt am, startdatum, ` +
		`fecha, fecha de inicio, fecha inicio, fecha de comienzo, data, data inizio, data di inizio, begindatum, ` +
		`termin, jour, tag, día, giorno, dag`,
	colEndDate: `event end date, end (date), date end, last day, to date, date to, dernier jour, ` +
		`date de fin, date fin, endet am, enddatum, ` +
		`fecha de fin, fecha fin, fecha de finalización, data fine, data di fine, einddatum`,
}

// The columns by what their cells have.
var (
	textColumns   = columnsOf(field.Text)
	clockColumns  = columnsOf(field.TimeOfDay)
	momentColumns = slices.Concat(columnsOf(field.Day), clockColumns, columnsOf(field.Instant))
	numberColumns = slices.Concat([]column{colCapacity, colSeats, colCompanions}, columnsOf(field.Number))
)

// columnsOf returns the columns of the fields of a kind.
func columnsOf(kind field.Kind) (columns []column) {
	for n, row := range field.Table {
		if row.Kind == kind {
			columns = append(columns, colDetails+column(n))
		}
	}
	return columns
}

func (c column) String() string {
	if c == colIgnored {
		return "ignore"
	}
	return columnNames[c][0]
}

// standing says how sure the meaning of a heading is. The lowest wins.
type standing uint8

const (
	mapped standing = iota // set with --column
	fixed                  // one of the columnNames
	usual                  // one of the usualNames
)

// heading is the meaning of a cell in a header.
type heading struct {
	column   column
	standing standing
	rank     int // position among the column's names
}

var headings = func() map[string]heading {
	all := make(map[string]heading)
	// If two columns share a name, the earlier one wins: "number of seats" is a capacity by default.
	for c := columnCount - 1; c < columnCount; c-- { // counts down until c wraps around
		for rank, name := range strings.FieldsFunc(usualNames[c], func(r rune) bool { return r == ',' }) {
			all[foldName(name)] = heading{c, usual, rank + 1}
		}
	}

	for c, names := range columnNames {
		if c == int(colPlace) { // the heading "place" means the venue by default; see findPlaces
			continue
		}
		for rank, name := range names {
			found := heading{column(c), fixed, rank}
			isCommonWord := c >= int(colPerson) && c < int(colDetails) ||
				slices.Contains([]column{colCategories, colPlan, colBlocked, colTicketTypes}, column(c))
			if isCommonWord { // it may mean something else
				found.standing = usual
			}
			all[foldName(name)] = found
		}
	}
	return all
}()

// formatHint matches the end of a heading such as "Date (dd/mm/yyyy)", "Duration (min)" or "start_utc".
var formatHint = regexp.MustCompile(`(?i)(?:[(\[](?:[dmyh/.: -]+|(?:[ie]n )?(?:min|hour|hr|day|heure|jour)\pL*\.?|` +
	`(?:utc|gmt)(?:[+-][0:]+)?|local)[)\]]|[ _.](?:(?:utc|gmt)(?:[+-][0:]+)?|local|mins?|minutes|hours))\s*$`)

// foldName normalises name for comparison. It removes letter case, accents, spaces, underscores, hyphens, and the
// punctuation that forms put after a heading.
func foldName(name string) string {
	return strings.Map(func(r rune) rune {
		if input.IsSpace(r) || strings.ContainsRune(`_-.:*#?"`, r) || unicode.Is(unicode.Mn, r) {
			return -1
		}
		return unicode.ToLower(r)
	}, norm.NFD.String(name))
}

// maxHeadingBytes is more than any known heading has.
const maxHeadingBytes = 200

// knownHeading returns the meaning of the heading text, regardless of flags and of the column's values.
func knownHeading(text string) (heading, bool) {
	if len(text) > maxHeadingBytes {
		return heading{}, false
	}

	found, known := headings[foldName(text)]
	if !known {
		found, known = headings[foldName(formatHint.ReplaceAllString(text, ""))]
	}
	return found, known
}

// knownMeaning is like knownHeading, for a meaning in a flag. There "place" is a numbered seat, not the venue.
func knownMeaning(text string) (heading, bool) {
	if foldName(text) == colPlace.String() {
		return heading{column: colPlace}, true
	}
	return knownHeading(text)
}
