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
	at := strings.LastIndexByte(text, '=')
	if at < 0 || input.Trim(text[:at]) == "" {
		return m, false
	}

	for _, meaning := range []string{meaningName, meaningEmail} {
		if foldName(text[at+1:]) == foldName(meaning) {
			return contactMapping{newMapping(input.Trim(text[:at]), colIgnored), meaning}, true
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

// contactHeadings matches the folded headings that describe one person.
type contactHeadings struct{ first, middle, last, whole, email *regexp.Regexp }

func contactHeadingsOf(owner string) contactHeadings {
	like := func(words string) *regexp.Regexp {
		return regexp.MustCompile(`^(?:` + owner + `)(?:` + words + `)(?:\(.*\))?$`)
	}
	return contactHeadings{
		// Chinese and Japanese names begin with the family name, 姓.
		first:  like(`(?:name)?(?:first|given|fore|vor|f)names?|first|prenom|voornaam|имя|姓`),
		middle: like(`middlenames?|tussenvoegsel|отчество`),
		last:   like(`(?:name)?(?:last|family|sur|nach|familien|l)name|last|nomdefamille|apellidos?|cognome|achternaam|фамилия|名`),
		whole:  like(`(?:full)?name|nom|nomcomplet|(?:nombre|nome)(?:completo)?|naam|фио|姓名|氏名|名前|`),
		email:  like(`(?:adresse|indirizzo)?(?:e?mail|courriel|correo)(?:address|adresse|adres|electronico|id)?`),
	}
}

var (
	// contactOwners has the guest first, and the customer who has paid last.
	contactOwners = []contactHeadings{
		contactHeadingsOf(`attendee|guest|participant|ticketholder|member|student|teilnehmer`),
		contactHeadingsOf(`|your|whatisyour`),
		contactHeadingsOf(`buyer|customer|client|contact`),
	}
	// likeOtherPerson matches the headings of addresses to which a guest's ticket must not be sent.
	likeOtherPerson = regexp.MustCompile(`organi[sz]|host|speaker|manager|supervisor|emergency|refer|paypal|note|comment|by$`)
	likeAddress     = regexp.MustCompile(`\S@\S+\.\S`)
)

// mapContactColumns sets l.contacts to the columns that flags select.
func (l *layout) mapContactColumns(options *Options) {
	var parts []int
	for _, m := range options.contactColumns {
		for _, i := range m.find(l.cells) {
			if m.meaning == meaningEmail {
				l.contacts.emails = append(l.contacts.emails, i)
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
	if l.contacts.emails == nil {
		l.contacts.emails = l.findEmails(open)
	}
	if l.contacts.names == nil {
		l.contacts.names = l.findNames(filter(open, func(i int) bool {
			values := &l.profiles[i]
			return l.contacts.meaningOf(i) == "" && values.mostly(hasLetter) && !(l.namesKindOfGuest(i) && values.mostly(isBoolean))
		}))
	}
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

func (l *layout) findEmails(open []int) (found []int) {
	hasAddresses := func(i int) bool { return l.profiles[i].mostly(likeAddress.MatchString) }

	found = filter(filter(open, l.isPerson), hasAddresses)
	for _, owner := range contactOwners {
		found = append(found, l.firstLike(open, owner.email)...)
	}
	if len(found) > 0 {
		return found
	}

	found = filter(open, func(i int) bool { return hasAddresses(i) && !likeOtherPerson.MatchString(l.folded[i]) })
	return found[:min(len(found), 1)]
}

func (l *layout) findNames(open []int) (found [][]int) {
	for _, owner := range contactOwners {
		first, middle := l.firstLike(open, owner.first), l.firstLike(open, owner.middle)
		last, whole := l.firstLike(open, owner.last), l.firstLike(open, owner.whole)
		if first != nil && last != nil {
			found = append(found, slices.Concat(first, middle, last), whole)
		} else { // Name is the other half in "Vorname, Name", and in "Name, Surname"
			found = append(found, slices.Concat(first, whole, middle, last))
		}
	}
	if len(slices.Concat(found...)) > 0 {
		return found
	}

	// The headings may be in any language, but words that identify a guest are a name.
	return [][]int{filter(open, func(i int) bool { return l.isPerson(i) && !l.profiles[i].mostly(isCode) })}
}

func (l *layout) isPerson(index int) bool { return l.meanings[index].column == colPerson }

// firstLike returns the first of indexes whose heading matches like, or nil.
func (l *layout) firstLike(indexes []int, like *regexp.Regexp) []int {
	for _, i := range indexes {
		if l.folded[i] != "" && like.MatchString(l.folded[i]) {
			return []int{i}
		}
	}
	return nil
}

func filter(indexes []int, keep func(int) bool) []int {
	return slices.DeleteFunc(slices.Clone(indexes), func(i int) bool { return !keep(i) })
}

func hasLetter(text string) bool { return strings.ContainsFunc(text, unicode.IsLetter) }

// HasContacts reports whether a table of bookings has names or addresses, even if Options.Contacts is not set.
func (r *Reading) HasContacts() bool {
	return slices.ContainsFunc(r.layouts, func(l *layout) bool { return len(l.personal) > 0 })
}

// MorePeople returns the flag that would make one more column of names or addresses a part of the generated IDs, or nil.
func (r *Reading) MorePeople() *Flag {
	for _, l := range r.layouts {
		for _, i := range l.contacts.all() {
			if !l.has(colCustomer) && !l.isPerson(i) {
				return l.personFlag(i)
			}
		}
	}
	return nil
}
