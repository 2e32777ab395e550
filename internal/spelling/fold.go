package spelling

import (
	"slices"
	"strings"
	"sync/atomic"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/cases"
	"golang.org/x/text/unicode/norm"
	"golang.org/x/text/unicode/rangetable"
)

// Searches for people compare folded text. Folding replaces one character at a time from a table, which is fast enough
// to fold every contact during a search, so no folded copy has to be kept in memory.
//
// Unlike the rest of this package, it gives the same result with every version of Go. It changes only characters of
// Unicode 13, whose decomposition and case folding Unicode promises never to change.
var foldedCharacters = rangetable.Assigned("13.0.0")

// ignored has the marks that people omit when they type a name, and invisible characters. The vowel signs of Indic
// scripts are not among them, because they make different names.
var ignored = &unicode.RangeTable{R16: []unicode.Range16{
	{Lo: 0x00ad, Hi: 0x00ad, Stride: 1}, // soft hyphen
	{Lo: 0x0300, Hi: 0x036f, Stride: 1}, // accents of Latin, Greek and Cyrillic
	{Lo: 0x0591, Hi: 0x05c7, Stride: 1}, // Hebrew points
	{Lo: 0x05f3, Hi: 0x05f3, Stride: 1}, // geresh, which is often typed as an apostrophe
	{Lo: 0x0610, Hi: 0x061c, Stride: 1}, // Arabic honorifics and the direction mark
	{Lo: 0x0640, Hi: 0x0640, Stride: 1}, // tatweel
	{Lo: 0x064b, Hi: 0x065f, Stride: 1}, // Arabic vowels and hamza
	{Lo: 0x0670, Hi: 0x0670, Stride: 1}, // superscript alef
	{Lo: 0x093c, Hi: 0x093c, Stride: 1}, // Devanagari nukta
	{Lo: 0x200b, Hi: 0x200f, Stride: 1}, // joiners and direction marks
	{Lo: 0xfe00, Hi: 0xfe0f, Stride: 1}, // variation selectors
}}

// variants maps final forms, and letters that differ between Arabic and Persian keyboards, to one form.
var variants = map[rune]rune{
	'ך': 'כ',
	'ם': 'מ',
	'ן': 'נ',
	'ף': 'פ',
	'ץ': 'צ',
	'ى': 'ي',
	'ی': 'ي',
	'ک': 'ك',
	'ة': 'ه',
}

// separators divide the words of a name.
const separators = " \t\r\n,;<>()\"-‐–—、・·\u05be\u060c"

// foldedPages has the folded forms of the characters in the first two planes. Each page is computed when it is needed.
var foldedPages [0x200]atomic.Pointer[[256]string]

// foldedASCII has the folded form of each ASCII character, or 0 if it is dropped.
var foldedASCII = func() (table [utf8.RuneSelf]byte) {
	for r := range rune(len(table)) {
		copy(table[r:], computeFolded(r))
	}
	return table
}()

func folded(r rune) string {
	if int(r>>8) >= len(foldedPages) {
		return string(r)
	}

	page := foldedPages[r>>8].Load()
	if page == nil {
		page = new([256]string)
		for i := range page {
			page[i] = computeFolded(r&^0xff | rune(i))
		}
		foldedPages[r>>8].Store(page)
	}
	return page[r&0xff]
}

func computeFolded(character rune) string {
	switch {
	case !unicode.Is(foldedCharacters, character):
		return string(character)
	case strings.ContainsRune(apostrophes, character): // one of them would decompose into a space
		return ""
	}

	var result strings.Builder
	for _, r := range norm.NFKD.String(cases.Fold().String(norm.NFKD.String(string(character)))) {
		switch {
		case strings.ContainsRune(separators, r):
			result.WriteByte(' ')
		case letters[r] != "":
			result.WriteString(letters[r])
		case variants[r] != 0:
			result.WriteRune(variants[r])
		case !unicode.Is(ignored, r):
			result.WriteRune(r)
		}
	}
	return result.String()
}

// AppendFolded appends text to dst without case, accents and apostrophes, and with spaces between its words. Chinese,
// Japanese and Korean names are written both with and without spaces, so they get none.
func AppendFolded(dst []byte, text string) []byte {
	isAfterCJK := false
	for text != "" {
		if text[0] < utf8.RuneSelf && !isAfterCJK {
			dst, text = appendFoldedASCII(dst, text)
			continue
		}

		r, size := utf8.DecodeRuneInString(text)
		text = text[size:]
		if form := folded(r); form != " " || !isAfterCJK {
			for i := range len(form) { // for so few bytes, this is faster than a call to copy them
				dst = append(dst, form[i])
			}
			isAfterCJK = r >= 0x1100 && r <= 0x11ff || r >= 0x3005 && r <= 0x9fff || r >= 0xac00 && r <= 0xd7ff
		}
	}
	return dst
}

// appendFoldedASCII is the fast path of AppendFolded for the ASCII characters with which text begins.
func appendFoldedASCII(dst []byte, text string) (extended []byte, rest string) {
	end, read := len(dst), 0
	dst = slices.Grow(dst, len(text))[:end+len(text)]
	for ; read < len(text) && text[read] < utf8.RuneSelf; read++ {
		if b := foldedASCII[text[read]]; b != 0 {
			dst[end] = b
			end++
		}
	}
	return dst[:end], text[read:]
}

// FoldedWords returns the folded words of a search text. It drops the dot of an initial, so "J. Smith" finds John Smith.
func FoldedWords(text string) (words []string) {
	for word := range strings.FieldsFuncSeq(text, func(r rune) bool { return folded(r) == " " }) {
		word = strings.TrimRight(string(AppendFolded(nil, word)), ".")
		if word != "" {
			words = append(words, word)
		}
	}
	return words
}
