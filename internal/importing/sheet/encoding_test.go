package sheet

import (
	"errors"
	"strings"
	"testing"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/encoding/japanese"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/encoding/unicode/utf32"
)

func TestUnknownEncodingIsAQuestion(t *testing.T) {
	filler := strings.Repeat("TORE040331,Jazz\r\n", 20_000)
	for name, test := range map[string]struct {
		text         string
		line         int
		windows, mac string
	}{
		"Mac Roman":     {"event,title\rTORM040331,Avec L\x8ea Roy", 2, `"LŽa"`, `"Léa"`},
		"Windows-1252":  {"event,title\nTORM040331,Caf\xe9", 2, `"Café"`, `"CafÈ"`},
		"first byte":    {"\xc9v\xe9nement,titre\n", 1, `"Événement"`, `"…vÈnement"`},
		"last line":     {"event,title\r\n" + filler + "TORM040331,Zo\xeb\r\n", 20_002, `"Zoë"`, `"ZoÎ"`},
		"chance UTF-8":  {"event,title\nTORM040331,L\xd5\x8et\x8e", 2, `"LÕŽtŽ"`, `"L’été"`},
		"NDJSON string": {`{"op":"addEvent","title":"Caf` + "\xe9\"}", 1, `"Café"`, `"CafÈ"`},
	} {
		_, err := Open(t.Context(), strings.NewReader(test.text), "", "")
		unknown, asks := errors.AsType[*EncodingError](err)
		if !asks {
			t.Errorf("%s: got %v, want a question", name, err)
			continue
		}

		got := unknown.Problem()
		if got.Line != test.line || got.Fix != nil || len(got.Answers) != 2 ||
			!strings.Contains(got.Answers[0].Why, test.windows) || !strings.Contains(got.Answers[1].Why, test.mac) {
			t.Errorf("%s: got %v, want line %d with %s and %s", name, err, test.line, test.windows, test.mac)
		}
	}
}

func TestEncodingFlag(t *testing.T) {
	little, big := unicode.UTF16(unicode.LittleEndian, unicode.IgnoreBOM), unicode.UTF16(unicode.BigEndian, unicode.IgnoreBOM)

	for _, test := range []struct {
		saved                encoding.Encoding
		title, flag, refusal string
	}{
		{saved: charmap.Windows1252, title: "“AMANHÃ” CAFÉ\u00a0: Zoë", flag: "Windows-1252"},
		{saved: charmap.Macintosh, title: "L’été de Léa", flag: "macintosh"},
		{saved: charmap.Macintosh, title: "Léa", flag: "mac-roman"},
		{saved: charmap.Windows1251, title: "Чайка", flag: "windows-1251"},
		{saved: japanese.ShiftJIS, title: "ﾃｽﾄ公演", flag: "shift_jis"},
		{saved: little, title: "Léa", flag: "utf-16le"},
		{saved: big, title: "Léa", flag: "utf-16be"},
		{saved: unicode.UTF8, title: "Léa", flag: "windows-1252"},
		{saved: unicode.UTF8, title: "ERDŐS \ufffd", flag: "utf-8"},
		{saved: unicode.UTF16(unicode.BigEndian, unicode.UseBOM), title: "Léa", flag: "macintosh"},

		{saved: charmap.Macintosh, title: "Fête", flag: "windows-1252", refusal: "line 2 has bytes that are not Windows 1252"},
		{saved: charmap.Macintosh, title: "Léa", flag: "utf-8", refusal: "--encoding macintosh"},
		{saved: little, title: "Lea", flag: "utf-8", refusal: "--encoding utf-16le"},
		{saved: big, title: "Léa", flag: "utf-16le", refusal: "--encoding utf-16be"},
		{saved: utf32.UTF32(utf32.LittleEndian, utf32.UseBOM), flag: "utf-8", refusal: "UTF-32"},
		{saved: utf32.UTF32(utf32.BigEndian, utf32.UseBOM), flag: "utf-8", refusal: "UTF-32"},
		{saved: utf32.UTF32(utf32.LittleEndian, utf32.IgnoreBOM), flag: "utf-16le", refusal: "UTF-32"},
		{saved: encoding.Nop, title: "Zoë et L\xe9a", flag: "windows-1252", refusal: "mixes encodings"},
	} {
		options := testOptions()
		if err := options.Set(Flag{Name: FlagEncoding, Value: test.flag}); err != nil {
			t.Fatal(err)
		}

		want := "seminar/TORM040331|" + test.title
		if test.refusal != "" {
			want = "error: " + test.refusal
		}
		expect(t, test.flag, reading([]byte(encoded(test.saved, "event,title\nTORM040331,"+test.title)), "", options), want)
	}

	marked := []byte("\ufeffevent,title\nTORM040331,L\xe9a")
	expect(t, "invalid bytes after a mark", reading(marked, "", testOptions()), "error: mark of UTF-8, but line 2")

	if err := new(Options).Set(Flag{Name: FlagEncoding, Value: "klingon"}); err == nil {
		t.Error("an unknown encoding is accepted")
	}
}
