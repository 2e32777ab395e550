package main

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"dems/internal/wait"
)

// TestFrontEndFlags checks the validation of flags, including that a front end that other machines can reach requires
// TLS and tokens.
func TestFrontEndFlags(t *testing.T) {
	for arguments, said := range map[string]string{
		"":                                 "--nodes is required",
		"--nodes n1":                       "--nodes: ",
		"--nodes n1:1 --listen 8080":       "use HOST:PORT",
		"--nodes n1:1 --listen :8080":      "tokens would be sent unencrypted",
		"--nodes n1:1 --listen 10.0.0.1:1": "tokens would be sent unencrypted",
		"--nodes n1:1 --tls-cert web.crt":  "must be used together",
		"--nodes n1:1 --issuers-ca-file a": "needs --issuers",
		"--nodes n1:1 --deadline 0s":       "positive duration",
		"--nodes n1:1 --trusted-proxies x": "--trusted-proxies: ",
		"--nodes n1:1 --cors-origins x":    "--cors-origins",
		"--nodes n1:1 --listen :1 --no-authentication --plain-http":                     "would let anyone act as any user",
		"--nodes n1:1 --listen :1 --no-authentication --tls-cert web.crt --tls-key web": "would let anyone act as any user",
		"--nodes n1:1 --no-authentication --issuers issuers.json":                       "cannot be combined",

		"--nodes n1:1 --acme-domain a.test":                          "needs --acme-accept-terms",
		"--nodes n1:1 --acme-accept-terms":                           "need --acme-domain",
		"--nodes n1:1 --acme-domain *.a.test":                        "is not a domain",
		"--nodes n1:1 --acme-domain a.test --acme-email a":           "specify one address",
		"--nodes n1:1 --acme-domain a.test --acme-directory a":       "https:// URL",
		"--nodes n1:1 --acme-domain a.test --tls-cert a --tls-key b": "cannot be combined",
		"--nodes n1:1 --redirect-listen :80":                         "needs --acme-domain or --tls-cert",
		"--nodes n1:1 --redirect-listen 80 --tls-cert a --tls-key b": "such as :80",
	} {
		status, _, stderr := runDemsd(t, append([]string{"frontend", "--pki-dir", t.TempDir()}, strings.Fields(arguments)...)...)
		if status != statusUsage || !strings.Contains(stderr, said) {
			t.Errorf("%s: status %d, said %q, want %q", arguments, status, stderr, said)
		}
	}
	for _, arguments := range []string{
		"--nodes n1:1", "--nodes n1:1 --listen localhost:1 --no-authentication", "--nodes n1:1 --listen :1 --plain-http",
		"--nodes n1:1 --listen :1 --tls-cert web.crt --tls-key web.key",
	} {
		status, _, stderr := runDemsd(t, append([]string{"frontend", "--pki-dir", t.TempDir()}, strings.Fields(arguments)...)...)
		if status != statusFailed || !strings.Contains(stderr, "CA is missing") {
			t.Errorf("%s: status %d, said %q", arguments, status, stderr)
		}
	}
}

// startFrontEnd runs a front end that cannot reach any node, and returns its address. It stops when the test finishes.
func startFrontEnd(t *testing.T, arguments ...string) (address string) {
	t.Helper()
	free, err := freeAddresses(t.Context(), "127.0.0.1:0", 1)
	if err != nil {
		t.Fatal(err)
	}
	address = free[0]
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan int, 1)
	var log strings.Builder
	go func() {
		ended <- run(ctx, append([]string{"frontend", "--listen", address, "--nodes", "127.0.0.1:1"}, arguments...), nil, io.Discard, &log)
	}()
	t.Cleanup(func() {
		cancel()
		if status := <-ended; status != statusDone || t.Failed() {
			t.Errorf("status %d:\n%s", status, log.String())
		}
	})
	return address
}

// ask sends a request to a front end as soon as it listens, and returns the status, the body and
// the name in its certificate.
func ask(t *testing.T, url, token string) (status int, body, shown string) {
	t.Helper()
	client := &http.Client{Transport: &http.Transport{DisableKeepAlives: true, TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}}
	request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, url, nil)
	if err != nil {
		t.Fatal(err)
	}
	if token != "" {
		request.Header.Set("Authorization", "Bearer "+token)
	}
	response, err := client.Do(request)
	for errors.Is(err, syscall.ECONNREFUSED) && wait.For(t.Context(), time.Millisecond) {
		response, err = client.Do(request)
	}
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if err != nil {
		t.Fatal(err)
	}
	if response.TLS != nil {
		shown = response.TLS.PeerCertificates[0].Subject.CommonName
	}
	return response.StatusCode, string(text), shown
}

// TestFrontEndWithTLS shows that a front end with --tls-cert requires tokens, and reloads its certificate after SIGHUP.
func TestFrontEndWithTLS(t *testing.T) {
	authority, dir := pkiFolders(t)
	makeAll(t, authority, dir)
	web := t.TempDir()
	show := func(id string) {
		for _, kind := range []string{".key", ".crt"} {
			data, err := os.ReadFile(filepath.Join(dir, id+kind))
			if err == nil {
				err = os.WriteFile(filepath.Join(web, "web"+kind), data, 0o600)
			}
			if err != nil {
				t.Fatal(err)
			}
		}
	}
	show("n1")
	url := "https://" + startFrontEnd(t, "--pki-dir", dir, "--tls-cert", filepath.Join(web, "web.crt"), "--tls-key", filepath.Join(web, "web.key"))
	if status, body, shown := ask(t, url+"/v1/cluster", ""); status != http.StatusUnauthorized || shown != "n1" {
		t.Errorf("without a token: status %d, shown %s: %s", status, shown, body)
	}
	_, token, _ := runDemsd(t, "pki", "token", "--authority-dir", authority, "--operator", "alice")
	if status, body, _ := ask(t, url+"/v1/identity", strings.TrimSpace(token)); status != http.StatusOK || !strings.Contains(body, `"alice"`) {
		t.Errorf("with a token: status %d: %s", status, body)
	}
	if _, body, _ := ask(t, url+"/readyz?verbose", ""); !strings.Contains(body, "[+]certificate until 20") {
		t.Errorf("ready: %s", body)
	}
	show("n2")
	if err := syscall.Kill(os.Getpid(), syscall.SIGHUP); err != nil {
		t.Fatal(err)
	}
	for shown := "n1"; shown != "n2"; {
		if _, _, shown = ask(t, url+"/livez", ""); !wait.For(t.Context(), time.Millisecond) {
			t.Fatal("the certificate for clients stays the same")
		}
	}
}

func TestFrontEndWithoutAuthentication(t *testing.T) {
	authority, dir := pkiFolders(t)
	makeAll(t, authority, dir)
	status, _, stderr := runDemsd(t, "frontend", "--listen", "127.0.0.1:0", "--nodes", "127.0.0.1:1", "--pki-dir", dir, "--no-authentication")
	if status != statusFailed || !strings.Contains(stderr, "tokens.key") {
		t.Errorf("without a key for tokens: status %d, said %q", status, stderr)
	}
	makeAll(t, authority, authority)
	url := "http://" + startFrontEnd(t, "--pki-dir", authority, "--no-authentication")
	if status, body, _ := ask(t, url+"/v1/identity", ""); status != http.StatusOK || !strings.Contains(body, `"off"`) {
		t.Errorf("status %d: %s", status, body)
	}
}
