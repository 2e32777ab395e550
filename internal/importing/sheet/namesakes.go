package sheet

import (
	"slices"
	"strings"
)

// PeopleThatDiffer returns the flag that would give a and b different generated IDs, or nil. It adds a column of addresses
// if those differ, and otherwise one of names.
func (r *Reading) PeopleThatDiffer(a, b Contact) *Flag {
	for _, l := range r.layouts {
		columns := slices.Concat(l.guests.names...)
		if a.Address.Canonical != "" && b.Address.Canonical != "" && a.Address.Canonical != b.Address.Canonical {
			columns = l.guests.emails
		}
		if at := slices.IndexFunc(columns, func(i int) bool { return !l.isPerson(i) }); at >= 0 && !l.has(colCustomer) {
			return l.personFlag(columns[at])
		}
	}
	return nil
}

// Distinction returns the flag that adds a column without repeated values to the generated IDs, if two people may share
// one. Otherwise it returns nil.
func (r *Reading) Distinction() *Flag {
	for _, l := range r.layouts {
		if l.index[colPerson] < 0 || l.has(colCustomer) {
			continue
		}
		if at := l.findDistinction(); at >= 0 {
			return l.flag(at, colPerson, "they are different people, whom this column tells apart")
		}
	}
	return nil
}

func (l *layout) findDistinction() int {
	isOwnAddress := func(i int) bool {
		values := &l.profiles[i]
		return l.isPerson(i) && values.filled == l.rows && values.only(likeAddress.MatchString)
	}
	hasAddress := slices.ContainsFunc(l.personal, isOwnAddress)

	for i, name := range l.folded {
		values := &l.profiles[i]
		if l.meanings[i].column != colIgnored || values.repeats || values.filled < l.rows {
			continue
		}

		// With the same address, another response number only means that somebody has filled in a form again.
		isID := !hasAddress && (likeID.MatchString(name) || strings.HasSuffix(name, "id") && values.mostly(isCode))
		if isID || likeChild.MatchString(name) && likeAnyName.MatchString(name) {
			return i
		}
	}
	return -1
}
