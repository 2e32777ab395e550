package access

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestIssuersFileIsExplainedInItsOwnTerms(t *testing.T) {
	for text, want := range map[string]string{
		`[{"issuer":"shop",` + "\n" + `"mya":[]}]`: `unknown field "mya" (line 2)`,
		`{"issuer":"shop"}`:                        "the file must contain a list in brackets (line 1)",
		`[{"issuer":7}]`:                           "the value at /0/issuer must be a string (line 1)",
		`["shop"]`:                                 "the value at /0 must be an object in braces (line 1)",
	} {
		path := filepath.Join(t.TempDir(), "issuers.json")
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}

		_, err := readIssuers(path, nil)
		if err == nil || !strings.HasSuffix(err.Error(), want) {
			t.Errorf("%s: %v, want %s", text, err, want)
		}
	}
}
