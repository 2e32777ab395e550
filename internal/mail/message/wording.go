package message

import (
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"dems/internal/language"
)

// wording is a text that can be written in any language. A message is composed once, from wordings, whatever its
// languages are. A nil wording says nothing.
type wording func(*language.Catalogue) string

func (w wording) in(catalogue *language.Catalogue) string {
	if w == nil {
		return ""
	}
	return w(catalogue)
}

// entry returns the catalogues' text for key. values is as for Catalogue.Text, but a value can also be a wording.
func entry(key string, values ...any) wording {
	return func(catalogue *language.Catalogue) string {
		translated := slices.Clone(values)
		for i, value := range values {
			if nested, isWording := value.(wording); isWording {
				translated[i] = nested.in(catalogue)
			}
		}
		return catalogue.Text(key, translated...)
	}
}

// verbatim returns text in every language. It is for what the organiser has written.
func verbatim(text string) wording {
	return func(*language.Catalogue) string { return text }
}

// series returns the parts that are not empty, with commas between them.
func series(parts ...wording) wording {
	return func(catalogue *language.Catalogue) string {
		var texts []string
		for _, part := range parts {
			texts = append(texts, part.in(catalogue))
		}
		return join(", ", texts...)
	}
}

// capitalised returns w for the start of a line. French, for example, begins a date with a lowercase letter.
func capitalised(w wording) wording {
	return func(catalogue *language.Catalogue) string {
		text := w.in(catalogue)
		first, size := utf8.DecodeRuneInString(text)
		if !unicode.IsLower(first) {
			return text
		}
		return string(unicode.ToTitle(first)) + text[size:]
	}
}

// translation is a wording in one language.
type translation struct{ code, text string }

// translations has a wording in the languages of a message, in their order.
type translations []translation

// translate returns w in each of languages. It omits empty texts and repeats, so a name appears only once.
func translate(w wording, languages language.List) (all translations) {
	for _, catalogue := range languages {
		text := w.in(catalogue)
		isRepeat := slices.ContainsFunc(all, func(earlier translation) bool { return earlier.text == text })
		if text != "" && !isRepeat {
			all = append(all, translation{code: catalogue.Code, text: text})
		}
	}
	return all
}

// What separates the translations of a label on one line, and those that have a line each.
const (
	sameLine = " / "
	newLine  = "\n"
)

func (t translations) join(separator string) string {
	var texts []string
	for _, one := range t {
		texts = append(texts, one.text)
	}
	return strings.Join(texts, separator)
}

// join is like strings.Join, but skips empty parts.
func join(separator string, parts ...string) string {
	return strings.Join(slices.DeleteFunc(parts, func(part string) bool { return part == "" }), separator)
}
