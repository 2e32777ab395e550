package sheet

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"unicode"
)

// maxAnswers keeps a question short. Any other column can still be selected with a flag.
const maxAnswers = 6

var contactNouns = map[string]string{meaningName: "names", meaningEmail: "addresses"}

// contactAnswers returns an answer for each of choices. A choice has the columns of one name, or one of addresses.
func (l *layout) contactAnswers(meaning string, choices [][]int) (answers []Flag) {
	for _, columns := range choices[:min(len(choices), maxAnswers)] {
		var flags []Flag
		var headings []string
		for _, i := range columns {
			flags = append(flags, Flag{Name: FlagColumn, Value: l.describeAs(i, meaning).Key + "=" + meaning})
			headings = append(headings, Excerpt(l.heading(i)))
		}
		why := fmt.Sprintf("stores the guests' %s from %s", contactNouns[meaning], strings.Join(headings, " and "))
		answers = append(answers, together(flags, why))
	}
	return answers
}

// together returns flags, which must not be empty, as one answer.
func together(flags []Flag, why string) Flag {
	for i := range flags {
		flags[i].Why = ""
		if i > 0 {
			flags[i-1].With = &flags[i]
		}
	}
	flags[0].Why = why
	return flags[0]
}

// askAboutContacts adds a question if the columns in used have rivals. It quotes no values, because errors end up in logs.
func (l *layout) askAboutContacts(meaning string, used []int, rivals [][]int) {
	if len(rivals) == 0 {
		return
	}

	answers := l.contactAnswers(meaning, slices.Concat([][]int{used}, rivals))
	question := &Problem{Location: Location{Sheet: l.sheet, Row: l.number}, Answers: answers}
	question.Cause = fmt.Sprintf("the columns %s and %s may both have the guests' %s",
		Excerpt(l.heading(used[0])), Excerpt(l.heading(rivals[0][0])), contactNouns[meaning])

	// A wrong address would send tickets to somebody else. But beside the guest's own, that of a "guest" is her companion's.
	if meaning == meaningName || len(rivals) == 1 && l.people[rivals[0][0]].owner == ownerGuest {
		question.Fix = &answers[0]
	}
	l.questions = append(l.questions, question)
}

// noteStrayNames says how to store the names that no heading announces. first has the first names, if they are stored.
func (l *layout) noteStrayNames(first []int) {
	var choices []string
	for _, answer := range l.contactAnswers(meaningName, l.strayNames(first)) {
		flags := answer.String()
		if answer.With != nil {
			flags += " " + answer.With.String()
		}
		choices = append(choices, flags)
	}

	missing := "names"
	if len(first) > 0 {
		missing = "last names"
	}
	if len(choices) > 0 {
		l.note("the guests' %s are not stored, because no heading says which column has them; to choose the column, pass %s",
			missing, strings.Join(choices, ", or "))
	}
}

// competes reports whether the column at rival may describe the guest, and has other values than the one at used. A
// buyer does not compete, because her columns only stand in for empty cells.
func (l *layout) competes(rival, used int) bool {
	isNew := func(text string) bool {
		return !slices.ContainsFunc(l.profiles[used].samples, func(other string) bool { return strings.EqualFold(text, other) })
	}
	return l.people[rival].owner < ownerBuyer && slices.ContainsFunc(l.profiles[rival].samples, isNew)
}

// askAboutEmails asks if the columns in open have other addresses that may be the guests'.
func (l *layout) askAboutEmails(open []int) {
	if len(l.contacts.emails) == 0 {
		return
	}

	used := l.contacts.emails[:1]
	var rivals [][]int
	for _, i := range filter(open, l.hasAddresses) {
		h := l.people[i]
		isHeaded := h.part == partEmail && h.owner < ownerBuyer && !h.isSpare
		if isHeaded && l.competes(i, used[0]) {
			rivals = append(rivals, []int{i})
		}
	}
	l.askAboutContacts(meaningEmail, used, rivals)
}

// askAboutNames asks if the columns in open have other names that may be the guests'.
func (l *layout) askAboutNames(open []int) {
	if len(l.contacts.names) == 0 {
		l.noteStrayNames(nil)
		return
	}

	used := l.contacts.names[0]
	var rivals [][]int
	for who := range ownerBuyer {
		for _, name := range l.namesOf(who, open) {
			// Address books have the whole name beside its halves.
			repeatsHalves := who == l.people[used[0]].owner && len(used) > 1
			if !repeatsHalves && l.competes(name[0], used[0]) {
				rivals = append(rivals, name)
			}
		}
	}
	if len(used) == 1 && l.people[used[0]].part == partFirst {
		l.noteStrayNames(used)
	}
	for _, i := range open { // a parent who fills in the form may not be the guest
		isOfChild := likeChild.MatchString(l.folded[i]) && likeAnyName.MatchString(l.folded[i]) && l.people[i].part == noPart
		isOffered := slices.ContainsFunc(rivals, func(name []int) bool { return slices.Contains(name, i) })
		if isOfChild && !isOffered && l.contacts.meaningOf(i) == "" && l.profiles[i].mostly(isLikeName) {
			rivals = append(rivals, []int{i})
		}
	}
	l.askAboutContacts(meaningName, used, rivals)
}

var likeChild = regexp.MustCompile(`child|enfant`)

// likeAnyName matches the folded headings that mention a name, whoever's it is.
var likeAnyName = regexp.MustCompile(`name|nom`)

// likeAnyMail is likeAnyName for email addresses.
var likeAnyMail = regexp.MustCompile(`mail|courriel`)

// strayNames returns the columns that are not stored although their values may be names, each after the columns in first.
func (l *layout) strayNames(first []int) (found [][]int) {
	for i, name := range l.folded {
		isFree := (l.meanings[i].column == colIgnored || l.isPerson(i)) && l.contacts.meaningOf(i) == ""
		isAside := likeAside.MatchString(name) && !likeAnyName.MatchString(name)
		if isFree && !isAside && l.profiles[i].mostly(isLikeName) {
			found = append(found, append(slices.Clone(first), i))
		}
	}
	return found
}

// isLikeName reports whether text consists of a few words that say nothing else.
func isLikeName(text string) bool {
	const mostWords = 6

	isForeign := func(r rune) bool { return unicode.IsDigit(r) || strings.ContainsRune("@/:", r) }
	saysSomething := isBoolean(text) || isStatus(text) || IsAnonymous(text)
	return hasLetter(text) && !strings.ContainsFunc(text, isForeign) && len(strings.Fields(text)) <= mostWords && !saysSomething
}

var capitalisedWords = regexp.MustCompile(`^\p{Lu}\S*(?: \S+)* \p{Lu}\S*$`)

// isLikeFullName reports whether text looks like "Ann Lee".
func isLikeFullName(text string) bool { return isLikeName(text) && capitalisedWords.MatchString(text) }
