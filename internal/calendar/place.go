package calendar

import (
	"slices"
	"strings"
	"unicode"

	"golang.org/x/text/unicode/norm"
)

// Place returns where an event is, for messages and calendars: its venue, and then its city unless the venue already
// names that. Either can be empty. The console's placeOf has the same rule, and testdata/places.json tests both.
func Place(venue, city string) string {
	switch {
	case venue == "":
		return city
	case namesCity(venue, city):
		return venue
	}
	return venue + ", " + city
}

// namesCity reports whether venue is an address in city. A name that only begins like the city, such as Toronto Room,
// says nothing about where it is.
func namesCity(venue, city string) bool {
	name := wordsIn(city)
	parts := strings.Split(strings.ReplaceAll(venue, "(", ","), ",")
	endsWithCity := func(text string) bool { return strings.HasSuffix(wordsIn(text), name) }
	beginsWithCity := func(text string) bool { return strings.HasPrefix(wordsIn(text), name) }

	return strings.HasSuffix(venue, city) || // some scripts have no spaces between words
		endsWithCity(venue) || // the city's own name can have a comma
		slices.ContainsFunc(parts, endsWithCity) || // 75001 Paris, France
		slices.ContainsFunc(parts[1:], beginsWithCity) // 1 Front St, Toronto ON
}

// wordsIn returns text without case, accents and punctuation, and with a space around each word.
func wordsIn(text string) string {
	plain := strings.Map(func(r rune) rune {
		switch {
		case unicode.IsMark(r):
			return -1
		case unicode.IsLetter(r), unicode.IsNumber(r):
			return unicode.ToLower(r)
		}
		return ' '
	}, norm.NFD.String(text))
	return " " + strings.Join(strings.Fields(plain), " ") + " "
}
