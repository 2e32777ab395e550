// Package zone reads the names of time zones as people type them, and loads their rules. It starts no goroutine.
package zone

import (
	"strings"
	_ "time/tzdata" // a container may have no tz database
	"unicode"

	"dems"
	"dems/internal/program/input"
)

// Parse returns the name that a time zone has in the tz database. It also reads most names in another letter
// case, or with spaces for underscores.
func Parse(text string) (string, bool) {
	text = strings.ReplaceAll(input.Trim(text), " ", "_")
	if len(text) > dems.MaxZoneBytes {
		return "", false
	}

	for _, name := range []string{text, capitalised(text), strings.ToUpper(text)} {
		if isZone(name) {
			return name, true
		}
	}
	return "", false
}

// isZone reports whether a name stands for the same time zone on every machine. Go also loads Local, and
// whatever else lies among a machine's zones, such as localtime and posix/UTC.
func isZone(name string) bool {
	if name == "" || name == "Local" || !unicode.IsUpper(rune(name[0])) {
		return false
	}

	_, err := Load(name)
	return err == nil
}

// capitalised returns text with the first letter of each word in uppercase, and the others in lowercase.
func capitalised(text string) string {
	inWord := false
	return strings.Map(func(r rune) rune {
		begins := !inWord
		inWord = unicode.IsLetter(r)
		if begins {
			return unicode.ToUpper(r)
		}
		return unicode.ToLower(r)
	}, text)
}
