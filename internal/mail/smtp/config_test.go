package smtp

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestParseServer(t *testing.T) {
	for text, want := range map[string]Server{
		"smtp://mail.test":                     {Host: "mail.test", Port: "587"},
		" SMTPS://Ann@Mail.Test/ ":             {Host: "mail.test", Port: "465", User: "Ann", ImplicitTLS: true},
		"smtp://ann+x@a.test@mail.test:2525":   {Host: "mail.test", Port: "2525", User: "ann+x@a.test"},
		`"smtp://ann%40a.test@bücher.test:25"`: {Host: "xn--bcher-kva.test", Port: "25", User: "ann@a.test"},
		"smtp://[::1]:25":                      {Host: "::1", Port: "25"},
		"smtp://mail_1":                        {Host: "mail_1", Port: "587"},
	} {
		if got, err := ParseServer(text); got != want || err != nil {
			t.Errorf("%s: got %+v, %v, want %+v", text, got, err, want)
		}
	}

	for _, text := range []string{
		"mail.test:587", "https://mail.test", "smtp://", "smtp://mail.test:0", "smtp://mail.test:70000", "smtp://mail.test?tls=no",
		"smtp://ann:secret@mail.test", "smtp://ann:secret/%@mail.test",
	} {
		if _, err := ParseServer(text); err == nil || strings.Contains(err.Error(), "secret") {
			t.Errorf("%s: got %v, want an error without the password", text, err)
		}
	}
}

func TestParseFrom(t *testing.T) {
	const invalid = ""
	for text, want := range map[string]string{
		"a@bücher.test":              "<a@xn--bcher-kva.test>",
		"Smith, Jones <a@b.test>":    `"Smith, Jones" <a@b.test>`,
		`"Harbour" <a@b.test>`:       `"Harbour" <a@b.test>`,
		"tickets":                    invalid,
		"a@b.test, c@d.test":         invalid,
		"A <a@b.test>, C <c@d.test>": invalid,
	} {
		if got, err := ParseFrom(text); (err != nil) != (want == invalid) || err == nil && got.String() != want {
			t.Errorf("%s: got %v, %v, want %q", text, got, err, want)
		}
	}
}

func TestPasswordFilesAsPeopleSaveThem(t *testing.T) {
	const invalid = ""
	for name, test := range map[string]struct{ content, want string }{
		"no line end":       {"pä55", "pä55"},
		"Notepad":           {"\ufeffpä55\r\n\r\n", "pä55"},
		"PowerShell":        {"\xff\xfep\x00\xe4\x005\x005\x00\r\x00\n\x00", "pä55"},
		"quotes and spaces": {"\"ab cd\" \n", `"ab cd"`},
		"empty":             {"\n", invalid},
		"with a user name":  {"ann\npä55\n", invalid},
	} {
		path := filepath.Join(t.TempDir(), "password")
		if err := os.WriteFile(path, []byte(test.content), 0o600); err != nil {
			t.Fatal(err)
		}
		if got, err := ReadPassword(path); got != test.want || (err != nil) != (test.want == invalid) {
			t.Errorf("%s: got %q, %v, want %q", name, got, err, test.want)
		}
	}
}
