package access

import (
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
)

// TestFailedFetchNamesTheProxy uses a proxy that forwards nothing.
func TestFailedFetchNamesTheProxy(t *testing.T) {
	proxy := httptest.NewServer(http.NotFoundHandler())
	defer proxy.Close()
	address := &url.URL{Scheme: "http", User: url.UserPassword("user", "hidden"), Host: proxy.Listener.Addr().String()}
	client := &http.Client{Transport: &http.Transport{Proxy: http.ProxyURL(address)}}

	for _, keys := range []string{"http://provider.test/keys", "https://provider.test/keys"} {
		_, err := get(t.Context(), client, keys)
		if err == nil || !strings.HasSuffix(err.Error(), ", through the proxy "+proxy.URL) {
			t.Errorf("%s: %v", keys, err)
		}
	}
}
