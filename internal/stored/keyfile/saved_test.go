package keyfile_test

import (
	"crypto/ed25519"
	"encoding/base64"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/unicode"

	"dems/access"
	"dems/transport"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// newFolder returns a folder with one of each file that has keys, certificates or issuers.
func newFolder(t *testing.T) string {
	dir := t.TempDir()
	must(t, transport.CreateAuthority(dir))
	must(t, transport.Issue(dir, dir, transport.RoleNode, "n1"))
	must(t, access.CreateKey(dir, dir, "tokens"))

	public, _, err := ed25519.GenerateKey(nil)
	must(t, err)
	for name, text := range map[string]string{
		"shop.json":    `{"keys":[{"kty":"OKP","crv":"Ed25519","x":"` + base64.RawURLEncoding.EncodeToString(public) + `"}]}`,
		"issuers.json": `[{"issuer":"shop","keys":"shop.json","audience":"dems","user":"sub"}]`,
	} {
		must(t, os.WriteFile(filepath.Join(dir, name), []byte(text+"\n"), 0o600))
	}
	return dir
}

// TestFilesAsEditorsSaveThem saves every file of a folder again, and uses all of them.
func TestFilesAsEditorsSaveThem(t *testing.T) {
	for name, editor := range map[string]struct {
		encoding encoding.Encoding
		lineEnd  string
	}{
		"UTF-8 with BOM": {unicode.UTF8BOM, "\n"},
		"UTF-16 LE":      {unicode.UTF16(unicode.LittleEndian, unicode.UseBOM), "\r\n"},
		"UTF-16 BE":      {unicode.UTF16(unicode.BigEndian, unicode.UseBOM), "\n"},
		"CR":             {unicode.UTF8, "\r"},
		"indented":       {unicode.UTF8, " \n    "},
	} {
		t.Run(name, func(t *testing.T) {
			dir := newFolder(t)
			files, err := os.ReadDir(dir)
			must(t, err)
			for _, file := range files {
				path := filepath.Join(dir, file.Name())
				data, err := os.ReadFile(path)
				must(t, err)
				text, err := editor.encoding.NewEncoder().String(strings.ReplaceAll(string(data), "\n", editor.lineEnd))
				must(t, err)
				must(t, os.WriteFile(path, []byte(text), 0o600))
			}

			_, err = transport.LoadCredentials(dir, transport.RoleNode, "n1")
			must(t, err)
			must(t, transport.Issue(dir, dir, transport.RoleNode, "n1"))

			signer, err := access.LoadSigner(filepath.Join(dir, "tokens.key"))
			must(t, err)
			token, err := signer.Sign(access.Identity{Role: access.Operator, Name: "alice"}, time.Hour)
			must(t, err)

			verifier, err := access.NewVerifier(access.VerifierConfig{
				Dir: dir, IssuersFile: filepath.Join(dir, "issuers.json"), IssuersCAFile: filepath.Join(dir, "ca.crt"),
			})
			must(t, err)
			_, err = verifier.Verify(token)
			must(t, err)
		})
	}
}
