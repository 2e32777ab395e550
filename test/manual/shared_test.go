//go:build linux

package manual

import (
	"slices"
	"strings"
	"testing"
)

// definition describes a parameter of a route, a field of a body, or a flag of a command.
type definition struct{ name, value, meaning string }

// use is a definition as one route, body or command has it.
type use struct {
	definition
	optional bool
}

// shared holds the definitions that the reference prints once. A name has at most one.
type shared struct {
	noun   string // such as "parameter" or "field"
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

	// A nested field needs no entry if the last part of its name already has the same definition.
	for name, nested := range s.byName {
		if plain := nested.unnested(); plain != nested && s.byName[plain.name] == plain {
			delete(s.byName, name)
		}
	}
	return s
}

// unnested returns def without the path of its parent: "bookings[].seats" becomes "seats".
func (def definition) unnested() definition {
	def.name = def.name[strings.LastIndex(def.name, ".")+1:]
	return def
}

// has reports whether a reader who looks up the name of def finds def. A nested field that isn't listed under its
// whole name is looked up under the last part.
func (s shared) has(def definition) bool {
	if _, listed := s.byName[def.name]; !listed {
		def = def.unnested()
	}
	return s.byName[def.name] == def
}

func (s shared) heading() string { return "Shared " + s.noun + "s" }

func (s shared) writeDefinitions(d *document, notes ...string) {
	d.paragraph("## " + s.heading())
	introduction := "These " + s.noun + "s have the same meaning in several places, so they are described only once."
	d.paragraph(append([]string{introduction}, notes...)...)

	var all []use
	for _, name := range sortedKeys(s.byName) {
		all = append(all, use{definition: s.byName[name]})
	}
	writeList(d, all)
}

// writeUses names the shared definitions among the uses, and describes the others.
func (s shared) writeUses(d *document, uses []use) {
	var required, optional []string
	var own []use
	for _, u := range uses {
		switch {
		case !s.has(u.definition):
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

	writeList(d, own)
}

// writeList describes each of uses in a list item. Those that have the same meaning share an item.
func writeList(d *document, uses []use) {
	var groups [][]use
	for _, u := range uses {
		i := slices.IndexFunc(groups, func(group []use) bool { return u.meaning != "" && group[0].meaning == u.meaning })
		if i < 0 {
			groups = append(groups, []use{u})
		} else {
			groups[i] = append(groups[i], u)
		}
	}

	escape := strings.NewReplacer("\n", " ", "<", `\<`)
	var items []string
	for _, group := range groups {
		item := "- " + namesWithValues(group)
		if meaning := group[0].meaning; meaning != "" {
			item += ": " + meaning
		}
		items = append(items, escape.Replace(item))
	}
	d.paragraph(items...)
}

// namesWithValues names the uses, and states each value once, as in "`a`, `b` (string), `c` (integer)".
func namesWithValues(uses []use) string {
	var values []string
	names := map[string][]string{}
	for _, u := range uses {
		if u.optional {
			u.value += "; optional"
		}
		if names[u.value] == nil {
			values = append(values, u.value)
		}
		names[u.value] = append(names[u.value], u.name)
	}

	var parts []string
	for _, value := range values {
		part := code(names[value]...)
		if value != "" { // a Boolean flag has none
			part += " (" + value + ")"
		}
		parts = append(parts, part)
	}
	return strings.Join(parts, ", ")
}

func TestNamesakeOfSharedFieldKeepsItsMeaning(t *testing.T) {
	usual := use{definition: definition{"limit", "integer", "Rows of a page."}}
	namesake := use{definition: definition{"limit", "integer", "Seats of a month."}}
	// usual is the more frequent, so it becomes the shared definition, which writeUses only names.
	fields := findShared("field", []use{namesake, usual, namesake, usual, usual})

	var d document
	fields.writeUses(&d, []use{usual, namesake})
	if strings.Contains(d.String(), usual.meaning) || !strings.Contains(d.String(), namesake.meaning) {
		t.Errorf("want only the meaning of the namesake, got:%s", d.String())
	}
}

func TestNestedFieldIsSharedOnlyIfItsNameLeadsToItsMeaning(t *testing.T) {
	plain := use{definition: definition{"count", "integer", "Guests."}}
	nested := use{definition: definition{"problems[].count", "integer", "Rows."}}
	fields := findShared("field", []use{plain, plain, nested, nested})

	for def, want := range map[definition]bool{
		{"doors[].count", "integer", "Guests."}:    true,
		{"doors[].count", "integer", "Rows."}:      false,
		{"problems[].count", "integer", "Rows."}:   true,
		{"problems[].count", "integer", "Guests."}: false,
	} {
		if got := fields.has(def); got != want {
			t.Errorf("has(%v) = %t, want %t", def, got, want)
		}
	}
}
