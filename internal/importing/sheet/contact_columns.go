package sheet

import (
	"regexp"
	"slices"
	"strings"
	"unicode"

	"dems/internal/program/input"
)

// A column has these meanings in addition to its ordinary one, because the same cell can also generate the guest's ID.
const (
	meaningName  = "guestName"
	meaningEmail = "email"
)

// contactMapping is a value of --column that selects a column of names or addresses.
type contactMapping struct {
	Mapping // only its heading is used
	meaning string
}

// parseContactMapping parses a value of --column, such as Teilnehmer=guestName. found is false for other meanings.
func parseContactMapping(text string) (m contactMapping, found bool) {
	heading, typed, hasMeaning := strings.CutLast(text, "=")
	if !hasMeaning || input.Trim(heading) == "" {
		return m, false
	}

	for _, meaning := range []string{meaningName, meaningEmail} {
		if foldName(typed) == foldName(meaning) {
			return contactMapping{newMapping(input.Trim(heading), colIgnored), meaning}, true
		}
	}
	return m, false
}

// contactColumns are the columns of a guest list that have names and addresses, the best first. A row uses the first
// that it fills in, as exports have the buyer's name in every row, but an attendee's only in some.
type contactColumns struct {
	names  [][]int // each has the parts of one name, in the order in which they are written
	emails []int
}

func (c *contactColumns) all() []int { return append(slices.Concat(c.names...), c.emails...) }

// meaningOf returns meaningName, meaningEmail or "".
func (c *contactColumns) meaningOf(index int) string {
	switch {
	case slices.Contains(c.emails, index):
		return meaningEmail
	case slices.Contains(c.all(), index):
		return meaningName
	}
	return ""
}

var (
	likeAddress = regexp.MustCompile(`\S@\S+\.\S`)
	// likeRemark matches the headings of columns whose addresses say nothing about the guest.
	likeRemark = regexp.MustCompile(`paypal|note|comment|by$`)
)

// mapContactColumns sets l.contacts to the columns that flags select.
func (l *layout) mapContactColumns(options *Options) {
	var parts []int
	for _, m := range options.contactColumns {
		for _, i := range m.find(l.cells) {
			if m.meaning == meaningEmail {
				l.contacts.emails = append(l.contacts.emails, i)
				l.mapsEmails = true
			} else {
				parts = append(parts, i)
			}
			if l.meanings[i].standing != mapped { // a heading such as Customer would be read as IDs
				l.meanings[i].column = colIgnored
			}
		}
	}
	if parts != nil {
		l.contacts.names = [][]int{parts}
	}
}

// findContactColumns completes l.contacts. All other columns must have their meanings.
func (l *layout) findContactColumns(options *Options) {
	var parts []int
	for _, m := range options.Columns {
		if m.saysName && l.has(colEventID) { // the event needs no title
			parts = append(parts, m.find(l.cells)...)
		}
	}
	if parts != nil {
		l.contacts.names = append(l.contacts.names, parts)
	}

	var open []int
	for i, meaning := range l.meanings {
		mayHaveValues := l.profiles[i].filled > 0 || options.Contacts && l.isExportedName(i) // filled skips names such as NA
		if mayHaveValues && l.contacts.meaningOf(i) == "" && (meaning.column == colPerson || !l.isRead(i) || l.chosen[i] != nil) {
			open = append(open, i)
		}
	}

	// The searches below judge a column by its values, but a guest may call herself 42, or a@example.org.
	if slices.Contains(open, l.exportedNames) && l.contacts.names == nil {
		l.contacts.names = [][]int{{l.exportedNames}}
		open = filter(open, func(i int) bool { return i != l.exportedNames })
	}
	open = filter(open, func(i int) bool { return i == l.exportedNames || !l.profiles[i].only(IsAnonymous) })
	named := filter(open, l.mayHaveNames)
	owners := l.rankOwners(named)

	if l.contacts.emails == nil {
		l.contacts.emails = l.findEmails(open, owners)
		if options.Contacts {
			l.askAboutEmails(open)
		}
	}
	if l.contacts.names == nil {
		named = filter(named, func(i int) bool { return l.contacts.meaningOf(i) == "" })
		l.contacts.names = l.findNames(named, owners)
		if options.Contacts {
			l.askAboutNames(named)
		}
	}
}

// mayHaveNames reports whether the values of a column allow it. Nombre may have numbers, and Guest may say yes or no.
func (l *layout) mayHaveNames(index int) bool {
	values := &l.profiles[index]
	return values.mostly(hasLetter) && !(l.namesKindOfGuest(index) && values.mostly(isBoolean))
}

// IsAnonymous reports whether text is what Microsoft Forms writes for somebody who has not signed in.
func IsAnonymous(text string) bool { return text == "anonymous" || strings.EqualFold(text, "anonyme") }

// rankOwners returns the owners whose columns are read, the best first. named are the columns that may have names.
func (l *layout) rankOwners(named []int) []owner {
	if len(l.namesOf(ownerSelf, named)) > 0 { // beside her own name, a "guest" is somebody whom she brings
		return []owner{ownerAttendee, ownerSelf, ownerBuyer, ownerContact}
	}
	return []owner{ownerAttendee, ownerGuest, ownerSelf, ownerBuyer, ownerContact}
}

// consoleGuestColumns begin a guest list that the console has exported.
var consoleGuestColumns = []string{"Customer", "Ticket"}

// findExportedNames returns the column of names in a guest list from demsctl or the console, or -1.
func (l *layout) findExportedNames() int {
	if beginsWith(l.cells, guestColumns) || beginsWith(l.cells, consoleGuestColumns) {
		if at := l.headed("name"); at >= 0 && l.headed(meaningEmail) == at+1 {
			return at
		}
	}
	return -1
}

// isExportedName reports whether the column at index has names as they were stored. None of them is a placeholder or an
// address, even if it looks like one.
func (l *layout) isExportedName(index int) bool { return index >= 0 && index == l.exportedNames }

// columnsOf returns those of indexes that have one of parts for who.
func (l *layout) columnsOf(who owner, indexes []int, parts ...personPart) []int {
	return filter(indexes, func(i int) bool { return l.people[i].owner == who && slices.Contains(parts, l.people[i].part) })
}

func (l *layout) hasAddresses(index int) bool {
	return l.profiles[index].mostly(likeAddress.MatchString)
}

// findEmails returns those of the columns in open that have the guests' addresses, the best first.
func (l *layout) findEmails(open []int, owners []owner) []int {
	var headed []int
	for _, who := range owners {
		headed = append(headed, l.columnsOf(who, open, partEmail)...)
	}

	// An address in the ID stays the guest's, because she can sign in with it.
	found := filter(filter(open, l.isPerson), l.hasAddresses)
	for _, i := range headed {
		hasSome := slices.ContainsFunc(l.profiles[i].samples, func(text string) bool { return strings.Contains(text, "@") })
		if hasSome && !slices.Contains(found, i) {
			found = append(found, i)
		}
	}
	if len(found) > 0 {
		return found
	}

	// The heading may be in any language, so go by the values.
	found = filter(open, func(i int) bool {
		isPassedOver := l.people[i].part != noPart && !slices.Contains(owners, l.people[i].owner)
		return l.hasAddresses(i) && !isPassedOver && !likeOtherPerson.MatchString(l.folded[i]) && !likeRemark.MatchString(l.folded[i])
	})
	if len(found) == 0 { // read a column of mistyped addresses, so that its rows are reported
		found = filter(headed, func(i int) bool { return l.folded[i] != "username" && !l.profiles[i].mostly(isBoolean) })
	}
	return found[:min(len(found), 1)]
}

// findNames returns the guests' names among the columns in open, the best first.
func (l *layout) findNames(open []int, owners []owner) (found [][]int) {
	for _, who := range owners {
		found = append(found, l.namesOf(who, open)...)
	}
	if len(found) > 0 {
		return found
	}

	// The headings may be in any language, but words that identify a guest are a name.
	words := filter(open, func(i int) bool {
		return l.isPerson(i) && !l.profiles[i].mostly(isCode) && l.people[i].owner != ownerOther
	})
	if len(words) == 0 {
		return nil
	}
	return [][]int{words}
}

// namesOf returns the ways in which the columns in open give the name of who. Each has its columns in the order in which
// they are written.
func (l *layout) namesOf(who owner, open []int) (names [][]int) {
	firstOf := func(part personPart) []int {
		found := l.columnsOf(who, open, part)
		return found[:min(len(found), 1)]
	}
	first, middle, last := firstOf(partFirst), firstOf(partMiddle), firstOf(partLast)
	wholes := l.columnsOf(who, open, partBare, partFull)

	// Name is the other half in "Prénom, Nom", and in "Name, Surname". A form may also have the name of the account
	// that has filled it in, so take the nearest.
	if half, bare := slices.Concat(first, last), l.columnsOf(who, open, partBare); len(half) == 1 && len(bare) > 0 {
		distance := func(i int) int { return max(i-half[0], half[0]-i) }
		slices.Reverse(bare) // of two neighbours, the later one wins
		other := slices.MinFunc(bare, func(a, b int) int { return distance(a) - distance(b) })
		wholes = filter(wholes, func(i int) bool { return i != other })
		if len(first) == 0 {
			first = []int{other}
		} else {
			last = []int{other}
		}
	}

	halves := slices.Concat(first, middle, last)
	if len(first) > 0 && len(last) > 0 || len(halves) > len(middle) && len(wholes) == 0 {
		names = append(names, halves)
	}
	for _, i := range wholes {
		names = append(names, []int{i})
	}
	return names
}

// findIdentifying returns the columns that hold a guest's address and full name. If a preferred column has empty cells,
// the result includes its fallback columns.
func (l *layout) findIdentifying() (indexes []int) {
	isFilled := func(i int) bool {
		return l.profiles[i].filled == l.rows && !slices.ContainsFunc(l.profiles[i].samples, IsAnonymous)
	}
	for _, i := range l.contacts.emails {
		indexes = append(indexes, i)
		if isFilled(i) {
			break
		}
	}
	for _, name := range l.contacts.names {
		indexes = append(indexes, name...)
		if slices.ContainsFunc(name, isFilled) {
			break
		}
	}
	return indexes
}

func (l *layout) isPerson(index int) bool { return l.meanings[index].column == colPerson }

func filter(indexes []int, keep func(int) bool) []int {
	return slices.DeleteFunc(slices.Clone(indexes), func(i int) bool { return !keep(i) })
}

func hasLetter(text string) bool { return strings.ContainsFunc(text, unicode.IsLetter) }

// HasContacts reports whether a table of bookings has names or addresses, even if Options.Contacts is not set.
func (r *Reading) HasContacts() bool {
	return slices.ContainsFunc(r.layouts, func(l *layout) bool { return len(l.personal) > 0 })
}
