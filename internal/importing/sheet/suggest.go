package sheet

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"dems/internal/importing/sheet/when"
)

// These match the folded headings that may stand for a column. Such a heading is never read without a flag.
var (
	likeTitle = regexp.MustCompile(`tit(?:le|re|el|ul|ol)|artist|^bands?$|^acts?$|perform|lineup|headlin|film|movie|` +
		`^show|^play$|production|concert|konzert|stuck|voorstelling|topic|^talk|^class$|course|^what$|program|` +
		`name$|^nom|^event`)
	likeVenue = regexp.MustCompile(`venue|locat|room|place|hall|stage|scene|buhne|library|bibliot|branch|cinema|kino|` +
		`theat|^space$|screen$|auditor|salle|lieu|(?:^|[^p])ort$|sala|lugar`)
	likeDescription = regexp.MustCompile(`desc|beschr|abstract|synops|blurb`)
	likeCapacity    = regexp.MustCompile(`capac|^max|seats$|limit$|jauge|places(?:max|dispo)|^(?:nb|nbre)(?:de)?places`)
	likeTickets     = regexp.MustCompile(`^(?:tickets|billets|nombre|nbre|nb|qty|quantity|quantite|spaces|spots)$`)
	likeEnd         = regexp.MustCompile(`^end|end$|ende|fin|slut|konec|koniec|^till?$|jusqu|until|cloture|lastd|dernier`)
	likePeriod      = regexp.MustCompile(`^(?:week(?:day)?|dayof(?:the)?week|matchday|semaine|wochen?(?:tag)?|semana|settimana)$`)
	likeID          = regexp.MustCompile(`^(?:id|key|uid|uuid|guid|code|slug|identifiant)$`)
	// likeKey matches more headings, which count only where nothing else tells rows apart.
	likeKey    = regexp.MustCompile(`(?:id|key|code|kod|nr|no|ref|num\pL*|identifi\pL*|kennung|codi[cg]\pL*)$|^(?:id|n°|cod|num)`)
	anyHeading = regexp.MustCompile(`.`)

	// likeRecord matches the headings of columns about the row itself, or about something else than the event.
	likeRecord = regexp.MustCompile(`updat|creat|modif|stamp|stempel|horodat|temporal|scrap|publi|remind|regist|deadline|cancel|door|` +
		`ajour|ajout|added|inscri|portes|ouverture|vente|sales?(?:end|start)|^age|m(?:in|ax)age|` +
		`(?:first|last|user|file|speaker|contact|owner)name|(?:event|venue|room|space|speaker)id$|` +
		`order|purchas|bestell|joined|rsvp|birth|submit|checkin|paid|url|link|image|type|categor|price|town|^city|ville|addres|` +
		`state(?:name|code)?$|status|countr|county|provinc|region|cityname$|organi[sz]|sponsor|(?:day|month|host)name|` +
		`(?:promoter|teacher|instructor|tutor|leader|manager|staff|department)name`)
)

// unread returns the indexes of the columns with values that nothing is known about.
func (l *layout) unread() (indexes []int) {
	for i := range l.meanings {
		if l.profiles[i].filled > 0 && !l.isRead(i) {
			indexes = append(indexes, i)
		}
	}
	return indexes
}

// find returns the first unread column that is not in taken, whose heading matches like, and most of whose values pass
// test. like may be nil. It returns -1 if there is none.
func (l *layout) find(like *regexp.Regexp, test func(string) bool, taken ...int) int {
	for _, i := range l.unread() {
		name := l.folded[i]
		matches := (like == nil || like.MatchString(name)) && !likeRecord.MatchString(name)
		isOfVenue := like == likeTitle && likeVenue.MatchString(name) && strings.HasSuffix(name, "name")
		if matches && !isOfVenue && l.profiles[i].mostly(test) && !slices.Contains(taken, i) {
			return i
		}
	}
	return -1
}

// suggest returns the flag that reads an unread column.
func (l *layout) suggest(index int, c column) *Flag {
	return l.flag(index, c, fmt.Sprintf("reads %s as the %s", l.profiles[index].examples(), c))
}

// checkComplete rejects a table that does not say which events it is about, or whose columns leave questions open.
func (l *layout) checkComplete(options *Options) {
	l.checkChosen()
	l.checkDated(options)
	l.checkDays()
	switch {
	case len(l.problems) > 0 || options.Columns.ignoresOthers():
	case l.hasBookings():
		l.checkUnread(options)
	default:
		l.checkUnreadOfEvents()
	}
}

func (l *layout) checkDated(options *Options) {
	startHasDate := l.has(colStartTime) && (l.rows == 0 || slices.ContainsFunc(l.profileOf(colStartTime).samples, isDate))
	hasDates := l.has(colDate) && (l.profileOf(colDate).fits(colDate) || l.has(colMonth) || l.find(nil, isDate) < 0)
	if at := l.index[colDate]; at >= 0 && l.profiles[at].mostly(isDayName) && !l.has(colMonth) {
		hasDates = false
	}
	if l.hasBookings() && l.index[colDate] >= 0 && !l.profileOf(colDate).mostly(isTime) {
		hasDates = hasDates && (l.has(colStartTime) || l.has(colSlot) || l.has(colTitle))
	}
	if l.has(colEventID) || hasDates || startHasDate {
		return
	}

	if l.isLikePlan() {
		l.refuse(nil, "the header has %s, so this seems to be a seating plan: read it with demsctl plan put ID "+
			"FILE, or upload it as a plan; events need an eventID or date column", listCells(l.cells))
		return
	}

	// In a guest list, a date under an unknown heading is more likely that of the order than of the event.
	var fix *Flag
	if at := l.find(nil, isDate); at >= 0 && !l.hasBookings() {
		fix = l.suggest(at, colDate)
	} else if at := l.find(nil, isWrittenEventID); at >= 0 {
		fix = l.suggest(at, colEventID)
	} else if l.hasBookings() {
		fix = eventFlag(options)
	} else {
		fix = &dateFlag
	}

	if title := l.findTitleAmongNames(); title >= 0 && len(l.identifying) > 0 {
		var asGuests []Flag
		for _, i := range l.identifying {
			asGuests = append(asGuests, *l.personFlag(i))
		}
		l.problems = nil // they assume that the rows are guests
		l.ask([]Flag{
			together(asGuests, "reads each row as a guest, who is identified by these columns"),
			*l.flag(title, colTitle, "makes each row a public event, with this column as its title"),
		}, "the column %s suggests a guest list, but the rows may also be events", Excerpt(l.heading(title)))
		return
	}
	if l.hasBookings() && l.index[colDate] >= 0 {
		l.refuse(fix, "the column %s does not say which event of its day these guests are for: add an eventID column, or pass %s",
			Excerpt(l.name(colDate)), fix)
		return
	}
	l.refuse(fix, "the header has %s, but no eventID or date column: add one, or pass %s", listCells(l.cells), fix)
}

// findTitleAmongNames returns the column, such as Name, that would have the titles if a guest list with dates were a
// programme. It returns -1 if there is none.
func (l *layout) findTitleAmongNames() int {
	if !l.hasBookings() || l.index[colDate] < 0 || l.has(colCustomer) || l.has(colPerson) {
		return -1
	}
	return slices.Index(l.people, personHeading{part: partBare})
}

func eventFlag(options *Options) *Flag {
	return &Flag{Name: FlagSet, Value: "event=" + eventBlank, Why: "specify the event that this guest list is " +
		"for; demsctl export events lists them",
		StandIn: fmt.Sprintf("event=seminar/%sM010100", options.User.City)}
}

var dateFlag = Flag{Name: FlagSet, Value: "date=" + dateBlank, Why: "specify the date of these events", StandIn: "date=2000-01-01"}

// checkDays refuses to put the rows of several days, such as Friday and Saturday, on the one date that is set.
func (l *layout) checkDays() {
	at := l.columnMeaning(colDate)
	if periods := l.columnsLike(likePeriod); at < 0 && len(periods) > 0 {
		at = periods[0]
	}
	if at < 0 || l.given[colDate] == "" || l.isRead(at) || len(l.profiles[at].samples) == 1 || l.profiles[at].mostly(isDate) {
		return
	}

	fix := l.choiceFlag(at, l.profiles[at].samples[:1], "selects one day; import each of the others with its own "+
		"date: "+l.countValues(at))
	l.refuse(fix, "the column %s has several days, %s: choose one with --only", Excerpt(l.heading(at)), l.countValues(at))
}

var numberedDay = regexp.MustCompile(`(?i)^(?:day|jour|tag) ?\d$`)

// isDayName reports whether a value names a day without its date.
func isDayName(text string) bool {
	_, err := when.ParseSpan(text, 0)
	return errors.Is(err, when.ErrWeekday) || numberedDay.MatchString(text)
}

// profileOf returns the profile of a column that the table has.
func (l *layout) profileOf(c column) *profile {
	if l.given[c] == "" {
		return &l.profiles[l.index[c]]
	}
	return &profile{filled: l.rows, samples: []string{l.given[c]}}
}

// findID returns an unread column whose heading matches like and that may have the user's IDs for the rows, or -1. A
// column that merely counts 1, 2, 3 is the last choice.
func (l *layout) findID(like *regexp.Regexp) int {
	found := -1
	for _, i := range l.unread() {
		values := &l.profiles[i]
		if !like.MatchString(l.folded[i]) || like != likeID && (values.repeats || values.filled < l.rows || !values.mostly(isKey)) {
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

// isClock reports whether a value is a time of day, and can be nothing else.
func isClock(text string) bool {
	return !strings.Contains(text, ".") && !isNumber(text) && isTime(text)
}

func isKey(text string) bool {
	return isBareEventID(text) && isCode(text) && (isNumber(text) || !isDate(text) && !isTime(text))
}

// checkUnreadOfEvents asks about the unread columns that may say when the events are, or how many seats they have.
func (l *layout) checkUnreadOfEvents() {
	var taken []int
	ask := func(c column, like *regexp.Regexp, test func(string) bool) {
		at := l.find(like, test, taken...)
		isAdvised := at >= 0
		for _, i := range l.unread() {
			values := &l.profiles[i]
			isUnfit := l.meanings[i].column == c && values.mostly(hasDigit)
			followsDate := c == colEndDate && i > 0 && i-1 == l.index[colDate] && !likeRecord.MatchString(l.folded[i]) && values.mostly(test)
			if at < 0 && (isUnfit || followsDate) && !slices.Contains(taken, i) {
				at = i
			}
		}
		if at < 0 {
			return
		}

		taken = append(taken, at)
		answers := []Flag{*l.suggest(at, c), *l.flag(at, colIgnored, "leaves out the column")}
		problem := l.ask(answers, "the column %s may have the %s of the events", Excerpt(l.heading(at)), c)
		if isAdvised {
			problem.Fix = &answers[0]
		}
	}

	if !l.has(colEndTime) && !l.has(colDuration) {
		ask(colEndTime, likeEnd, isTime)
	}
	if !l.has(colEndDate) && !(l.has(colEndTime) && l.profileOf(colEndTime).mostly(isDate)) {
		ask(colEndDate, likeEnd, isDate)
	}
	datesHaveTimes := l.has(colDate) && l.profileOf(colDate).mostly(isTime)
	if !l.has(colStartTime) && !l.has(colSlot) && !l.has(colEventID) && !datesHaveTimes {
		ask(colStartTime, nil, isClock)
	}
	if !l.has(colCapacity) && !l.has(colPlan) {
		ask(colCapacity, likeCapacity, isCount)
	}
	if at := l.find(likeTickets, isNumber, taken...); at >= 0 && !l.has(colCapacity) {
		l.ask([]Flag{*l.suggest(at, colCapacity), *l.suggest(at, colPaid), *l.flag(at, colIgnored, "leaves out the column")},
			"the column %s may have the capacity of the events, or their prices", Excerpt(l.heading(at)))
	}
}

// suggestions returns flags for the texts that a table of events seems to have under unknown headings.
func (l *layout) suggestions() (flags []Flag) {
	if l.hasBookings() {
		return nil
	}

	var taken []int
	try := func(c column, like *regexp.Regexp, test func(string) bool) {
		if at := l.find(like, test, taken...); at >= 0 {
			taken, flags = append(taken, at), append(flags, *l.suggest(at, c))
		}
	}

	if !l.has(colDescription) {
		try(colDescription, likeDescription, isPhrase)
	}

	mayChange := l.index[colVenue] < 0 || l.meanings[l.index[colVenue]].standing != mapped
	hasVenues := l.has(colVenue) && 2*l.profileOf(colVenue).filled > l.rows
	fuller := l.find(likeVenue, isPhrase, taken...)
	if mayChange && !hasVenues && fuller >= 0 && 2*l.profiles[fuller].filled > l.rows {
		try(colVenue, likeVenue, isPhrase)
	}

	if !l.has(colTitle) {
		try(colTitle, likeTitle, isPhrase)
	}
	return flags
}

// noteIgnored names the columns that are not read, and shows how to read them.
func (r *Reading) noteIgnored(l *layout) {
	var quoted []string
	for i, c := range l.cells {
		if filled(c) && !l.isRead(i) && i != l.weekdayIndex {
			quoted = append(quoted, Excerpt(c.trimmed()))
		}
	}
	if len(quoted) > 0 {
		r.note("ignoring columns: %s", strings.Join(quoted, ", "))
	}

	if codes := l.columnsLike(likeBarcode); l.hasBookings() && len(codes) > 0 {
		r.note("the codes in the column %s will not be accepted at the door: "+
			"guests need their tickets from DEMS", Excerpt(l.heading(codes[0])))
	}

	suggestions := l.suggestions()
	for _, flag := range suggestions {
		r.note("%s %s", &flag, flag.Why)
	}
	r.Suggestions = append(r.Suggestions, suggestions...)

	// Do not advise ignoring the weekday column, because that would turn off checkWeekday. Do not quote names.
	unread := slices.DeleteFunc(l.unread(), func(index int) bool { return index == l.weekdayIndex || slices.Contains(l.personal, index) })
	lacksCategory := l.hasBookings() && !l.has(colCategory)
	r.LacksCategory = r.LacksCategory || lacksCategory
	if kinds := l.columnsLike(likeCategory); lacksCategory && len(kinds) > 0 {
		r.CategoryFlag = l.suggest(kinds[0], colCategory)
	}

	if at := l.index[colEventID]; l.hasBookings() && at >= 0 && len(l.profiles[at].samples) == 1 && !l.profiles[at].mostly(isWrittenEventID) {
		r.EventFlag = eventFlag(&r.options)
	}

	if at := l.find(nil, isDate); at >= 0 && !l.has(colDate) {
		r.DateFlag = l.suggest(at, colDate)
	} else if !l.has(colDate) && l.has(colStartTime) && !l.profileOf(colStartTime).mostly(isDate) {
		r.DateFlag = &dateFlag
	}

	takesID := !l.has(colEventID) && !l.hasBookings()
	for _, like := range []*regexp.Regexp{likeID, likeKey, anyHeading} {
		at := l.findID(like)
		if takesID && at >= 0 && r.IDFlag == nil && !l.profiles[at].repeats && l.profiles[at].mostly(isBareEventID) {
			r.IDFlag = l.suggest(at, colEventID)
		}
	}

	switch at := l.findID(likeID); {
	case at >= 0 && takesID:
		r.note("the column %s (%s) identifies the events only with %s",
			Excerpt(l.heading(at)), l.profiles[at].examples(), l.suggest(at, colEventID))
	case len(suggestions) == 0 && len(unread) > 0:
		// The console hides this note, and knows it by the words "to read such a column".
		r.note("%s; to read such a column, say what it contains with --column HEADING=MEANING; if it is not "+
			"needed, %s hides this note",
			l.listValues(unread, r.options.HidesNames), l.flag(unread[0], colIgnored, ""))
	}
}

// listValues shows the first value of the first few columns.
func (l *layout) listValues(indexes []int, hidesNames bool) string {
	const listed = 4

	var values []string
	for _, i := range indexes[:min(len(indexes), listed)] {
		sample := l.profiles[i].mask.sample(l.profiles[i].samples[0])
		if hidesNames && l.hasBookings() { // any column of a guest list may have names
			sample = Initials(sample)
		}
		values = append(values, fmt.Sprintf("%s has %s", l.heading(i), Excerpt(sample)))
	}
	return strings.Join(values, ", ")
}
