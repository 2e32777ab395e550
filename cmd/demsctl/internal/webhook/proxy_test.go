package webhook

import (
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
	"time"
)

// TestFailuresNameTheProxy uses a proxy that forwards nothing.
func TestFailuresNameTheProxy(t *testing.T) {
	proxy := httptest.NewServer(answering(http.StatusForbidden, "Connection", "close"))
	defer proxy.Close()
	address := &url.URL{Scheme: "http", User: url.UserPassword("user", "hidden"), Host: proxy.Listener.Addr().String()}

	for _, receiver := range []string{"http://receiver.test", "https://receiver.test"} {
		sender, err := NewSender(Config{
			URL: receiver, Secrets: testSecrets, Timeout: time.Minute,
			Transport: &http.Transport{Proxy: http.ProxyURL(address)},
		})
		if err != nil {
			t.Fatal(err)
		}

		_, err = sender.attempt(t.Context(), "m1", []byte("{}"))
		if err == nil || !strings.HasSuffix(err.Error(), "Forbidden, through the proxy "+proxy.URL) {
			t.Errorf("%s: %v", receiver, err)
		}
	}
}
