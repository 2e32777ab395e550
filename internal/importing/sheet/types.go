package sheet

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"unicode"

	"golang.org/x/text/unicode/norm"

	"dems"
	"dems/internal/field"
)

// typeName returns the name of the type that a cell stands for: its letters and digits, so that "Children's
// théâtre" is childrenstheatre. It returns "" if that is not a name.
func typeName(text string) string {
	name := strings.Map(func(r rune) rune {
		if r > unicode.MaxASCII || !unicode.IsLetter(r) && !unicode.IsDigit(r) {
			return -1
		}
		return r
	}, ligatures.Replace(norm.NFD.String(strings.ToLower(text))))

	key, valid := (&dems.Catalogue{AnyType: true}).ParseType(name[:min(len(name), dems.MaxTypeNameBytes)])
	if !valid {
		return ""
	}
	return key.TypeString()
}

var ligatures = strings.NewReplacer("ß", "ss", "œ", "oe", "æ", "ae", "ø", "o", "ł", "l")

// typeOf returns the type that a text names, without an ID.
func (r *Reading) typeOf(text string) (dems.EventKey, bool) {
	key, seen := r.types[text]
	if !seen {
		key, _ = r.catalogue.ParseType(typeName(text))
		if len(r.types) < maxRemembered {
			r.types[text] = key
		}
	}
	return key, key.Type != 0
}

// addTypes adds the unknown event types in labels to r.catalogue and r.NewTypes. labels maps each type name to its
// spelling in the file. If the file has both Play and Plays, they are one type, unless exact is true, as it is for an
// export.
func (r *Reading) addTypes(labels map[string]string, exact bool) {
	for _, name := range slices.Sorted(maps.Keys(labels)) {
		_, inCluster := r.options.Catalogue.ParseType(name)
		_, known := r.catalogue.ParseType(name)
		if inCluster || known && !exact || len(r.catalogue.Types) >= dems.MaxTypes {
			continue
		}

		added := dems.NamedType{Name: name}
		if labels[name] != name {
			added.Label = fitText(restoreWindows1252(labels[name]), &field.Table[field.Title])
		}
		r.catalogue.Types = append(slices.Clip(r.catalogue.Types), added)
		r.NewTypes = append(r.NewTypes, added)
	}

	// Plurals go first: once the cluster has "play", adding "plays" would only change that type's label.
	slices.Reverse(r.NewTypes)
}

// unknownType returns the cause of a row whose type the cluster does not have.
func (r *Reading) unknownType() string {
	if r.options.AddTypes {
		return "the cluster has no such type, and no room for more types"
	}
	return "the cluster has no such type; --add-types adds it"
}

func (r *Reading) addTypesFlag() *Flag {
	if r.options.AddTypes {
		return nil
	}
	return &Flag{Name: FlagAddTypes, Why: "adds the types that the cluster does not have; a type cannot be removed"}
}

// unknownTypeFlag returns the advice for a column with unknown types. Such a column often holds captions, which must
// not become permanent types, so the advice also lists the other ways to read it.
func (p *rowParser) unknownTypeFlag(c column) *Flag {
	flag, ignoring := p.reading.addTypesFlag(), p.ignoring[c]
	if flag == nil || ignoring == nil {
		return flag
	}

	ways := fmt.Sprintf("--%s %q to ignore it", FlagColumn, ignoring.Value)
	if !p.has(colTitle) {
		asTitle := strings.TrimSuffix(ignoring.Value, colIgnored.String()) + colTitle.String()
		ways = fmt.Sprintf("--%s %q to read it as the title, or %s", FlagColumn, asTitle, ways)
	}
	flag.Why += ". If the column holds captions rather than types, pass " + ways
	return flag
}

// suggestTypesAsTitles suggests reading the column of types as the titles, if nothing else can be the title of the events
// and the cluster has none of those types. The values are then likely to be captions. The suggestion is also the safer
// guess, because a title can be changed later, but a type cannot be removed. A table with IDs needs no titles.
func (r *Reading) suggestTypesAsTitles(l *layout) {
	at := l.index[colEventType]
	needsTitles := !l.hasBookings() && !l.has(colEventID) && !l.has(colTitle) && l.find(likeTitle, isPhrase) < 0
	if at < 0 || !needsTitles || r.addTypesFlag() == nil || l.meanings[at].standing == mapped {
		return
	}

	isKnown := func(text string) bool {
		_, known := r.options.Catalogue.ParseType(typeName(text))
		return known
	}
	if values := &l.profiles[at]; values.filled > 0 && !slices.ContainsFunc(values.samples, isKnown) {
		flag := l.suggest(at, colTitle)
		flag.Why += fmt.Sprintf(". If these really are types, pass --%s instead; a type cannot be removed", FlagAddTypes)
		r.Suggestions = append(r.Suggestions, *flag)
	}
}

// typeFlag returns the --type to advise for rows without a type. For bookings, it must be a type that already exists.
func (r *Reading) typeFlag(bookings bool) *Flag {
	flag := &Flag{Name: FlagType, Value: "seminar", Why: "the type of rows without one; choose the name"}
	if !bookings {
		flag.Value = "event"
	}
	return flag
}
