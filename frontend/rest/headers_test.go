package rest

import (
	"regexp"
	"strconv"
	"testing"
)

// FuzzUnquote compares unquote with the grammar of quoted strings, and with strconv.
func FuzzUnquote(f *testing.F) {
	for _, seed := range []string{
		``, `"`, `""`, `"a b"`, `"a b`, `a b"`, `"a "b"`, `"a \"b"`, `"a \b"`, `"a \"`, `"a \\"`, `"é"`, "\"a\tb\"",
	} {
		f.Add(seed)
	}
	// Printable ASCII in quotes, where each quote and backslash is escaped by a backslash.
	grammar := regexp.MustCompile(`^"([ !#-\[\]-~]|\\["\\])*"$`)

	f.Fuzz(func(t *testing.T, value string) {
		got, ok := unquote(value)
		want, _ := strconv.Unquote(value)
		if ok != grammar.MatchString(value) || ok && got != want {
			t.Errorf("unquote(%q) = %q, %t", value, got, ok)
		}
	})
}
