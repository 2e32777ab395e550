package input

import (
	"bufio"
	"bytes"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/iotest"
	"testing/synctest"
	"unicode/utf8"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/unicode"
)

func TestReadFile(t *testing.T) {
	path := filepath.Join(t.TempDir(), "text")
	if _, err := ReadFile(path); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("a missing file: %v", err)
	}

	for saved, want := range map[string]string{
		"":                                 "",
		"\xff":                             "\xff",
		"\xff\xfe":                         "",
		"a\r\nb\rc\n\r\r\nd":               "a\nb\nc\n\n\nd",
		"\ufeffé\r\n":                      "é\n",
		"a\n\ufeffb\ufeff":                 "a\nb\ufeff",
		"caf\xe9\r":                        "caf\xe9\n",
		"\xff\xfe\xe9\x00\r\x00\n\x00":     "é\n",
		"\xfe\xff\x00\xe9\xd8\x3c\xdf\xab": "é🎫",
		"\xff\xfea\x00b":                   "a\ufffd",
	} {
		if err := os.WriteFile(path, []byte(saved), 0o600); err != nil {
			t.Fatal(err)
		}

		got, err := ReadFile(path)
		if err != nil || string(got) != want {
			t.Errorf("%q is read as %q, %v; want %q", saved, got, err, want)
		}
	}
}

func TestReaderPassesOnEachLineAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		source, typed := io.Pipe()
		text := bufio.NewReader(NewReader(source))

		for _, line := range []string{"\n", "a\r", "\nb\n"} {
			go typed.Write([]byte(line))

			got, err := text.ReadString('\n')
			if err != nil || got != strings.TrimSpace(line)+"\n" {
				t.Errorf("%q is read as %q, %v", line, got, err)
			}
		}
	})
}

func TestReaderReportsErrors(t *testing.T) {
	for _, start := range []string{"", "\xff", "text"} {
		source := io.MultiReader(strings.NewReader(start), iotest.ErrReader(io.ErrClosedPipe))
		if _, err := io.ReadAll(NewReader(source)); !errors.Is(err, io.ErrClosedPipe) {
			t.Errorf("after %q: %v", start, err)
		}
	}
}

func FuzzDecode(f *testing.F) {
	f.Add("a\r\n\ufeffb\r")
	f.Add("\xff\xfea\x00\r")
	f.Add(strings.Repeat("é🎫\r\n", 2000))

	f.Fuzz(func(t *testing.T, text string) {
		want := Decode([]byte(text))
		got, err := io.ReadAll(NewReader(iotest.OneByteReader(strings.NewReader(text))))
		if err != nil || !bytes.Equal(got, want) || bytes.ContainsRune(got, '\r') {
			t.Fatalf("byte by byte %q, %v; at once %q", got, err, want)
		}

		if !utf8.ValidString(text) {
			return
		}
		for _, marked := range []encoding.Encoding{
			unicode.UTF8BOM, unicode.UTF16(unicode.LittleEndian, unicode.UseBOM), unicode.UTF16(unicode.BigEndian, unicode.UseBOM),
		} {
			saved, err := marked.NewEncoder().String(text)
			got := Decode([]byte(saved))
			if err != nil || !bytes.Equal(got, want) {
				t.Errorf("in %s: %q, %v; want %q", marked, got, err, want)
			}
		}
	})
}
