package keyfile

import (
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/x509"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestKeyRoundTrip(t *testing.T) {
	path := filepath.Join(t.TempDir(), "tokens.key")
	if _, err := Read[ed25519.PrivateKey](path, x509.ParsePKCS8PrivateKey); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("a file that is missing: %v", err)
	}
	_, key, err := ed25519.GenerateKey(nil)
	if err != nil {
		t.Fatal(err)
	}
	if err := Write(path, 0o600, "PRIVATE KEY", x509.MarshalPKCS8PrivateKey, key); err != nil {
		t.Fatal(err)
	}
	if got, err := Read[ed25519.PrivateKey](path, x509.ParsePKCS8PrivateKey); err != nil || !key.Equal(got) {
		t.Errorf("another key was read: %v", err)
	}
	if _, err := Read[*ecdsa.PrivateKey](path, x509.ParsePKCS8PrivateKey); err == nil || !strings.Contains(err.Error(), path) {
		t.Errorf("a key of another type: %v", err)
	}
	if err := os.WriteFile(path, []byte("half"), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := Read[ed25519.PrivateKey](path, x509.ParsePKCS8PrivateKey); err == nil || !strings.Contains(err.Error(), path) {
		t.Errorf("half a file: %v", err)
	}
	if err := Write(path, 0o600, "PRIVATE KEY", x509.MarshalPKCS8PrivateKey, "no key"); err == nil {
		t.Error("a text was written as a key")
	}
}
