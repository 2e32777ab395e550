// Package spelling normalises text for searches, and spells names the way that the console's sales counter does in
// customer IDs. It starts no goroutine.
//
// It uses Unicode tables, which differ between versions of Go, so no replicated state may depend on it.
package spelling

import (
	"hash/fnv"
	"strconv"
	"strings"
	"unicode"

	"golang.org/x/text/unicode/norm"

	"dems"
)

// letters spells the lowercase Latin letters that are not a plain letter with an accent.
var letters = map[rune]string{
	'ß': "ss", 'æ': "ae", 'œ': "oe", 'ø': "o", 'đ': "d", 'ð': "d", 'þ': "th", 'ł': "l", 'ı': "i", 'ħ': "h", 'ŋ': "ng", 'ə': "e",
}

// apostrophes are the characters that people and word processors write for an apostrophe.
const apostrophes = "'’‘‛ʼʻ`´′＇"

// Loose returns lowercase text without apostrophes, and with plain Latin letters. Other scripts keep their marks, which
// make different letters there.
func Loose(text string) string {
	if !strings.ContainsFunc(text, func(r rune) bool { return r > unicode.MaxASCII || r == '\'' || r == '`' }) {
		return text
	}

	var loose strings.Builder
	for _, r := range withoutAccents(norm.NFD.String(text)) {
		switch plain, isSpelled := letters[r]; {
		case isSpelled:
			loose.WriteString(plain)
		case !strings.ContainsRune(apostrophes, r):
			loose.WriteRune(r)
		}
	}
	return loose.String()
}

// withoutAccents drops the marks of the Latin letters in a decomposed text, and composes the rest.
func withoutAccents(decomposed string) string {
	isAfterLatin := false
	return norm.NFC.String(strings.Map(func(r rune) rune {
		if !unicode.IsMark(r) {
			isAfterLatin = unicode.Is(unicode.Latin, r)
		} else if isAfterLatin {
			return -1
		}
		return r
	}, decomposed))
}

// Name writes a name in the characters of an ID: Zoë Smith is Zoe-Smith, and a letter of another script becomes an
// underscore and its lowercase code point in base 36. It must agree with frontend/console/common/customer.js;
// testdata/names.json has examples for both.
func Name(typed string) string {
	plain := strings.Map(func(r rune) rune {
		if r == '\'' || r == '’' || unicode.Is(unicode.Cf, r) {
			return -1
		}
		return r
	}, withoutAccents(norm.NFKD.String(typed)))
	words := strings.FieldsFunc(plain, func(r rune) bool {
		return !unicode.In(r, unicode.L, unicode.M, unicode.N) && !strings.ContainsRune("._:|-", r)
	})

	var name strings.Builder
	for _, r := range strings.Join(words, "-") {
		lower := unicode.ToLower(r)
		switch spelled, isLatin := letters[lower]; {
		case r <= unicode.MaxASCII:
			name.WriteRune(r)
		case !isLatin:
			name.WriteString("_" + strconv.FormatInt(int64(lower), 36))
		case r == lower:
			name.WriteString(spelled)
		default:
			name.WriteString(strings.ToUpper(spelled[:1]) + spelled[1:])
		}
	}
	return name.String()
}

// WithOtherSigma returns a word of a Name with the other form of the Greek sigma at its end, or "" if it ends with none.
// A word that was typed in capitals ends with σ, and otherwise with ς.
func WithOtherSigma(word string) string {
	const sigma, finalSigma = "_qr", "_qq"
	if stem, found := strings.CutSuffix(word, sigma); found {
		return stem + finalSigma
	}
	if stem, found := strings.CutSuffix(word, finalSigma); found {
		return stem + sigma
	}
	return ""
}

// Shortened returns a result of Name that fits into an ID. A long one ends with its hash, so that names with the same
// beginning stay apart.
func Shortened(name string) string {
	if len(name) <= dems.MaxOwnNameBytes {
		return name
	}

	hash := fnv.New32a()
	hash.Write([]byte(name))
	return name[:dems.MaxOwnNameBytes-8] + "." + strconv.FormatUint(uint64(hash.Sum32()), 36)
}
