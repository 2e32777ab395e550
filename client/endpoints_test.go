package client_test

import (
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"testing"

	"dems"
	"dems/client"
)

// proxyUnder returns the URL of a proxy that serves frontEnd under prefix. The URL doesn't include prefix. Requests for
// missingRoute get the response for an unknown route.
func proxyUnder(t *testing.T, prefix, frontEnd, missingRoute string) string {
	t.Helper()
	target, err := url.Parse(frontEnd)
	if err != nil {
		t.Fatal(err)
	}
	forward := &httputil.ReverseProxy{Rewrite: func(r *httputil.ProxyRequest) {
		if r.In.URL.Path == missingRoute {
			r.Out.URL.Path = "/v1/unknown"
		}
		r.SetURL(target)
	}}
	proxy := httptest.NewServer(http.StripPrefix(prefix, forward))
	t.Cleanup(proxy.Close)
	return proxy.URL
}

func TestWrongPathInEndpointIsNamed(t *testing.T) {
	s := start(t, "TORM0001", 1, nil)
	direct := s.frontEnds[0].URL
	proxy := proxyUnder(t, "/dems", direct, "")

	for endpoint, wantAdvice := range map[string]string{
		direct + "/v1":           "Use " + direct + " instead",
		direct + "/v1/":          "Use " + direct + " instead",
		proxy + "/dems/v1":       "Use " + proxy + "/dems instead",
		direct + "/dems":         "Remove the path",
		direct + "/console/":     "Remove the path",
		direct + "/openapi.json": "Remove the path",
	} {
		config := s.config
		config.Endpoints = []string{endpoint}
		api := newClient(t, config)

		_, read := api.ClusterStatus(t.Context())
		_, write := api.UpgradeCluster(t.Context())
		_, export := api.Export(t.Context(), nil)
		for request, err := range map[string]error{
			"read": read, "write": write, "export": export,
			"changes": lastError(api.Changes(t.Context(), client.ChangesQuery{})),
			"batch":   lastError(api.BatchLines(t.Context(), strings.NewReader("{}"))),
		} {
			if dems.CodeOf(err) != dems.Unavailable || !strings.Contains(err.Error(), wantAdvice) {
				t.Errorf("%s at %s: got %v, want unavailable with %q", request, endpoint, err, wantAdvice)
			}
		}
	}
}

func TestEndpointWithWrongPathIsSkipped(t *testing.T) {
	s := start(t, "TORM0001", 2, func(c *client.Config) { c.Endpoints[0] += "/v1" })
	if _, err := s.Registry(t.Context()); err != nil {
		t.Error(err)
	}
}

func TestWrongPathKeepsAnEarlierOutcomeUnknown(t *testing.T) {
	// This proxy replaces the front end's response with an empty page, so the write may have been applied.
	proxy := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	defer proxy.Close()
	s := start(t, "TORM0001", 1, func(c *client.Config) { c.Endpoints = []string{proxy.URL, c.Endpoints[0] + "/v1"} })

	_, err := s.UpgradeCluster(t.Context())
	if dems.CodeOf(err) != dems.Indeterminate || !strings.Contains(err.Error(), "ends in /v1") {
		t.Errorf("got %v, want indeterminate with the wrong path as its cause", err)
	}
}

func TestProxyCanServeUnderV1(t *testing.T) {
	s := start(t, "TORM0001", 1, nil)
	for _, prefix := range []string{"/v1", "/api/v1"} {
		config := s.config
		config.Endpoints = []string{proxyUnder(t, prefix, s.frontEnds[0].URL, "/v1/export") + prefix}
		api := newClient(t, config)

		if _, err := api.Registry(t.Context()); err != nil {
			t.Errorf("under %s: %v", prefix, err)
		}
		_, err := api.Export(t.Context(), nil)
		wantError(t, err, dems.NotFound)
	}
}

func TestPastedAddressIsExplainedWithoutItsSecret(t *testing.T) {
	for endpoint, want := range map[string]string{
		"https://example.org/#events/play/TOR:secret": "leave out # and everything after it",
		"https://example.org/?code=secret#events":     "leave out ? and everything after it",
		"https://example.org/dems/#token=secret":      "sign-in link; use https://example.org/dems/ as the endpoint",
		"example.org/#token=secret":                   "use an http or https URL",
		"https://ann:secret@example.org":              "must not have a user",
	} {
		_, err := client.New(client.Config{Endpoints: []string{endpoint}})
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "secret") {
			t.Errorf("%s: got %v, want %q and no secret", endpoint, err, want)
		}
	}
}
