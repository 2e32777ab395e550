package input

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
	"testing/iotest"
)

func TestNumberedLines(t *testing.T) {
	const limit = 16
	full := strings.Repeat("x", limit)

	for text, want := range map[string][]string{
		"":                               nil,
		"\ufeffa\r\n\r\n \t\nb":          {"1 a", "4 b"},
		"\xff\xfea\x00\n\x00b\x00":       {"1 a", "2 b"},
		full + "\r\n" + full:             {"1 " + full, "2 " + full},
		full + "y\nb\n":                  {"1 " + full + "y", "2 b"},
		"a\n" + full + full + full:       {"1 a", "2 " + full + "x"},
		full + full + full + "\n\nb\r\n": {"1 " + full + "x", "3 b"},
	} {
		var got []string
		lines := NewLines(iotest.OneByteReader(strings.NewReader(text)), limit)
		line, number, err := lines.Next()
		for ; err == nil; line, number, err = lines.Next() {
			got = append(got, fmt.Sprint(number, " ", string(line)))
		}

		if err != io.EOF || !slices.Equal(got, want) {
			t.Errorf("%q: got %q and %v, want %q", text, got, err, want)
		}
	}
}

func TestLineThatBreaksOffIsDropped(t *testing.T) {
	lines := NewLines(io.MultiReader(strings.NewReader("a\nb"), iotest.ErrReader(io.ErrUnexpectedEOF)), 16)
	if line, _, err := lines.Next(); string(line) != "a" || err != nil {
		t.Errorf("got %q and %v", line, err)
	}
	if line, number, err := lines.Next(); line != nil || number != 2 || err != io.ErrUnexpectedEOF {
		t.Errorf("got %q, line %d and %v", line, number, err)
	}
}
