package client_test

import (
	"context"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"syscall"
	"testing"

	"dems/client"
)

// TestErrorsNameTheProxy uses a proxy that forwards nothing.
func TestErrorsNameTheProxy(t *testing.T) {
	for _, test := range []struct {
		endpoint string
		status   int // of the proxy; 0: it takes no connection
	}{
		{"http://dems.test", http.StatusForbidden},
		{"http://dems.test", http.StatusProxyAuthRequired},
		{"https://dems.test", http.StatusForbidden},
		{"http://dems.test", 0},
	} {
		proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			http.Error(w, "denied", test.status)
		}))
		defer proxy.Close()

		address := &url.URL{Scheme: "http", User: url.UserPassword("alice", "sesame"), Host: proxy.Listener.Addr().String()}
		transport := &http.Transport{Proxy: http.ProxyURL(address)}
		if test.status == 0 {
			transport.DialContext = func(context.Context, string, string) (net.Conn, error) { return nil, syscall.ECONNREFUSED }
		}
		api := newClient(t, client.Config{
			Endpoints: []string{test.endpoint}, User: userID(t, "TORM0001"), RoundTripper: transport, FailFast: true,
		})

		_, single := api.Registry(t.Context())
		var batch error
		for _, err := range api.BatchLines(t.Context(), strings.NewReader("{}\n")) {
			batch = err
		}

		for _, err := range []error{single, batch} {
			failed, ok := err.(*client.Error)
			if !ok || !strings.Contains(failed.Detail, "the proxy "+proxy.URL) || strings.Contains(err.Error(), "sesame") {
				t.Errorf("%+v: %v", test, err)
			}
		}
	}
}
