// Package contact checks the names and email addresses that people type, and builds the commands that store them. Its
// errors are of type *dems.Error, and never quote a name or an address. It starts no goroutine.
//
// It uses Unicode tables, which differ between versions of Go, so the state machine must not call it.
package contact

import (
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/net/idna"

	"dems"
	"dems/internal/program/input"
)

// ParseName returns text without the spaces around it. The result may be empty.
func ParseName(text string) (string, error) {
	name := input.Trim(text)
	switch {
	case len(name) > dems.MaxContactNameBytes:
		return "", malformed("The name has %d bytes, but can have at most %d. Shorten it.", len(name), dems.MaxContactNameBytes)
	case !utf8.ValidString(name):
		return "", malformed("The name is not valid UTF-8.")
	case strings.ContainsFunc(name, disturbsLine):
		return "", malformed("The name contains a line break, a tab or another control character. Remove it.")
	}
	return name, nil
}

// disturbsLine reports whether r can change how the text around a name is displayed. Joiners and direction marks can't,
// and Persian and Indic names need them.
func disturbsLine(r rune) bool {
	const (
		lineSeparator = '\u2028'
		lastOverride  = '\u202e'
		firstIsolate  = '\u2066'
		lastIsolate   = '\u2069'
	)
	return unicode.IsControl(r) || r >= lineSeparator && r <= lastOverride || r >= firstIsolate && r <= lastIsolate
}

// Address is one email address. Both forms are safe in a mail header.
type Address struct {
	Typed     string // without the spaces around it
	Canonical string // for comparisons: in ASCII lower case, with the domain in punycode
}

var domains = idna.New(idna.MapForLookup(), idna.BidiRule(), idna.VerifyDNSLength(true))

// ParseAddress parses a bare address, such as ana@example.org. It rejects display names, lists, quotes and IP addresses.
func ParseAddress(text string) (Address, error) {
	typed := input.Trim(text)
	local, domain, _ := strings.Cut(typed, "@")
	switch {
	case len(typed) > dems.MaxEmailBytes:
		return Address{}, malformed("The email address has %d bytes, but can have at most %d.", len(typed), dems.MaxEmailBytes)
	case strings.Count(typed, "@") != 1 || local == "":
		return Address{}, malformed("The email address must be a single address with one @, such as name@example.org.")
	case strings.ContainsFunc(local, isForbiddenInLocalPart) || hasEmptyLabel(local):
		return Address{}, malformed("The email address has a space, a misplaced dot or another invalid character before its @.")
	}

	// Accounts are stored under the canonical form, so it must not change. Since Unicode 15.1, the library maps ẞ to ß.
	ascii, err := domains.ToASCII(strings.ReplaceAll(domain, "ẞ", "ss"))
	if err != nil || !utf8.ValidString(domain) || !isMailDomain(ascii) {
		return Address{}, malformed("The email address must have a complete domain after its @, such as example.org.")
	}

	canonical := strings.Map(lowerASCII, local) + "@" + ascii
	if len(canonical) > dems.MaxEmailBytes {
		return Address{}, malformed("With its domain in punycode, the email address has more than %d bytes.", dems.MaxEmailBytes)
	}
	return Address{Typed: typed, Canonical: canonical}, nil
}

// lowerASCII keeps the case of other letters. Otherwise, the Kelvin sign would become a k, and reach another person's account.
func lowerASCII(r rune) rune {
	if r > unicode.MaxASCII {
		return r
	}
	return unicode.ToLower(r)
}

func isForbiddenInLocalPart(r rune) bool {
	return !unicode.In(r, unicode.L, unicode.M, unicode.N) && !strings.ContainsRune(".!#$%&'*+-/=?^_`{|}~", r)
}

func hasEmptyLabel(text string) bool { return slices.Contains(strings.Split(text, "."), "") }

// isMailDomain reports whether domain has a top-level domain, which people often forget, or is localhost.
func isMailDomain(domain string) bool {
	dot := strings.LastIndexByte(domain, '.')
	return domain == "localhost" || dot > 0 && !hasEmptyLabel(domain) && strings.ContainsFunc(domain[dot:], unicode.IsLetter)
}

func malformed(format string, arguments ...any) error {
	return dems.Errorf(dems.MalformedRequest, format, arguments...)
}
