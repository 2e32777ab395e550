package sheet

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"dems/internal/field"
	"dems/internal/importing/sheet/when"
)

// layout says where a table has which column.
type layout struct {
	*table
	meanings   []heading        // of the header's cells
	folded     []string         // the header's cells: see foldName
	index      [columnCount]int // of each column's cell; -1 if the table lacks it, or a flag overrules it
	given      Values
	chosen     map[int][]string // see findChosen
	statuses   []statusColumn
	gates      []gate // of a table of events, as are the next two
	prices     []priceColumn
	isRemark   []bool // see findRemarks
	bookings   bool
	placeParts []int // the columns that --column maps to place, in the order of those flags
	// insteadOfNames is the advice for a column of customers that has names or email addresses, or nil.
	insteadOfNames *Flag
	opIndex        int // of the column op, or -1
	weekdayIndex   int // see findWeekdays
	// The header is that of an export, so every value means what it says.
	exported bool
	problems []*Problem // of the header
	notes    []string

	people      []personHeading // of the header's cells
	contacts    contactColumns  // empty without Options.Contacts
	guests      contactColumns  // like contacts, but also without Options.Contacts
	personal    []int           // all columns in guests
	identifying []int           // the address and the whole name, from which a new list generates its IDs
	questions   []*Problem      // about the columns of contacts; empty without Options.Contacts
	mapsEmails  bool            // a flag selects the columns of addresses
	hashed      []int           // the columns from which IDs are generated
	hasNumbers  bool            // the column of customers has the numbers of another system; see OthersNumber
	// exportedNames is the column of names if DEMS has exported this guest list, and otherwise -1.
	exportedNames int
	// eventsHavePeople says that the table is read as events, although it has names or addresses.
	eventsHavePeople bool

	hinted [columnCount]when.Order // the date order in the heading, as in "Date (dd/mm/yyyy)"
	inUTC  [columnCount]bool       // the heading says so
	unit   time.Duration           // that the heading of the duration names

	ignoring [columnCount]*Flag // the flag that leaves each column out
	isUnfit  [columnCount]bool  // the column is optional, and most of its values cannot be read
}

func newLayout(t *table, options *Options) *layout {
	l := &layout{table: t, meanings: options.Columns.meaningsIn(t.cells), exported: isExportHeader(t.cells)}
	l.given, l.chosen = options.Values, findChosen(t.cells, options.Choices)
	for _, c := range t.cells {
		l.folded = append(l.folded, foldName(c.text))
		l.people = append(l.people, readPersonHeading(c.text))
	}
	l.opIndex = l.headed("op")
	l.exportedNames = l.findExportedNames()
	l.mapContactColumns(options)

	isMappedPerson := func(h heading) bool { return h.column == colPerson && h.standing == mapped }
	l.bookings = l.gives(colCustomer) || l.given[colPerson] != "" || slices.ContainsFunc(l.meanings, isMappedPerson)
	lacksIDs := false
	if !l.bookings && (len(l.contacts.all()) > 0 || l.isGuestList()) {
		l.bookings = true
		lacksIDs = !l.findCustomers()
	}
	if l.bookings && l.given[colCapacity] != "" {
		l.given[colSeats], l.given[colCapacity] = l.given[colCapacity], ""
	}
	l.findPlaces(options)
	l.findTicketTypes()
	l.weighHeadings()
	if !l.bookings {
		l.findGates(options)
		l.findPrices(options)
	}

	for c := range columnCount {
		l.index[c] = -1
		if !l.isOverruled(c, options) && !l.isCombined(c) {
			l.index[c] = l.choose(c)
		}
		if l.index[c] >= 0 {
			l.readHint(c)
			l.ignoring[c] = l.flag(l.index[c], colIgnored, "leaves out a column that cannot be read")
			l.isUnfit[c] = slices.Contains(optionalColumns, c) && !l.exported && !l.profiles[l.index[c]].fits(c)
		}
	}

	l.weekdayIndex = l.findWeekdays()
	l.hasNumbers = l.findNumbers(options)
	l.hashed = l.findHashed()
	l.adviseAgainstNames()

	// A column of order IDs that is read as the customer also remains the order ID.
	if at := l.index[colCustomer]; at >= 0 && !l.has(colOrder) {
		if own, _ := knownHeading(l.cells[at].text); own.column == colOrder {
			l.index[colOrder] = at
		}
	}

	for i, meaning := range l.meanings {
		if meaning.column == colStatus && l.index[colStatus] >= 0 && l.chosen[i] == nil {
			l.statuses = append(l.statuses, l.newStatusColumn(i))
		}
	}

	if l.bookings {
		l.findContactColumns(options)
		l.warnOfIgnoredAnswers()
	} else {
		l.eventsHavePeople = l.hasPeople(l.findGuestClues())
		l.isRemark = l.findRemarks(options)
		l.askWhetherGuests()
	}

	l.guests = l.contacts
	l.personal = l.contacts.all()
	l.identifying = l.findIdentifying()
	if lacksIDs {
		l.askForPeople()
	}
	l.warnOfSharedIDs()
	if !options.Contacts {
		l.contacts = contactColumns{}
	}
	return l
}

func (l *layout) note(format string, arguments ...any) { addNote(&l.notes, format, arguments...) }

// isOverruled reports whether a flag makes the column c unnecessary, so that it is not read.
func (l *layout) isOverruled(c column, options *Options) bool {
	namesEvent := slices.Contains([]column{colTitle, colVenue, colDate, colStartTime, colSlot, colCity}, c)
	return l.given[c] != "" || c == colYear && options.Year != 0 || namesEvent && l.bookings && l.given[colEventID] != ""
}

// isCombined reports whether all columns with the meaning c are read together, so that l.index has none of them.
func (l *layout) isCombined(c column) bool {
	return !l.bookings && (c == colPaid || c == colCancelled || c == colActive)
}

// gives reports whether a heading or --set provides any of columns.
func (l *layout) gives(columns ...column) bool {
	return slices.ContainsFunc(columns, func(c column) bool {
		return l.given[c] != "" || slices.ContainsFunc(l.meanings, func(h heading) bool { return h.column == c })
	})
}

func (l *layout) has(c column) bool { return l.index[c] >= 0 || l.given[c] != "" }

func (l *layout) hasBookings() bool { return l.bookings }

// isRead reports whether the column at index is accounted for: it is read, or deliberately ignored.
func (l *layout) isRead(index int) bool {
	c := l.meanings[index].column
	isOneOfSeveral := (c == colStatus || c == colCompanions) && l.index[c] >= 0 || l.isCombined(c) && l.given[c] == ""
	isExplained := l.meanings[index].standing == mapped || l.chosen[index] != nil || l.folded[index] == foldName(causeHeading)
	return isOneOfSeveral || isExplained || slices.Contains(l.index[:], index) || l.contacts.meaningOf(index) != ""
}

// headed returns the index of the column with a folded heading, or -1.
func (l *layout) headed(name string) int { return slices.Index(l.folded, name) }

// name returns a column's heading as the file has it.
func (l *layout) name(c column) string {
	switch {
	case l.given[c] != "":
		return fmt.Sprintf("%s (from --set)", c)
	case !l.has(c):
		return c.String()
	}
	return l.heading(l.index[c])
}

func (t *table) heading(index int) string {
	return cmp.Or(oneLine(t.cells[index].text), columnLetters(index))
}

// weighHeadings corrects the meaning of each heading in view of its column's values and of the other headings.
func (l *layout) weighHeadings() {
	bookings := l.bookings
	dated := l.gives(colDate, colStartTime)
	titled := l.gives(colTitle)
	fromSched := l.headed("eventkey") >= 0
	formStart := l.findFormStart()

	for i := range l.meanings {
		meaning := &l.meanings[i]
		values := &l.profiles[i]
		name := l.folded[i]
		if bookings {
			*meaning = l.inBookings(i)
		}
		if meaning.standing == mapped {
			continue
		}

		if i+1 < len(l.folded) && name == "de" && l.folded[i+1] == "a" && l.meanings[i+1].standing != mapped && !bookings { // De, À
			*meaning = heading{column: colStartTime, standing: usual}
			l.meanings[i+1].column = colEndTime
		}

		onlyDates := values.mostly(isDate) && !slices.ContainsFunc(values.samples, isTime)
		hasNames := values.filled > 0 && !values.mostly(isCode) && !(titled && values.mostly(bareEventID.MatchString))

		switch {
		case bookings && i == formStart:
			meaning.column = colIgnored
		case name == "event" && dated && hasNames:
			*meaning = heading{column: colTitle, standing: usual}
		case name == "subject" && fromSched: // in an export from Sched, it is a keyword
			meaning.standing = usual
		case meaning.column == colStartTime && onlyDates:
			meaning.column, meaning.standing = colDate, usual
		case meaning.column == colEndTime && onlyDates && !bookings:
			meaning.column, meaning.standing = colEndDate, usual
		case (name == "days" || name == "jours") && !values.mostly(isNumber): // they are dates, or days of the week
			meaning.column = colIgnored
		case meaning.column == colSlot && values.mostly(isTime):
			*meaning = heading{column: colStartTime, standing: usual}
		case slices.Contains(partyColumns, meaning.column) && !bookings,
			name == "order" && !values.mostly(isCode),                         // it may be a food order
			name == "state" && !slices.ContainsFunc(values.samples, isStatus): // it may be part of an address
			meaning.column = colIgnored
		}
	}
}

// choose returns the index of the header cell from which the column c is read, or -1. If two qualify, such as Venue and
// Room, the user must choose. There are exceptions: an empty column is passed over, Day next to Date is the day of the
// week, and Event or Customer next to an ID is a name.
func (l *layout) choose(c column) int {
	var candidates []int
	for i, meaning := range l.meanings {
		if meaning.column == c && (meaning.standing != usual || l.profiles[i].fits(c) || l.insists(i)) {
			candidates = append(candidates, i)
		}
	}

	prefer := func(better func(index int) bool) {
		if slices.ContainsFunc(candidates, better) {
			candidates = slices.DeleteFunc(candidates, func(i int) bool { return !better(i) })
		}
	}
	prefer(func(i int) bool { return l.meanings[i].standing == mapped })
	prefer(func(i int) bool { return l.profiles[i].filled > 0 })
	if c == colDate {
		prefer(func(i int) bool { return l.profiles[i].fits(c) })
	}
	if c == colSeats { // Nombre does not say what it counts
		prefer(func(i int) bool { return !l.says(i, likeNumber) })
	}
	prefer(func(i int) bool { return l.meanings[i].standing == fixed })
	if len(candidates) == 0 {
		return -1
	}

	slices.SortStableFunc(candidates, func(a, b int) int { return l.meanings[a].rank - l.meanings[b].rank })
	first := l.meanings[candidates[0]]
	if c == colDate || c == colEventID || c == colCustomer {
		prefer(func(i int) bool { return l.meanings[i].rank == first.rank })
	}

	// A guest list with event IDs does not need the title or the venue, so two such columns are no reason to reject it.
	mayBeSeveral := c == colPerson || c == colPlace && first.standing == mapped || c == colStatus || c == colCompanions
	isMinor := first.standing == usual || mayBeSeveral || (c == colTitle || c == colVenue) && l.hasBookings()
	allEmpty := l.rows > 0 && l.profiles[candidates[0]].filled == 0
	if len(candidates) > 1 && !isMinor && !allEmpty {
		l.refuseDoubled(c, candidates)
	}
	return candidates[0]
}

// insists reports whether the column at index is read even if its values do not fit its meaning. Ignoring a quantity
// would book one seat for each row, and in an export, None may be an order ID.
func (l *layout) insists(index int) bool {
	c := l.meanings[index].column
	isBesidePlan := c == colBlocked && l.has(colPlan)
	isQuantity := c == colSeats && (l.meanings[index].rank == 0 || slices.ContainsFunc(l.profiles[index].samples, beginsWithCount))
	return l.exported || isBesidePlan || c == colCompanions || c == colStatus && !l.bookings || isQuantity
}

// refuseDoubled names the columns that give the same value. It advises one only if the choice cannot change
// seats or dates.
func (l *layout) refuseDoubled(c column, candidates []int) {
	kept := candidates[0]
	if c == colVenue { // the room tells events apart, and the building does not
		kept = slices.MaxFunc(candidates, func(a, b int) int {
			return cmp.Or(l.profiles[a].filled-l.profiles[b].filled, len(l.profiles[a].samples)-len(l.profiles[b].samples))
		})
	}

	for _, other := range candidates {
		if other == kept {
			continue
		}

		left, right := min(kept, other), max(kept, other)
		answers := []Flag{
			*l.flag(other, colIgnored, fmt.Sprintf("takes the %s from %s", c, Excerpt(l.heading(kept)))),
			*l.flag(kept, colIgnored, fmt.Sprintf("takes the %s from %s", c, Excerpt(l.heading(other)))),
		}
		way := "leave one out with " + answers[0].String()
		if c == colSeats { // they may count different guests
			answers = slices.Insert(answers, 0, *l.flag(other, colCompanions, "adds up the two columns"))
			way = fmt.Sprintf("%s, as in %s, or %s", addingColumns, &answers[0], way)
		}

		problem := l.ask(answers, "the columns %s (%s) and %s (%s) both give the %s: one has %s, the other %s; %s",
			Excerpt(l.heading(left)), columnLetters(left), Excerpt(l.heading(right)), columnLetters(right), c,
			l.profiles[left].examples(), l.profiles[right].examples(), way)
		if slices.Contains(textColumns, c) || slices.Equal(l.profiles[kept].samples, l.profiles[other].samples) {
			problem.Fix = &answers[0]
		}
	}
}

func (l *layout) refuse(fix *Flag, format string, arguments ...any) {
	location := Location{Sheet: l.sheet, Row: l.number}
	l.problems = append(l.problems, &Problem{Location: location, Cause: fmt.Sprintf(format, arguments...), Fix: fix})
}

// ask adds a problem of the header that any of answers settles. None of them is advised.
func (l *layout) ask(answers []Flag, format string, arguments ...any) *Problem {
	l.refuse(nil, format, arguments...)
	problem := l.problems[len(l.problems)-1]
	problem.Answers = answers
	return problem
}

// flag returns the --column flag that maps the column at index to c.
func (l *layout) flag(index int, c column, why string) *Flag {
	return &Flag{Name: FlagColumn, Value: newMapping(l.key(index), c).String(), Why: why}
}

// key returns what names a column in a mapping: its heading, or its letters if that is not unique.
func (t *table) key(index int) string {
	m := newMapping(t.heading(index), colIgnored)
	if !slices.Equal(m.find(t.cells), []int{index}) || strings.ContainsFunc(m.heading, isControl) || strings.Contains(m.heading, "=") {
		return columnLetters(index)
	}
	return m.heading
}

// dateHint matches the hint of a date that ends with the year. Its group matches if the day is first.
var dateHint = regexp.MustCompile(`^.(?:(d)+[^a-z]*m+|m+[^a-z]*d+)[^a-z]*y`)

// readHint reads what the end of a heading says about the values.
func (l *layout) readHint(c column) {
	hint := strings.ToLower(formatHint.FindString(l.cells[l.index[c]].text))
	word := strings.TrimPrefix(strings.TrimPrefix(strings.Trim(hint, "()[]_. "), "in "), "en ")

	l.inUTC[c] = namesUTC(word)
	if c == colDuration {
		l.unit = when.Unit(word)
		if name := l.folded[l.index[c]]; strings.HasSuffix(name, "days") || strings.HasSuffix(name, "jours") {
			l.unit = when.Day
		}
	}

	match := dateHint.FindStringSubmatch(hint)
	switch {
	case match == nil:
	case match[1] != "":
		l.hinted[c] = when.DayFirst
	default:
		l.hinted[c] = when.MonthFirst
	}
}

// field returns the entry of field.Table for c, which must be one of the fields of events.
func (c column) field() *field.Field { return &field.Table[c-colDetails] }
