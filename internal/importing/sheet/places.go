package sheet

import (
	"regexp"
	"slices"
	"strings"

	"dems"
	"dems/internal/program/input"
)

// likePlaceParts match the folded headings of a place's section, row and label in a table of bookings.
var likePlaceParts = [...]*regexp.Regexp{
	regexp.MustCompile(`^(?:seat(?:ing)?)?(?:section|zone|block|area|bereich)$`),
	regexp.MustCompile(`^(?:seat)?(?:row|table|reihe|rang|fila|rij)(?:no|number)?$`),
	regexp.MustCompile(`^(?:seat|place|(?:sitz)?platz|siege|asiento|posto|stoel)(?:s|nos?|numbers?|label)?$`),
}

func isPartOfPlace(heading string) bool {
	return slices.ContainsFunc(likePlaceParts[:], func(like *regexp.Regexp) bool { return like.MatchString(heading) })
}

// isLikePlan reports whether the table seems to be a seating plan: it has rows and seats, but no events or guests. Seat
// columns are not searched for dates, because a range such as 1-8 looks like one.
func (l *layout) isLikePlan() bool {
	hasDates := func(i int) bool { return !isPartOfPlace(l.folded[i]) && l.profiles[i].mostly(isDate) }
	if l.hasBookings() || l.has(colStartTime) || slices.ContainsFunc(l.columnsLike(anyHeading), hasDates) {
		return false
	}
	return len(l.columnsLike(likePlaceParts[1])) > 0 && len(l.columnsLike(likePlaceParts[2])) > 0 && l.find(nil, isWrittenEventID) < 0
}

// writtenPlace matches the beginning of Stalls/A/7 and of A/7.
var writtenPlace = regexp.MustCompile(`^[^/,]*/(?:[^/,]*/|\d)`)

// findPlaces decides which columns have numbered seats. Without a flag, their values must have slashes, as in
// Stalls/A/7. Otherwise the heading "place" means the venue, and "places" a number of seats.
func (l *layout) findPlaces(options *Options) {
	if !l.bookings && l.given[colPlace] != "" {
		l.given[colVenue], l.given[colPlace] = l.given[colPlace], ""
	}

	for i := range l.meanings {
		meaning := &l.meanings[i]
		isWritten := likePlaceParts[2].MatchString(l.folded[i]) && l.profiles[i].mostly(writtenPlace.MatchString)
		switch {
		case !l.bookings && meaning.column == colPlace:
			meaning.column = colVenue
		case l.bookings && isWritten && meaning.standing != mapped:
			*meaning = heading{column: colPlace, standing: fixed}
		}
	}

	for _, m := range options.Columns {
		for _, i := range m.find(l.cells) {
			if l.meanings[i].column == colPlace && !slices.Contains(l.placeParts, i) {
				l.placeParts = append(l.placeParts, i)
			}
		}
	}
}

// placeQuestions returns the problems that a table of bookings has if its events have plans: columns that seem to
// name places, and are not read.
func (l *layout) placeQuestions() (questions []*Problem) {
	isQuantity := func(i int) bool { return i == l.index[colSeats] && l.profiles[i].mostly(isNumber) }
	isNoLabel := func(i int) bool {
		return isQuantity(i) || !l.profiles[i].mostly(func(text string) bool { return strings.ContainsAny(text, "0123456789") })
	}
	labels := slices.DeleteFunc(l.columnsLike(likePlaceParts[2]), isNoLabel)
	if !l.bookings || l.has(colPlace) || len(labels) == 0 {
		return nil
	}

	for _, found := range [][]int{l.columnsLike(likePlaceParts[0]), l.columnsLike(likePlaceParts[1]), labels} {
		if len(found) == 0 {
			continue
		}
		fix := l.suggest(found[0], colPlace)
		questions = append(questions, &Problem{Location: Location{Sheet: l.sheet, Row: l.number}, Fix: fix,
			Answers: []Flag{*fix, *l.flag(found[0], colIgnored, "books the best available seats instead")},
			Cause: "the event has numbered seats, and the column " + Excerpt(l.heading(found[0])) + " may contain their numbers: " +
				"pass " +
				fix.String() + ", or " + l.flag(found[0], colIgnored, "").String() + " for the best available seats"})
	}
	return questions
}

// bookedPlaces reads the places of a booking. Several columns are the parts of one name, in the order of their flags.
func (p *rowParser) bookedPlaces() dems.PlaceList {
	if len(p.placeParts) < 2 || p.given[colPlace] != "" {
		return p.placeList(colPlace, "", p.cell(colPlace))
	}

	last, row := len(p.placeParts)-1, ""
	for _, index := range p.placeParts[:last] {
		row += bareName(p.cellAt(index)) + "/"
	}
	return p.placeList(colPlace, row, p.cellAt(p.placeParts[last]))
}

// placeList parses text as places or ranges. A label without a row gets that of the previous place, or at first the
// prefix row: "Stalls/A/7, 8" are two seats in row A.
func (p *rowParser) placeList(c column, row, text string) dems.PlaceList {
	if valueOf(text) == "" || p.failed[c] {
		return ""
	}

	if !p.exported && !strings.HasPrefix(text, `["`) {
		names := strings.FieldsFunc(text, func(r rune) bool { return r == ',' || r == ';' || r == '\n' })
		for i, name := range names {
			if at := strings.LastIndexByte(name, '/'); at >= 0 {
				row, name = name[:at+1], name[at+1:]
			}
			names[i] = row + bareName(input.Trim(name))
		}
		text = strings.Join(names, ",")
	}

	list, valid := dems.ParsePlaceList(text)
	if most := colBlocked.field().Max; !valid || len(list) > most {
		p.fail(c, "enter up to %d KiB of seat numbers or ranges, such as Stalls/A/7, Stalls/B/1-4", most>>10)
		return ""
	}
	return list
}

// planID reads the ID of a seating plan. An ID without a prefix gets the row's city.
func (p *rowParser) planID(c column) dems.PlanID {
	text := p.text(c)
	if !strings.Contains(text, ":") {
		text = p.row.City.String() + ":" + text
	}

	id, valid := dems.ParsePlanID(text)
	if !valid {
		p.fail(c, "enter a seating plan ID, such as TOR:main; demsctl plan list shows them")
	}
	return id
}

// isPlanID reports whether a value is the ID of a plan, or a name as such an ID spells it.
func isPlanID(text string) bool {
	_, valid := dems.ParsePlanID(text)
	return valid || bareEventID.MatchString(text) && !isNumber(text) && !isBoolean(text) && !fileOrAddress.MatchString(text)
}
