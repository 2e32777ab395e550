package input

import (
	"slices"
	"testing"
)

func TestUnquote(t *testing.T) {
	for value, want := range map[string]string{
		"\ufeff a b\u00a0\u200b\u202c\r": "a b",
		` "a" `:                          "a",
		`' a '`:                          "a",
		"“a”":                            "a",
		`"St. John's"`:                   "St. John's",
		`"`:                              `"`,
		`"a'`:                            `"a'`,
		`"a","b"`:                        `"a","b"`,
	} {
		if got := Unquote(value); got != want {
			t.Errorf("Unquote(%q) = %q, want %q", value, got, want)
		}
	}
}

func TestList(t *testing.T) {
	for text, want := range map[string][]string{
		" , ":                 nil,
		"n1, n2,":             {"n1", "n2"},
		"n1\r\nn2\u00a0,\nn3": {"n1", "n2", "n3"},
		"NYC=New York":        {"NYC=New York"},
	} {
		if got := List(text); !slices.Equal(got, want) {
			t.Errorf("List(%q) = %q, want %q", text, got, want)
		}
	}
}
