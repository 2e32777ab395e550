// Package language has every text that guests read, in one catalogue for each language, and chooses among the languages.
//
// A catalogue is a file in the directory catalogues. Keys that begin with "mail." are only for email. All others are
// page keys, which the console gets with its page. Code writes each key whole, as a literal, so that tests can find
// missing and unused entries.
//
// The package stores nobody's language, and starts no goroutine.
package language

import (
	"embed"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	"golang.org/x/text/feature/plural"
	textlanguage "golang.org/x/text/language"
)

const (
	englishCode = "en"
	// mailPrefix begins the keys that pages don't get.
	mailPrefix = "mail."
	// countName is the placeholder that selects a plural form.
	countName = "count"
	// otherForm is the plural form that every language has.
	otherForm = "other"
)

// formNames has the names that Unicode's CLDR gives to the plural forms.
var formNames = map[plural.Form]string{
	plural.Zero: "zero", plural.One: "one", plural.Two: "two", plural.Few: "few", plural.Many: "many", plural.Other: otherForm,
}

//go:embed catalogues/*.json
var files embed.FS

// known returns every language, in the order of the codes. It panics if a file is malformed, which the tests rule out.
var known = sync.OnceValue(func() List {
	entries, err := files.ReadDir("catalogues")
	if err != nil {
		panic(err)
	}

	var all List
	for _, file := range entries {
		data, err := files.ReadFile("catalogues/" + file.Name())
		if err != nil {
			panic(err)
		}
		catalogue, err := Decode(strings.TrimSuffix(file.Name(), ".json"), data)
		if err != nil {
			panic(err)
		}
		all = append(all, catalogue)
	}
	return all
})

// Catalogue has the texts of one language. It never changes, so it is safe for concurrent use.
type Catalogue struct {
	// Code is the language's BCP 47 tag, such as fr. It is also the name of its file.
	Code string

	tag     textlanguage.Tag
	entries map[string]entry
}

// entry is either one text, or a text for each plural form.
type entry struct {
	text  string
	forms map[string]string // nil if there is only text
}

// UnmarshalJSON reads a string, or an object of plural forms.
func (e *entry) UnmarshalJSON(data []byte) error {
	if data[0] == '{' {
		return json.Unmarshal(data, &e.forms)
	}
	return json.Unmarshal(data, &e.text)
}

// MarshalJSON is the inverse of UnmarshalJSON.
func (e entry) MarshalJSON() ([]byte, error) {
	if e.forms != nil {
		return json.Marshal(e.forms, json.Deterministic(true))
	}
	return json.Marshal(e.text)
}

// Decode returns the catalogue in data, which is the content of a file for the language with code.
func Decode(code string, data []byte) (*Catalogue, error) {
	tag, err := textlanguage.Parse(code)
	if err != nil {
		return nil, fmt.Errorf("the name of the catalogue %q: %w", code, err)
	}

	catalogue := &Catalogue{Code: code, tag: tag}
	if err := json.Unmarshal(data, &catalogue.entries); err != nil {
		return nil, fmt.Errorf("the catalogue %q: %w", code, err)
	}
	return catalogue, nil
}

// English returns the default language, whose keys every other catalogue has too.
func English() *Catalogue { return known().find(englishCode) }

// Text returns the text for key. values has a name and then a value for each placeholder:
//
//	c.Text("mail.ticket.position", "number", 1, "total", 2)
//
// An int with the name count also selects the plural form. Braces in a value are not placeholders. So that a mistake
// is visible, an unknown key is returned as it is, and a placeholder without a value stays in the text.
func (c *Catalogue) Text(key string, values ...any) string {
	found, isKnown := c.entries[key]
	if !isKnown {
		return key
	}
	if found.forms == nil {
		return fill(found.text, values)
	}

	text := found.forms[otherForm]
	if count, hasCount := valueOf(countName, values).(int); hasCount {
		if form, hasForm := found.forms[c.formFor(count)]; hasForm {
			text = form
		}
	}
	return fill(text, values)
}

// formFor returns the name of the plural form for count.
func (c *Catalogue) formFor(count int) string {
	magnitude := max(count, -count, 0) // MatchPlural panics if it gets a negative number
	return formNames[plural.Cardinal.MatchPlural(c.tag, magnitude, 0, 0, 0, 0)]
}

// fill replaces the placeholders in text.
func fill(text string, values []any) string {
	var filled strings.Builder
	for {
		before, rest, _ := strings.Cut(text, "{")
		name, after, isPlaceholder := strings.Cut(rest, "}")
		if !isPlaceholder {
			return filled.String() + text
		}

		filled.WriteString(before)
		if value := valueOf(name, values); value != nil {
			fmt.Fprint(&filled, value)
		} else {
			filled.WriteString("{" + name + "}")
		}
		text = after
	}
}

// valueOf returns the value that follows name in values, or nil.
func valueOf(name string, values []any) any {
	for i := 0; i+1 < len(values); i += 2 {
		if values[i] == name {
			return values[i+1]
		}
	}
	return nil
}

// PageKeys returns the keys of the texts that pages use, in sorted order.
func PageKeys() []string {
	keys := slices.Sorted(maps.Keys(English().entries))
	return slices.DeleteFunc(keys, func(key string) bool { return strings.HasPrefix(key, mailPrefix) })
}

// PageTexts returns a JSON array with the entry for each of PageKeys: a string, or an object of plural forms. The
// characters <, > and & are escaped, so the array can be the content of a script element.
func (c *Catalogue) PageTexts() []byte {
	var entries []entry
	for _, key := range PageKeys() {
		entries = append(entries, c.entries[key])
	}
	encoded, _ := json.Marshal(entries, jsontext.EscapeForHTML(true)) // Decode has checked that the texts are valid UTF-8
	return encoded
}
