package fsm

import (
	"bytes"
	"cmp"
	"slices"
	"strings"

	"dems"
	"dems/cluster"
	"dems/internal/spelling"
)

// findContacts answers search, and returns the version of the answer. A lookup by ID or address takes its version from
// the contacts that it finds, and from the last removal. A read needs a majority with equal versions, which would be
// rare if each sign-up of another guest changed the version.
func (m *Machine) findContacts(search *cluster.ContactSearch) (found cluster.FoundContacts, version uint64) {
	t := &m.contacts
	switch {
	case search.Text != "":
		return m.searchContacts(search), t.changed

	case search.Before != dems.Date{}:
		version = max(t.changed, m.catalogue.lastTouched(), m.catalogue.version, m.outbox.version, m.history.LastChange().Index)
		return m.prunableContacts(search), version

	case search.Address != "":
		best := bestContacts{limit: dems.MaxFoundContacts}
		cutoff := m.cutoffs.of(search.Address)
		version = max(t.removed, cutoff.index)
		for c := range t.accountsOf(search.Address) {
			best.add(rankedContact{contact: c})
			version = max(version, c.version())
		}
		found = best.found()
		found.Cutoff = cutoff.ProofCutoff
		return found, version
	}

	for _, customer := range search.Customers {
		if c, _ := t.find(customer); c != nil {
			found.Contacts = append(found.Contacts, c.view())
			version = max(version, c.version())
		} else {
			version = max(version, t.removed)
		}
	}
	return found, version
}

// stepsOfContacts estimates the cost of search; see steps.go.
func (m *Machine) stepsOfContacts(search *cluster.ContactSearch) int {
	if search.Scans() || search.Address != "" && m.contacts.countAccounts(search.Address, briefSteps) == briefSteps {
		return searchSteps
	}
	return 1 + len(search.Customers)
}

// freezeContacts copies into frozen, the read-only view that Freeze is building, what the query q needs of the contacts
// and their customers.
func (m *Machine) freezeContacts(frozen *Machine, q *cluster.Query) {
	frozen.contacts = m.contacts.recordsAndIndexes()
	frozen.cutoffs = m.cutoffs.copy()

	readsSeats := q.Contacts != nil && q.Contacts.Before != dems.Date{} // it previews a pruning; see isPrunable
	if readsSeats {
		m.generation++ // from now on, m copies a customer before changing it
		frozen.outbox = m.outbox.copy()
		frozen.history.Open.LastChange = m.history.LastChange()
		frozen.customers.forgottenAt = slices.Clone(m.customers.forgottenAt)
	}
	if m.contacts.Len() > 0 && (readsSeats || q.Kind == cluster.TicketQuery) {
		m.customers.byID.Share()
		frozen.customers.byID = m.customers.byID
	}
}

func (m *Machine) searchContacts(search *cluster.ContactSearch) cluster.FoundContacts {
	best, query := bestContacts{limit: dems.MaxFoundContacts}, contactQueryOf(search.Text)
	for _, c := range m.contacts.All() {
		m.pace.count()
		match := query.match(c)
		if search.Address != "" && c.address() == search.Address {
			match = wholeWords
		}
		if match != noWords {
			best.add(rankedContact{match, c.name(), c})
		}
	}
	return best.found()
}

func (m *Machine) prunableContacts(search *cluster.ContactSearch) cluster.FoundContacts {
	best := bestContacts{limit: dems.MaxPage}
	for _, c := range m.contacts.All() {
		m.pace.count()
		ranked := rankedContact{contact: c}
		isInPage := best.wants(ranked) && (search.After == dems.UserID{} || c.id().Compare(search.After) > 0)
		if isInPage && m.isPrunable(c, search.Before) {
			best.add(ranked)
		}
	}
	return best.found()
}

// matchCustomers returns how well the contact of each customer matches text, by the customer's number. It returns nil if
// none matches.
func (m *Machine) matchCustomers(text string) (matches []contactMatch) {
	query := contactQueryOf(text)
	for _, c := range m.contacts.All() {
		m.pace.count()
		match := query.match(c)
		if match == noWords {
			continue
		}
		if guest := m.customer(c.id()); guest != nil {
			if matches == nil {
				matches = make([]contactMatch, m.customers.End())
			}
			matches[guest.number] = match
		}
	}
	return matches
}

// contactMatch says how well a contact matches a search text. Higher is better.
type contactMatch uint8

const (
	noWords contactMatch = iota
	partsOfWords
	wholeWords // listed first; otherwise Alice and Oliver could crowd out a guest called Li
)

// contactQuery is a text to search names and addresses for.
type contactQuery struct {
	parts [][]byte // the folded words that decide whether a contact matches; see neededWords
	// words has every word of the text, to decide how well a contact matches. For "William Williams", parts has only
	// "williams", which would rank that guest no higher than anyone else called Williams.
	words  []wholeWord
	buffer []byte
}

// wholeWord is a word of a search text.
type wholeWord struct {
	text  []byte // normalised by spelling.FoldedWords, with a leading space
	times int    // how often the search text has it: 2 for "Li Li"
}

// isIn reports whether w occurs in folded as a whole word, at least w.times times. folded must begin and end with a
// space. A dot may follow the word, so that "j" matches the initial in "j. smith".
func (w wholeWord) isIn(folded []byte) bool {
	for missing := w.times; missing > 0; {
		_, rest, found := bytes.Cut(folded, w.text)
		if !found {
			return false
		}
		if bytes.HasPrefix(rest, []byte(" ")) || bytes.HasPrefix(rest, []byte(". ")) {
			missing--
		}
		folded = rest
	}
	return true
}

func contactQueryOf(text string) (q contactQuery) {
	words := spelling.FoldedWords(text)
	slices.Sort(words)
	for i, word := range words {
		if i == 0 || word != words[i-1] {
			q.words = append(q.words, wholeWord{text: []byte(" " + word)})
		}
		q.words[len(q.words)-1].times++
	}

	for _, word := range neededWords(words) {
		q.parts = append(q.parts, []byte(word))
	}
	return q
}

func (q *contactQuery) match(c *contact) contactMatch {
	if len(q.words) == 0 {
		return noWords
	}

	text := spelling.AppendFolded(append(q.buffer[:0], ' '), c.name())
	text = append(spelling.AppendFolded(append(text, ' '), c.email()), ' ')
	q.buffer = text

	for _, part := range q.parts {
		if !bytes.Contains(text, part) {
			return noWords
		}
	}
	for _, word := range q.words {
		if !word.isIn(text) {
			return partsOfWords
		}
	}
	return wholeWords
}

// rankedContact is a contact with the values by which it is sorted before its ID.
type rankedContact struct {
	match   contactMatch
	name    string
	contact *contact
}

func (a rankedContact) compare(b rankedContact) int {
	if order := cmp.Or(cmp.Compare(b.match, a.match), strings.Compare(a.name, b.name)); order != 0 {
		return order
	}
	return a.contact.id().Compare(b.contact.id())
}

// bestContacts collects the contacts that sort first by rankedContact.compare: limit of them, and one extra to show
// that there are more. The result doesn't depend on the order in which they are added.
type bestContacts struct {
	limit    int
	list     []rankedContact
	isCutOff bool // list[:limit+1] is sorted, so no contact after list[limit] is needed
}

func (b *bestContacts) wants(c rankedContact) bool {
	return !b.isCutOff || c.compare(b.list[b.limit]) < 0
}

func (b *bestContacts) add(c rankedContact) {
	if !b.wants(c) {
		return
	}
	b.list = append(b.list, c)
	// Letting the list grow to twice the limit spreads the cost of a sort over many additions.
	if len(b.list) > 2*b.limit {
		slices.SortFunc(b.list, rankedContact.compare)
		b.list = b.list[:b.limit+1]
		b.isCutOff = true
	}
}

func (b *bestContacts) found() cluster.FoundContacts {
	slices.SortFunc(b.list, rankedContact.compare)
	found := cluster.FoundContacts{More: len(b.list) > b.limit}
	for _, c := range b.list[:min(len(b.list), b.limit)] {
		found.Contacts = append(found.Contacts, c.contact.view())
	}
	return found
}
