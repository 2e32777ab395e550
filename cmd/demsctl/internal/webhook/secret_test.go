package webhook

import (
	"bytes"
	"encoding/base64"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"golang.org/x/text/encoding/unicode"
)

func readSecretsFrom(t *testing.T, text string) ([][]byte, error) {
	t.Helper()
	path := filepath.Join(t.TempDir(), "secret")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return ReadSecrets(path)
}

func TestSecretsAsPeopleSaveThem(t *testing.T) {
	short, long := bytes.Repeat([]byte{0xfb, 7}, 16), bytes.Repeat([]byte{9, 0xff}, 32)
	one, two := base64.StdEncoding.EncodeToString(short), base64.StdEncoding.EncodeToString(long)
	wide, _ := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().String("whsec_" + one + "\r\n")

	for name, test := range map[string]struct {
		text string
		want [][]byte
	}{
		"plain":              {"whsec_" + one, [][]byte{short}},
		"no prefix":          {one + "\n", [][]byte{short}},
		"no padding":         {"whsec_" + strings.TrimRight(one, "="), [][]byte{short}},
		"Notepad":            {"\ufeffwhsec_" + one + " \r\n\r\n", [][]byte{short}},
		"PowerShell":         {wide, [][]byte{short}},
		"quoted":             {"\t\"whsec_" + one + "\"\u00a0\n", [][]byte{short}},
		"comment":            {"# the shop\nwhsec_" + one + "\n", [][]byte{short}},
		"wrapped by openssl": {"whsec_" + two[:64] + "\n" + two[64:] + "\n", [][]byte{long}},
		"wrapped by base64":  {two[:76] + "\n" + two[76:] + "\n", [][]byte{long}},
		"two":                {"whsec_" + one + "\nwhsec_" + two + "\n", [][]byte{short, long}},
	} {
		got, err := readSecretsFrom(t, test.text)
		if err != nil || !cmp.Equal(got, test.want) {
			t.Errorf("%s: %x, %v; want %x", name, got, err, test.want)
		}
	}
}

func TestWrongSecretsAreExplainedAndNotShown(t *testing.T) {
	const secret = "c2VjcmV0c2VjcmV0"

	for text, want := range map[string]string{
		" \n# nothing\n":                  "it contains no secret",
		"whsec_\n":                        "line 1 is not a base64 secret",
		"\nwhsec_" + secret + "!":         "line 2 is not a base64 secret",
		"SECRET=whsec_" + secret:          "line 1 is not a base64 secret",
		"whsec_" + secret + "\n" + secret: "line 2 follows a secret",
		"w\x00h\x00" + secret:             "UTF-16",
		strings.Repeat(secret, 2000):      "more than 16384 bytes",
	} {
		_, err := readSecretsFrom(t, text)
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), secret) {
			t.Errorf("%.40q: %v, want %q", text, err, want)
		}
	}

	_, err := ReadSecrets("whsec_" + secret)
	if err == nil || strings.Contains(err.Error(), secret) {
		t.Errorf("a secret in place of its file: %v", err)
	}
}

func FuzzParseSecrets(f *testing.F) {
	f.Add("# a\nwhsec_c2VjcmV0\n'whsec_YQ=='\n")
	f.Fuzz(func(t *testing.T, text string) {
		secrets, err := parseSecrets(text)
		if err != nil {
			return
		}
		if _, err := NewSender(Config{URL: "http://receiver.test", Secrets: secrets}); err != nil {
			t.Errorf("the secrets of %q do not sign: %v", text, err)
		}
	})
}
