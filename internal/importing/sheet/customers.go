package sheet

import (
	"regexp"
	"slices"
	"strings"
)

// findGuestID returns the column that has IDs of guests, or -1.
func (l *layout) findGuestID() int {
	found := -1
	for i, name := range l.folded {
		if l.meanings[i].standing == mapped {
			continue
		}

		match := likeGuestID.FindStringSubmatch(name)
		isKey := match != nil && (match[1] != "" || strings.Contains(l.cells[i].text, "#")) && 2*l.profiles[i].filled > l.rows
		switch {
		case l.meanings[i].column == colIgnored && l.profiles[i].mostly(isCustomerID):
			return i
		case isKey && (found < 0 || l.profiles[i].mostly(isNumber) && !l.profiles[found].mostly(isNumber)):
			found = i
		}
	}
	return found
}

// findCustomers chooses the column that identifies the guests, or adds a problem with the flag that would. It prefers a
// guest ID, and then the order ID. It returns false if there is neither, so that IDs must be generated.
func (l *layout) findCustomers() (found bool) {
	at := l.findGuestID()
	if at < 0 {
		at = l.columnMeaning(colOrder)
	}
	if at < 0 && l.given[colEventID] != "" {
		at = l.findPlainID()
	}

	switch {
	case at >= 0 && l.given[colEventID] != "":
		l.meanings[at] = heading{column: colCustomer, standing: fixed}
		l.note("the column %s identifies the guests", Excerpt(l.heading(at)))
	case at >= 0:
		fix := l.customerFlag(at)
		l.refuse(fix, "the column customerID is missing, but the column %s (%s) shows that these are bookings: "+
			"pass %s; if they are events, pass %s", Excerpt(l.heading(at)), l.profiles[at].examples(), fix, l.flag(at, colIgnored, ""))
	}
	return at >= 0
}

// likeCustomer matches the folded headings of columns whose IDs are those of the shop's own customers.
var likeCustomer = regexp.MustCompile(`^(?:customer|client|kunde)`)

// findNumbers reports whether the column of customers has the numbers of another system, such as those of attendees or
// orders. A flag decides that, and otherwise the heading.
func (l *layout) findNumbers(options *Options) bool {
	at := l.index[colCustomer]
	if at < 0 {
		return false
	}

	for _, m := range slices.Backward(options.Columns) {
		if slices.Contains(m.find(l.cells), at) {
			return m.saysNumber
		}
	}
	return !l.hasCustomers(at)
}

func (l *layout) findHashed() (columns []int) {
	for i := range l.meanings {
		if l.isPerson(i) {
			columns = append(columns, i)
		}
	}
	return columns
}

func (l *layout) hasCustomers(index int) bool {
	return likeCustomer.MatchString(l.folded[index]) || l.profiles[index].mostly(isCustomerID)
}

// customerFlag returns the flag that identifies the guests by the column at index.
func (l *layout) customerFlag(index int) *Flag {
	if l.hasCustomers(index) {
		return l.suggest(index, colCustomer)
	}
	return &Flag{Name: FlagColumn, Value: l.key(index) + "=" + meaningNumber, Why: "identifies the guests of each event by this column"}
}

// findPlainID returns a column with a heading such as ID that can tell guests apart, or -1. Forms number their responses
// in the first column, so every file has the same values there. Framaforms gives all visitors the UID 0.
func (l *layout) findPlainID() int {
	at := l.findID(likeID)
	if at <= 0 || slices.Equal(l.profiles[at].samples, []string{"0"}) {
		return -1
	}
	return at
}

// askForPeople adds the problems of a guest list without IDs, with the flags that would generate them.
func (l *layout) askForPeople() {
	people := l.identifying
	if len(people) == 0 { // a user name is neither a name nor an address, but it tells guests apart
		people = l.personColumns(func(h personHeading) bool { return h.part == partEmail && h.owner != ownerOther })
		people = filter(people, func(i int) bool { return !l.profiles[i].mostly(IsAnonymous) })
	}
	if len(people) == 0 {
		l.refuse(nil, "the column customerID is missing: add one, or select it with --column "+
			"'HEADING=customerID'; if the file is not a guest list but describes events, use the headings "+
			"eventID, capacity and ticketTypes")
	}

	for _, i := range people {
		l.refuse(l.personFlag(i), "the column customerID is missing, and these guests have no IDs; DEMS can "+
			"generate IDs from a column such as %s", Excerpt(l.heading(i)))
	}
}

// warnOfSharedIDs notes IDs that are generated from a name alone, or from half of it, although the file has more.
func (l *layout) warnOfSharedIDs() {
	unused := filter(l.identifying, func(i int) bool { return !l.isPerson(i) })
	usesAddress := slices.ContainsFunc(l.contacts.emails, l.isPerson)
	if l.index[colPerson] >= 0 && !l.has(colCustomer) && !usesAddress && len(unused) > 0 {
		l.note("the IDs do not depend on the column %s, so namesakes get the same ID, even in different files; for a new "+
			"list, also pass %s", Excerpt(l.heading(unused[0])), l.personFlag(unused[0]))
	}
}

func (l *layout) personFlag(index int) *Flag {
	return l.flag(index, colPerson, "identifies guests by this column, and uses a hash of it as the customer ID")
}

// adviseAgainstNames sets l.insteadOfNames if the customer column has names or email addresses instead of IDs.
func (l *layout) adviseAgainstNames() {
	isID := func(text string) bool { return !strings.ContainsAny(strings.TrimPrefix(text, "user "), "@ ") }

	switch at := l.index[colCustomer]; {
	case at < 0 || l.profiles[at].filled == 0 || l.profiles[at].mostly(isID):
	case l.meanings[at].standing != mapped && l.findGuestID() >= 0 && l.findGuestID() != at:
		l.insteadOfNames = l.customerFlag(l.findGuestID())
	default:
		l.insteadOfNames = l.personFlag(at)
	}
}
