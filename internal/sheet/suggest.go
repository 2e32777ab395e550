package sheet

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// These match the folded headings that may stand for a column. Such a heading is never read without a flag.
var (
	likeTitle = regexp.MustCompile(`tit(?:le|re|el|ul|ol)|artist|^bands?$|^acts?$|perform|lineup|headlin|film|movie|` +
		`^show|^play$|production|concert|konzert|stuck|voorstelling|topic|^talk|^class$|course|^what$|program|` +
		`name$|^nom|^event`)
	likeVenue = regexp.MustCompile(`venue|locat|room|place|hall|stage|scene|buhne|library|bibliot|branch|cinema|kino|` +
		`theat|^space$|salle|lieu|ort$|sala|lugar`)
	likeDescription = regexp.MustCompile(`desc|beschr|abstract|synops|blurb`)
	likeCapacity    = regexp.MustCompile(`capac|^max|seats$|limit$`)
	likeEnd         = regexp.MustCompile(`^end|end$|ende|fin|slut|konec|koniec|^till?$`)
	likeCustomer    = regexp.MustCompile(`^(?:attendee|guest|member|participant|customer|client|user|buyer|patron|` +
		`visitor|ticketholder|kunden?|teilnehmer)(id|no|nr|number|nummer|ref|key|code|name)?$`)
	likeID = regexp.MustCompile(`^(?:id|key|uid|uuid|guid|code|slug|identifiant)$`)

	// likeRecord matches the headings of columns about the row itself, or about something else than the event.
	likeRecord = regexp.MustCompile(`updat|creat|modif|stamp|scrap|publi|remind|regist|deadline|cancel|door|` +
		`(?:first|last|user|file|speaker|contact|owner)name|(?:event|venue|room|space|speaker)id$|` +
		`url|link|image|type|categor|price|town|^city|ville|addres`)
)

// unread returns the indexes of the columns with values that nothing is known about.
func (l *layout) unread() (indexes []int) {
	for i, meaning := range l.meanings {
		unasked := meaning.standing != mapped && foldName(l.cells[i].text) != foldName(causeHeading)
		if unasked && l.profiles[i].filled > 0 && !slices.Contains(l.index[:], i) {
			indexes = append(indexes, i)
		}
	}
	return indexes
}

// find returns the first unread column whose heading matches, unless that is nil, and most of whose values pass
// a test. It returns -1 if there is none.
func (l *layout) find(like *regexp.Regexp, test func(string) bool, taken ...int) int {
	for _, i := range l.unread() {
		name := foldName(l.cells[i].text)
		matches := (like == nil || like.MatchString(name)) && !likeRecord.MatchString(name)
		if matches && l.profiles[i].mostly(test) && !slices.Contains(taken, i) {
			return i
		}
	}
	return -1
}

// suggest returns the flag that reads an unread column.
func (l *layout) suggest(index int, c column) *Flag {
	return l.flag(index, c, fmt.Sprintf("reads %s as the %s", l.profiles[index].examples(), c))
}

// checkComplete refuses a table that does not say which events it is about, and a guest list without customers.
func (l *layout) checkComplete() {
	if at := l.findCustomers(); at >= 0 {
		fix := l.suggest(at, colCustomer)
		l.refuse(fix, "the column customerID is missing, but the column %s (%s) shows that these are bookings: give %s; "+
			"if they are events, give %s", Excerpt(l.heading(at)), l.profiles[at].examples(), fix, l.flag(at, colIgnored, ""))
	}

	startHasDate := l.has(colStartTime) && (l.rows == 0 || slices.ContainsFunc(l.profileOf(colStartTime).samples, isDate))
	hasDates := l.has(colDate) && (l.profileOf(colDate).fits(colDate) || l.find(nil, isDate) < 0)
	if l.has(colEventID) || hasDates || startHasDate {
		return
	}

	fix := &Flag{Name: FlagColumn, Value: "HEADING=date"}
	if at := l.find(nil, isDate); at >= 0 {
		fix = l.suggest(at, colDate)
	} else if at := l.find(nil, isWrittenEventID); at >= 0 {
		fix = l.suggest(at, colEventID)
	} else if at := l.findID(); at >= 0 && l.hasBookings() {
		fix = l.suggest(at, colEventID)
	}

	cause := fmt.Sprintf("the header has %s, but neither a column eventID nor a column date: add one, or name it with %s",
		listCells(l.cells), fix)
	if fix.Why == "" {
		fix = nil
	}
	l.refuse(fix, "%s", cause)
}

func (l *layout) profileOf(c column) *profile { return &l.profiles[l.index[c]] }

// findCustomers returns the column that makes a table without customers look like a guest list, or -1. A guest
// alone is no sign in a programme, which has dates.
func (l *layout) findCustomers() int {
	if l.hasBookings() {
		return -1
	}

	// Once the user has said that a column is not the customer, these are events.
	for i, meaning := range l.meanings {
		if meaning.standing == mapped && likeCustomer.MatchString(foldName(l.cells[i].text)) {
			return -1
		}
	}

	onlyIDs := l.has(colEventID) && !l.has(colDate) && !l.has(colStartTime) && !l.has(colCapacity)
	found := -1
	for _, i := range l.unread() {
		name := foldName(l.cells[i].text)
		match := likeCustomer.FindStringSubmatch(name)
		isKey := match != nil && (match[1] != "" && match[1] != "name" || strings.Contains(l.cells[i].text, "#"))
		isPerson := match != nil || name == "email" || name == "emailaddress"

		switch {
		case l.profiles[i].mostly(isCustomerID), isKey && !l.has(colCapacity):
			return i
		case isPerson && onlyIDs && found < 0:
			found = i
		}
	}
	return found
}

// findID returns a column that may have the owner's IDs of the events, or -1. Numbers of rows are the last choice.
func (l *layout) findID() int {
	found := -1
	for _, i := range l.unread() {
		values := &l.profiles[i]
		if !likeID.MatchString(foldName(l.cells[i].text)) {
			continue
		}

		if values.numbered < len(values.samples) {
			return i
		}
		if found < 0 {
			found = i
		}
	}
	return found
}

// suggestions returns flags for the values that a table of events seems to have under unknown headings.
func (l *layout) suggestions() (flags []Flag) {
	if l.hasBookings() {
		return nil
	}

	var taken []int
	try := func(c column, like *regexp.Regexp, test func(string) bool) bool {
		at := l.find(like, test, taken...)
		if at >= 0 {
			taken, flags = append(taken, at), append(flags, *l.suggest(at, c))
		}
		return at >= 0
	}
	isClock := func(text string) bool { return isTime(text) && !isNumber(text) && !strings.Contains(text, ".") }

	if !l.has(colEndTime) && !l.has(colEndDate) && !l.has(colDuration) {
		try(colEndTime, likeEnd, isTime)
		try(colEndDate, likeEnd, isDate)
	}
	datesHaveTimes := l.has(colDate) && l.profileOf(colDate).mostly(isTime)
	if !l.has(colStartTime) && !l.has(colSlot) && !l.has(colEventID) && !datesHaveTimes {
		try(colStartTime, nil, isClock)
	}
	if !l.has(colCapacity) {
		try(colCapacity, likeCapacity, isNumber)
	}
	if !l.has(colDescription) {
		try(colDescription, likeDescription, isPhrase)
	}

	mayChange := !l.has(colVenue) || l.meanings[l.index[colVenue]].standing != mapped
	hasVenues := l.has(colVenue) && 2*l.profileOf(colVenue).filled > l.rows
	fuller := l.find(likeVenue, isPhrase, taken...)
	if mayChange && !hasVenues && fuller >= 0 && 2*l.profiles[fuller].filled > l.rows {
		try(colVenue, likeVenue, isPhrase)
	}

	if !l.has(colTitle) && !try(colTitle, likeTitle, isPhrase) && !l.has(colEventID) {
		try(colTitle, nil, isPhrase)
	}
	return flags
}

// noteIgnored names the columns that are not read, and shows how to read them.
func (r *Reading) noteIgnored(l *layout) {
	var quoted []string
	for i, c := range l.cells {
		unasked := l.meanings[i].standing != mapped && foldName(c.text) != foldName(causeHeading)
		if filled(c) && unasked && !slices.Contains(l.index[:], i) {
			quoted = append(quoted, Excerpt(c.trimmed()))
		}
	}
	if len(quoted) > 0 {
		r.note("ignoring columns: %s", strings.Join(quoted, ", "))
	}

	suggestions := l.suggestions()
	for _, flag := range suggestions {
		r.note("%s %s", &flag, flag.Why)
	}
	r.Suggestions = append(r.Suggestions, suggestions...)

	unread := l.unread()
	at := l.findID()
	switch {
	case at >= 0 && !l.has(colEventID) && !l.hasBookings() && r.options.HasCatalogue():
		flag := l.suggest(at, colEventID)
		r.note("the column %s (%s) names the events only with %s", Excerpt(l.heading(at)), l.profiles[at].examples(), flag)
		if values := &l.profiles[at]; !values.repeats && values.mostly(isBareEventID) {
			r.IDFlag = flag
		}
	case len(suggestions) == 0 && len(unread) > 0:
		// The console hides this note, and knows it by the words "to read such a column".
		r.note("%s; to read such a column, say what it holds: %s", l.listValues(unread), l.exampleFor(unread[0]))
	}
}

// exampleFor shows how an unread column is given a meaning. It never names one that another column has, because
// following it would then overwrite that column's values.
func (l *layout) exampleFor(index int) string {
	for _, c := range []column{colTitle, colVenue, colDescription} {
		if !l.has(c) && !l.hasBookings() {
			return fmt.Sprintf("for example, %s reads it as the %s", l.flag(index, c, ""), c)
		}
	}
	return fmt.Sprintf("give --column HEADING=MEANING; if it is not needed, %s ends this note", l.flag(index, colIgnored, ""))
}

// listValues shows the first value of the first few columns.
func (l *layout) listValues(indexes []int) string {
	const listed = 4

	var values []string
	for _, i := range indexes[:min(len(indexes), listed)] {
		values = append(values, fmt.Sprintf("%s has %s", l.heading(i), Excerpt(l.profiles[i].samples[0])))
	}
	return strings.Join(values, ", ")
}
