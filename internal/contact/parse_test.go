package contact

import (
	"errors"
	"strings"
	"testing"

	"dems"
)

func TestCanonicalAddress(t *testing.T) {
	for typed, want := range map[string]string{
		" Ana.Roy+Tag@Example.ORG\u00a0\n": "ana.roy+tag@example.org",
		"o'brien@BÜCHER.example":           "o'brien@xn--bcher-kva.example",
		"ana@straße.example":               "ana@xn--strae-oqa.example",
		"ana@STRAẞE.example":               "ana@strasse.example",  // as in 0.12.0
		"\u212aim@example.org":             "\u212aim@example.org", // the Kelvin sign is not the K of Kim
		"root@localhost":                   "root@localhost",
	} {
		if got, err := ParseAddress(typed); err != nil || got.Canonical != want || got.Typed != strings.TrimSpace(typed) {
			t.Errorf("ParseAddress(%q) = %+v, %v, want the canonical form %s", typed, got, err, want)
		}
	}
}

func TestInvalidAddressIsNotQuoted(t *testing.T) {
	for _, typed := range []string{
		"", "zoe", "@zoe.org", "zoe@", "zoe@gmail", "zoe@example.org.", "zoe@example..org", "zoe.@example.org", "zoe roy@example.org",
		"Zoe <zoe@example.org>", "zoe@example.org, ann@example.org", `"zoe"@example.org`, "zoe@192.0.2.1", "zoe@[192.0.2.1]",
		"zoe@example.org\r\nSubject: x", "zoe\nBcc:@example.org", "zoe\x00@example.org", "zoe\xff@example.org", "zoe@ex\xffample.org",
		"zoe@example.org>", "zoe@exa\u202emple.org", strings.Repeat("zoe", 81) + "@example.org", strings.Repeat("zoe", 82) + "@ü.org",
	} {
		if _, err := ParseAddress(typed); !errors.Is(err, dems.MalformedRequest) || strings.Contains(err.Error(), "zoe") {
			t.Errorf("ParseAddress(%q) fails with %v, want malformed_request without the address", typed, err)
		}
	}
}

func TestNameIsOneLineInAnyScript(t *testing.T) {
	for name, isValid := range map[string]bool{
		"علی\u200cرضا": true, "<b>=1+1</b>": true, strings.Repeat("é", 100): true,
		"a" + strings.Repeat("é", 100): false, "a\tb": false, "a\x1b[2J": false, "a\u0085b": false, "a\u202eb": false, "C\xf4t\xe9": false,
	} {
		if got, err := ParseName(" " + name + " "); (err == nil) != isValid || isValid && got != name {
			t.Errorf("ParseName(%q) = %q, %v; want it to be valid: %t", name, got, err, isValid)
		}
	}
}
