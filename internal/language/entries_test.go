package language

import (
	"encoding/json"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var (
	keyShape    = regexp.MustCompile(`^[a-z][a-zA-Z0-9]*(\.[a-z][a-zA-Z0-9]*)+$`)
	placeholder = regexp.MustCompile(`\{([a-z][a-zA-Z0-9]*)\}`)
)

func TestCataloguesAreCompleteAndWellFormed(t *testing.T) {
	names, err := files.ReadDir("catalogues")
	if err != nil {
		t.Fatal(err)
	}
	english, err := files.ReadFile("catalogues/en.json")
	if err != nil {
		t.Fatal(err)
	}

	reference := mustDecode(t, englishCode, string(english))
	for _, file := range names {
		data, err := files.ReadFile("catalogues/" + file.Name())
		if err != nil {
			t.Fatal(err)
		}
		for _, fault := range faultsOfFile(strings.TrimSuffix(file.Name(), ".json"), string(data), reference) {
			t.Errorf("%s: %s", file.Name(), fault)
		}
	}
}

func TestFaultsOfFilesAreFound(t *testing.T) {
	english := mustDecode(t, "en", `{"a.hello": "Hello {name}", "a.seats": {"one": "A seat", "other": "{count} seats"}}`)
	const (
		hello = `"a.hello": "Bonjour {name}"`
		seats = `"a.seats": {"one": "{count} place", "other": "Des places"}`
	)
	fileOf := func(lines ...string) string { return "{\n  " + strings.Join(lines, ",\n  ") + "\n}\n" }
	withHello := func(value string) string { return fileOf(`"a.hello": `+value, seats) }
	withSeats := func(value string) string { return fileOf(hello, `"a.seats": `+value) }

	for name, test := range map[string]struct{ code, file, want string }{
		"correct":                  {"fr", fileOf(hello, seats), ""},
		"a language with one form": {"ja", withSeats(`"{count}席"`), ""},

		"not a language":           {"notes for translators", fileOf(hello, seats), "the name of the catalogue"},
		"not JSON":                 {"fr", withHello(`Bonjour`), "invalid character"},
		"a number":                 {"fr", withHello(`7`), "unmarshal JSON number"},
		"missing":                  {"fr", fileOf(hello), "a.seats is missing"},
		"extra":                    {"fr", fileOf(hello, seats, `"b.bye": "Salut"`), "b.bye is not in English"},
		"repeated":                 {"fr", fileOf(hello, hello, seats), "duplicate"},
		"unsorted":                 {"fr", fileOf(seats, hello), "a.hello belongs before a.seats"},
		"two on a line":            {"fr", fileOf(hello + ", " + seats), "exactly one entry"},
		"a key without an area":    {"fr", fileOf(hello, seats, `"bye": "Salut"`), "bye is not like area.camelCaseName"},
		"empty":                    {"fr", withHello(`" "`), "empty"},
		"null":                     {"fr", withHello(`null`), "empty"},
		"an empty form":            {"fr", withSeats(`{"one": "", "other": "Des places"}`), "empty"},
		"an unclosed brace":        {"fr", withHello(`"Bonjour {name} {"`), "brace"},
		"double braces":            {"fr", withHello(`"Bonjour {{name}}"`), "brace"},
		"a translated placeholder": {"fr", withHello(`"Bonjour {nom}"`), "placeholders [nom], want [name]"},
		"a lost placeholder":       {"fr", withHello(`"Bonjour"`), "placeholders [], want [name]"},
		"a placeholder in a form":  {"fr", withSeats(`{"one": "{name}", "other": "Des places"}`), "placeholders [name], want []"},
		"no other form":            {"fr", withSeats(`{"one": "Une place"}`), "forms [one], want [one other]"},
		"no forms":                 {"fr", withSeats(`"{count} places"`), "forms [other], want [one other]"},
		"too few forms":            {"pl", fileOf(hello, seats), "forms [one other], want [few many one other]"},
		"an unknown form":          {"fr", withSeats(`{"one": "a", "other": "b", "plural": "c"}`), "forms [one other plural]"},
		"a form that is not used":  {"fr", withSeats(`{"one": "a", "other": "b", "zero": "c"}`), "forms [one other zero]"},
		"forms without a count":    {"fr", withHello(`{"one": "{name}", "other": "{name}"}`), "English has no count"},
	} {
		got := strings.Join(faultsOfFile(test.code, test.file, english), "; ")
		if !strings.Contains(got, test.want) || test.want == "" && got != "" {
			t.Errorf("%s: found %q, want %q", name, got, test.want)
		}
	}
}

// faultsOfFile returns what is wrong with data, the file of the language with code.
func faultsOfFile(code, data string, english *Catalogue) []string {
	catalogue, err := Decode(code, []byte(data))
	if err != nil {
		return []string{err.Error()}
	}

	faults := faultsOfLayout(data)
	for _, key := range slices.Sorted(maps.Keys(english.entries)) {
		if _, isPresent := catalogue.entries[key]; !isPresent {
			faults = append(faults, key+" is missing")
		}
	}
	for _, key := range slices.Sorted(maps.Keys(catalogue.entries)) {
		original, isInEnglish := english.entries[key]
		if !isInEnglish {
			faults = append(faults, key+" is not in English")
			continue
		}
		for _, fault := range slices.Concat(faultsOfTexts(catalogue.entries[key], original), faultsOfForms(catalogue, key, original)) {
			faults = append(faults, key+" "+fault)
		}
	}
	return faults
}

// faultsOfLayout checks that data has one entry on each line, in the order of the keys.
func faultsOfLayout(data string) (faults []string) {
	body := strings.TrimSuffix(strings.TrimPrefix(data, "{\n"), "\n}\n")
	previous := ""
	for line := range strings.SplitSeq(body, "\n") {
		var entries map[string]entry
		err := json.Unmarshal([]byte("{"+strings.TrimSuffix(line, ",")+"}"), &entries)
		if err != nil || len(entries) != 1 {
			faults = append(faults, fmt.Sprintf("the line %q must have exactly one entry", line))
			continue
		}

		key := slices.Collect(maps.Keys(entries))[0]
		switch {
		case !keyShape.MatchString(key):
			faults = append(faults, key+" is not like area.camelCaseName")
		case key < previous:
			faults = append(faults, key+" belongs before "+previous)
		}
		previous = key
	}
	return faults
}

// faultsOfTexts checks each text of translated against original, the English entry.
func faultsOfTexts(translated, original entry) (faults []string) {
	want := placeholdersIn(textsOf(original)[otherForm])
	// A plural form can spell out its number, or do without it.
	mayOmitCount := translated.forms != nil || original.forms != nil
	// An organiser's noun for a type has no known gender, so a language may have to say "event" instead.
	isOptional := func(name string) bool { return mayOmitCount && name == countName || name == "type" }
	want = slices.DeleteFunc(want, isOptional)

	for _, text := range textsOf(translated) {
		got := slices.DeleteFunc(placeholdersIn(text), isOptional)
		switch {
		case strings.TrimSpace(text) == "":
			faults = append(faults, "has an empty text")
		case strings.ContainsAny(placeholder.ReplaceAllString(text, ""), "{}"):
			faults = append(faults, "has a brace that is not part of a placeholder")
		case !slices.Equal(got, want):
			faults = append(faults, fmt.Sprintf("has the placeholders %v, want %v", got, want))
		}
	}
	return faults
}

// faultsOfForms checks the plural forms of catalogue's entry for key. original is the English entry.
func faultsOfForms(catalogue *Catalogue, key string, original entry) []string {
	translated := catalogue.entries[key]
	if translated.forms == nil && original.forms == nil {
		return nil
	}
	if original.forms == nil && !slices.Contains(placeholdersIn(original.text), countName) {
		return []string{"has plural forms, but English has no count to select one"}
	}

	needed := map[string]bool{otherForm: true}
	for count := range 1000 { // the rules for whole numbers look at the last three digits at most
		needed[catalogue.formFor(count)] = true
	}
	got := slices.Sorted(maps.Keys(textsOf(translated)))
	if want := slices.Sorted(maps.Keys(needed)); !slices.Equal(got, want) {
		return []string{fmt.Sprintf("has the plural forms %v, want %v", got, want)}
	}
	return nil
}

// textsOf returns the texts of e by their plural forms.
func textsOf(e entry) map[string]string {
	if e.forms == nil {
		return map[string]string{otherForm: e.text}
	}
	return e.forms
}

// placeholdersIn returns the names of the placeholders in text, sorted and once each.
func placeholdersIn(text string) (names []string) {
	for _, match := range placeholder.FindAllStringSubmatch(text, -1) {
		names = append(names, match[1])
	}
	slices.Sort(names)
	return slices.Compact(names)
}
