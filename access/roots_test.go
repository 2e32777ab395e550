package access

import (
	"crypto/x509"
	"encoding/pem"
	"errors"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestIssuersCAFile(t *testing.T) {
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/loop" {
			http.Redirect(w, r, "/loop", http.StatusFound)
		}
	}))
	defer server.Close()

	a := newAuthority(t, nil)
	_, err := get(t.Context(), a.verifier.client, server.URL)
	if !errors.As(err, new(x509.UnknownAuthorityError)) {
		t.Errorf("without the file: %v", err)
	}

	path := filepath.Join(a.dir, "provider.crt")
	root := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})
	if err := os.WriteFile(path, root, 0o600); err != nil {
		t.Fatal(err)
	}
	v, err := NewVerifier(VerifierConfig{Dir: a.dir, IssuersFile: a.writeIssuers(t, "[]"), IssuersCAFile: path})
	if err != nil {
		t.Fatal(err)
	}

	if err := os.Truncate(path, 100); err != nil {
		t.Fatal(err)
	}
	if err := v.load(); err == nil || !strings.Contains(err.Error(), path) {
		t.Errorf("half a file: %v", err)
	}
	if _, err := get(t.Context(), v.client, server.URL); err != nil {
		t.Errorf("with the last content of the file: %v", err)
	}

	_, err = get(t.Context(), v.client, server.URL+"/loop")
	if err == nil || !strings.Contains(err.Error(), "10 redirects") {
		t.Errorf("a loop of redirects: %v", err)
	}
}
