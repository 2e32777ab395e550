//go:build linux

package manual

import (
	"strings"
	"testing"
)

// definition describes a parameter of a route, or a field of a body.
type definition struct{ name, value, meaning string }

// use is a definition as one route or body has it.
type use struct {
	definition
	optional bool
}

// shared holds the definitions that the reference prints once. A name has at most one.
type shared struct {
	noun   string // "parameter" or "field"
	byName map[string]definition
}

// findShared takes the most frequent definition of each name, if it is used more than once.
func findShared(noun string, uses []use) shared {
	s := shared{noun: noun, byName: map[string]definition{}}
	counts := map[definition]int{}
	for _, u := range uses {
		counts[u.definition]++
		if counts[u.definition] > max(1, counts[s.byName[u.name]]) {
			s.byName[u.name] = u.definition
		}
	}
	return s
}

func (s shared) heading() string { return "Shared " + s.noun + "s" }

func (s shared) writeDefinitions(d *document) {
	d.paragraph("## " + s.heading())
	d.paragraph("These " + s.noun + "s have the same meaning in several places, so they are described only once.")
	d.table("Name", "Value", "Meaning")
	for _, name := range sortedKeys(s.byName) {
		d.row(code(name), s.byName[name].value, s.byName[name].meaning)
	}
}

// writeUses names the shared definitions among the uses, and writes a table of the others.
func (s shared) writeUses(d *document, uses []use) {
	var required, optional []string
	var own []use
	for _, u := range uses {
		switch {
		case s.byName[u.name] != u.definition:
			own = append(own, u)
		case u.optional:
			optional = append(optional, u.name)
		default:
			required = append(required, u.name)
		}
	}

	var lists []string
	if len(required) > 0 {
		lists = append(lists, code(required...))
	}
	if len(optional) > 0 {
		lists = append(lists, "optional "+code(optional...))
	}
	if len(lists) > 0 {
		d.paragraph(linkTo(s.heading()) + ": " + strings.Join(lists, "; ") + ".")
	}

	if len(own) > 0 {
		d.table("Name", "Value", "Meaning")
	}
	for _, u := range own {
		if u.optional {
			u.value += "; optional"
		}
		d.row(code(u.name), u.value, u.meaning)
	}
}

func TestNamesakeOfSharedFieldKeepsItsMeaning(t *testing.T) {
	usual := use{definition: definition{"limit", "integer", "Rows of a page."}}
	namesake := use{definition: definition{"limit", "integer", "Seats of a month."}}
	fields := findShared("field", []use{namesake, usual, namesake, usual, usual})

	var d document
	fields.writeUses(&d, []use{usual, namesake})
	if strings.Contains(d.String(), usual.meaning) || !strings.Contains(d.String(), namesake.meaning) {
		t.Errorf("want only the meaning of the namesake, got:%s", d.String())
	}
}
