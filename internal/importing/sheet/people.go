package sheet

import (
	"crypto/sha256"
	"encoding/binary"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"dems"
)

// IDSource says what the customer ID of a row stands for.
type IDSource uint8

// The sources.
const (
	WrittenID    IDSource = iota // the row specifies a customer of DEMS
	PersonHash                   // the ID is a hash of the columns that describe the guest
	OthersNumber                 // the ID is a number of another system, which has a meaning only at the row's event
)

const generatedPrefix = "guest-"

var generatedName = regexp.MustCompile(`^` + generatedPrefix + `[0-9a-f]{16}$`)

// IsGenerated reports whether an import has generated the ID of customer.
func IsGenerated(customer dems.UserID) bool { return generatedName.MatchString(customer.Name) }

// GeneratedID returns the customer ID in city for hash.
func GeneratedID(city dems.City, hash uint64) dems.UserID {
	name, _ := dems.GuestKey(hash).AppendText(append(make([]byte, 0, 32), generatedPrefix...)) // it never fails
	return dems.UserID{City: city, Role: dems.Customer, Name: string(name)}
}

// GuestHash returns the hash from which the ID of a guest at event is generated. customer and source are those of a row.
func GuestHash(customer dems.UserID, source IDSource, event dems.EventKey) uint64 {
	switch source {
	case PersonHash:
		hash, _ := strconv.ParseUint(strings.TrimPrefix(customer.Name, generatedPrefix), 16, 64) // GeneratedID wrote it
		return hash
	case OthersNumber:
		return hashText(event.String() + "\n" + customer.Name)
	}
	return customer.Fingerprint()
}

func hashText(text string) uint64 {
	digest := sha256.Sum256([]byte(text))
	return binary.BigEndian.Uint64(digest[:])
}

// person returns the ID that columns yield in that order. It is not valid if they are all empty.
func (p *rowParser) person(columns []int) dems.UserID {
	parts := make([]string, 0, 4)
	for _, i := range columns {
		parts = append(parts, plainValue(p.cellAt(i)))
	}

	described := oneLine(strings.Join(append(parts, plainValue(p.given[colPerson])), " "))
	if described == "" {
		return dems.UserID{}
	}
	return GeneratedID(p.options.User.City, hashText(described))
}

// Alias is the ID that a row would have if other columns identified its guest, as they may have in an earlier import.
type Alias struct {
	Row      int // its Index
	Way      int // the same for all aliases from the same columns
	Customer dems.UserID
	Source   IDSource
}

// identification is one way to identify the guests of a table.
type identification struct {
	columns []int
	source  IDSource
}

// identifications returns the ways in which flags are likely to have identified the guests: any combination of the
// first columns about people, any other column alone, or a column of numbers. Up to three columns may also have been in
// another order.
func (l *layout) identifications() (ways []identification) {
	const combined, most = 5, 16

	var likely, others []int
	for i, meaning := range l.meanings {
		switch {
		case l.profiles[i].filled == 0:
		case len(likely) < combined && (l.isPerson(i) || slices.Contains(l.identifying, i) || l.people[i].part != noPart):
			likely = append(likely, i)
		case len(others) < most && (meaning.column == colIgnored || meaning.column == colOrder || meaning.column == colCustomer):
			others = append(others, i)
		}
	}

	for set := 1; set < 1<<len(likely); set++ {
		columns := filter(likely, func(i int) bool { return set>>slices.Index(likely, i)&1 != 0 })
		ways = append(ways, identification{columns, PersonHash})
		for _, order := range otherOrders[len(columns)] {
			reordered := make([]int, len(order))
			for i, at := range order {
				reordered[i] = columns[at]
			}
			ways = append(ways, identification{reordered, PersonHash})
		}
	}
	for _, i := range others {
		ways = append(ways, identification{[]int{i}, PersonHash})
		if likeID.MatchString(l.folded[i]) || likeGuestID.MatchString(l.folded[i]) || l.meanings[i].column != colIgnored {
			ways = append(ways, identification{[]int{i}, OthersNumber})
		}
	}
	return ways
}

// otherOrders has the permutations of two and of three things, except the identity.
var otherOrders = map[int][][]int{2: {{1, 0}}, 3: {{0, 2, 1}, {1, 0, 2}, {1, 2, 0}, {2, 0, 1}, {2, 1, 0}}}

// Aliases returns the aliases of the rows whose indexes are in rows, which must be sorted. ways limits them to those values
// of Alias.Way, unless it is nil.
func (r *Reading) Aliases(rows []int, ways map[int]bool) (aliases []Alias, _ error) {
	var all [][]identification
	for _, l := range r.layouts {
		all = append(all, l.identifications())
	}

	row, index := new(Row), -1
	for record, err := range r.file.all() {
		index++
		if err != nil || len(rows) == 0 {
			return aliases, err
		}
		if index != rows[0] {
			continue
		}
		rows = rows[1:]

		p := r.newParser(record, row)
		for way, by := range all[record.Table] {
			if ways != nil && !ways[way] {
				continue
			}
			if customer := p.alias(by); customer.Valid() {
				aliases = append(aliases, Alias{Row: index, Way: way, Customer: customer, Source: by.source})
			}
		}
	}
	return aliases, nil
}

func (p *rowParser) alias(by identification) dems.UserID {
	if by.source == PersonHash {
		return p.person(by.columns)
	}
	return p.bareCustomer(customerText(valueOf(p.cellAt(by.columns[0]))))
}

// IdentifiesPeople reports whether the customers of some rows are not simply the IDs that the file has: it has names or
// addresses, even if Options.Contacts is not set, or its IDs are generated.
func (r *Reading) IdentifiesPeople() bool {
	generates := func(l *layout) bool { return l.hasBookings() && l.has(colPerson) || l.hasNumbers }
	return r.HasContacts() || slices.ContainsFunc(r.layouts, generates)
}

// ByPeople returns the flag that identifies the guests by their names and addresses instead of their numbers, or nil.
func (r *Reading) ByPeople() *Flag {
	for _, l := range r.layouts {
		if !l.hasNumbers || len(l.identifying) == 0 {
			continue
		}

		first := l.flag(l.index[colCustomer], colIgnored, "these are other people: identifies the guests by their names and addresses")
		if l.index[colOrder] == l.index[colCustomer] {
			first = l.flag(l.index[colOrder], colOrder, first.Why)
		}
		last := first
		for _, i := range l.identifying {
			last.With = l.personFlag(i)
			last = last.With
		}
		return first
	}
	return nil
}
