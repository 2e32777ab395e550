package dems

import (
	"encoding/json/v2"
	"testing"
)

// The wanted bytes are those of encoding/json in Go 1.26, with which releases up to 0.12.0 wrote their logs.
func TestQuotedTextKeepsItsBytes(t *testing.T) {
	for text, want := range map[string]string{
		"":                  `""`,
		"Zoë <東京> & 🎭/\x7f": "\"Zoë <東京> & 🎭/\x7f\"",
		"a\"b\\c\b\f\n\r\t": `"a\"b\\c\b\f\n\r\t"`,
		"\x00\x1b\v":        `"\u0000\u001b\u000b"`,
		"\u2028\u2029":      `"\u2028\u2029"`,
		"caf\xe9 \xe6\x9d":  `"caf\ufffd \ufffd\ufffd"`,
		"caf\ufffd":         "\"caf\ufffd\"",
	} {
		got := string(appendQuoted(nil, text))
		if got != want {
			t.Errorf("%q is quoted as %s, want %s", text, got, want)
		}

		var read string
		if err := json.Unmarshal([]byte(got), &read); err != nil || read != string([]rune(text)) {
			t.Errorf("%s is read as %q, %v", got, read, err)
		}
	}
}
