package drill

import (
	"context"
	"crypto/x509"
	"net/http"
	"net/http/httptest"
	"testing"
)

func TestRunTrustsRootCAs(t *testing.T) {
	ctx, reached := context.WithCancel(t.Context())
	defer reached()
	server := httptest.NewTLSServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { reached() }))
	defer server.Close()

	roots := x509.NewCertPool()
	roots.AddCert(server.Certificate())

	_, err := Run(ctx, Config{
		Scenario: All, Target: newFakeCluster(t, 3), Endpoints: []string{server.URL}, RootCAs: roots,
	})
	if ctx.Err() == nil {
		t.Errorf("no request has reached the front end: %v", err)
	}
}
