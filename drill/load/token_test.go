package load

import (
	"net/http/httptest"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"dems/access"
	"dems/client"
	"dems/frontend/rest"
	"dems/test/fakecluster"
)

// TestTokens puts load on a front end that requires tokens.
func TestTokens(t *testing.T) {
	keys := t.TempDir()
	if err := access.CreateKey(keys, keys, "tokens"); err != nil {
		t.Fatal(err)
	}
	verifier, err := access.NewVerifier(access.VerifierConfig{Dir: keys})
	if err != nil {
		t.Fatal(err)
	}
	cluster, err := fakecluster.NewCluster()
	if err != nil {
		t.Fatal(err)
	}
	server := httptest.NewServer(rest.NewHandler(cluster, rest.Config{Verify: verifier.Verify}))
	defer server.Close()
	config := Defaults
	config.Endpoints, config.Connections, config.Operations = []string{server.URL}, 4, 300
	config.Warmup, config.Duration, config.Mix, config.Events = 0, time.Minute, Mixed, 7
	config.Customers = 1000 // so many that no seed leads to a cancellation, which could overtake its booking
	if report, err := Run(t.Context(), config); report != nil || err == nil || !strings.Contains(err.Error(), "token") {
		t.Errorf("without tokens: %+v, %v", report, err)
	}
	if config.Token, err = client.SignedTokens(filepath.Join(keys, "tokens.key"), "alice"); err != nil {
		t.Fatal(err)
	}
	report, err := Run(t.Context(), config)
	if err != nil || report.Operations != 300 || len(report.Refusals)+len(report.Failures) != 0 {
		t.Errorf("%+v, %v", report, err)
	}
}
