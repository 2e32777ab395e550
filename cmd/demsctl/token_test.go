package main

import (
	"bytes"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"dems"
	"dems/access"
	"dems/cmd/internal/cli"
	"dems/frontend/rest"
	"dems/test/fakecluster"
)

// tokenFrontEnd is a front end that requires tokens, and records its requests.
type tokenFrontEnd struct {
	http.Handler
	verifier *access.Verifier

	mu    sync.Mutex
	asked []string // subject and path of each request
}

func newTokenFrontEnd(t *testing.T, verifier *access.Verifier, off bool) *tokenFrontEnd {
	t.Helper()
	cluster, err := fakecluster.NewCluster()
	if err != nil {
		t.Fatal(err)
	}
	config := rest.Config{Verify: verifier.Verify}
	if off {
		config.Verify = nil
	}
	return &tokenFrontEnd{Handler: rest.NewHandler(cluster, config), verifier: verifier}
}

func (d *tokenFrontEnd) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	who := r.Header.Get("Dems-User")
	if identity, err := d.verifier.Verify(strings.TrimPrefix(r.Header.Get("Authorization"), "Bearer ")); err == nil {
		who = identity.Subject()
	}
	d.mu.Lock()
	d.asked = append(d.asked, who+" "+r.URL.Path)
	d.mu.Unlock()
	d.Handler.ServeHTTP(w, r)
}

// TestTokens runs demsctl with each source of tokens.
func TestTokens(t *testing.T) {
	// With a customer for each operation, no seed leads to a cancellation, which could overtake its booking.
	const smallBench = "bench --connections 2 --events 3 --customers 20 --operations 20 --warmup 0s"
	dir := t.TempDir()
	if err := access.CreateKey(dir, dir, "tokens"); err != nil {
		t.Fatal(err)
	}
	verifier, err := access.NewVerifier(access.VerifierConfig{Dir: dir})
	if err != nil {
		t.Fatal(err)
	}
	key, file := filepath.Join(dir, "tokens.key"), filepath.Join(dir, "token")
	signer, err := access.LoadSigner(key)
	if err != nil {
		t.Fatal(err)
	}
	customer, _ := dems.ParseUserID("MTLC0001")
	token, err := signer.Sign(access.UserIdentity(customer), time.Hour)
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(file, []byte(token+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, test := range []struct {
		environment string // names and values
		off         bool
		arguments   string
		status      int
		said, asked string
	}{
		{"DEMS_TOKEN " + token, false, "schedule", cli.ExitDone, "no bookings", "MTLC0001 /v1/identity, MTLC0001 /v1/customers/MTLC0001/bookings"},
		{"DEMS_TOKEN_FILE " + file, false, "schedule", cli.ExitDone, "no bookings", "MTLC0001 /v1/identity, MTLC0001 /v1/customers/MTLC0001/bookings"},
		{"DEMS_TOKEN " + token, false, "--user OTWC0007 schedule", cli.ExitUsage, "the token is for MTLC0001", "MTLC0001 /v1/identity"},
		{"DEMS_TOKEN " + token + "x", false, "schedule", cli.ExitRefused, "not valid for this cluster", " /v1/identity"},
		{"DEMS_KEY " + key, false, "--user OTWC0007 schedule", cli.ExitDone, "no bookings", "OTWC0007 /v1/identity, OTWC0007 /v1/customers/OTWC0007/bookings"},
		{"DEMS_KEY " + key, false, "schedule", cli.ExitUsage, "Specify the user", "operator/demsctl /v1/identity"},
		{"DEMS_KEY " + key, true, "--user OTWC0007 schedule", cli.ExitDone, "no bookings", "OTWC0007 /v1/identity, OTWC0007 /v1/customers/OTWC0007/bookings"},
		{"DEMS_KEY " + key + " USER alice DEMS_USER TORM0001", false, "revoke MTLC0001", cli.ExitDone, "everything issued to MTLC0001 before 20", "operator/alice /v1/revocations"},
		{"DEMS_KEY " + key, false, "revocations", cli.ExitDone, "ISSUED BEFORE", "operator/demsctl /v1/revocations"},
		{"DEMS_TOKEN " + token, false, "bench", cli.ExitUsage, "set DEMS_KEY to a tokens.key", "MTLC0001 /v1/identity"},
		{"DEMS_KEY " + key, false, smallBench, cli.ExitDone, "20 operations", "operator/demsctl /v1/identity, operator/demsctl /v1/registry, …"},
		{"DEMS_KEY " + key, true, smallBench, cli.ExitDone, "20 operations", "operator/demsctl /v1/identity,  /v1/registry, …"},
		{"DEMS_TOKEN " + token, false, "cluster status", cli.ExitRefused, "forbidden_role", "MTLC0001 /v1/cluster"},
		{"", false, "cluster status", cli.ExitRefused, "set DEMS_TOKEN", " /v1/cluster"},
		{"", false, "token", cli.ExitUsage, "DEMS_KEY", ""},
		{"DEMS_KEY " + file, false, "token", cli.ExitUsage, "token-signing key", ""},
	} {
		d := newTokenFrontEnd(t, verifier, test.off)
		server := httptest.NewServer(d)
		values := strings.Fields(test.environment + " DEMS_ENDPOINTS " + server.URL + " DEMS_LOG_DIR " + filepath.Join(dir, "logs"))
		getenv := func(name string) string {
			for i := 0; i < len(values); i += 2 {
				if values[i] == name {
					return values[i+1]
				}
			}
			return ""
		}
		var out bytes.Buffer
		status := run(t.Context(), strings.Fields(test.arguments), strings.NewReader(""), &out, &out, getenv)
		server.Close()
		asked := strings.Join(d.asked, ", ")
		first, more := strings.CutSuffix(test.asked, "…")
		if status != test.status || !strings.Contains(out.String(), test.said) || !strings.HasPrefix(asked, first) || !more && asked != first {
			t.Errorf("%s with %.20s: status %d, asked %s, said %s", test.arguments, test.environment, status, asked, &out)
		}
		if strings.Contains(out.String(), token) {
			t.Errorf("%s shows the token", test.arguments)
		}
	}
	logs, err := os.ReadDir(filepath.Join(dir, "logs"))
	if err != nil || len(logs) != 2 {
		t.Errorf("%v, %v", logs, err)
	}
	for _, log := range logs {
		if text, err := os.ReadFile(filepath.Join(dir, "logs", log.Name())); err != nil || strings.Contains(string(text), token[:20]) {
			t.Errorf("%s has a token: %s, %v", log.Name(), text, err)
		}
	}
}

// TestPrintedToken shows that servers accept the token that demsctl prints.
func TestPrintedToken(t *testing.T) {
	dir := t.TempDir()
	if err := access.CreateKey(dir, dir, "tokens"); err != nil {
		t.Fatal(err)
	}
	verifier, err := access.NewVerifier(access.VerifierConfig{Dir: dir})
	if err != nil {
		t.Fatal(err)
	}
	getenv := func(name string) string {
		return map[string]string{"DEMS_KEY": filepath.Join(dir, "tokens.key")}[name]
	}
	var out, problems bytes.Buffer
	status := run(t.Context(), []string{"token", "--user", "OTWC0007"}, nil, &out, &problems, getenv)
	if identity, err := verifier.Verify(strings.TrimSpace(out.String())); status != cli.ExitDone || err != nil || identity.Subject() != "OTWC0007" {
		t.Errorf("status %d, %+v, %v, said %s", status, identity, err, &problems)
	}
}
