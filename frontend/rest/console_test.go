package rest

import (
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"testing"

	"dems/access"
)

// TestConsole loads the page as a browser does when an identity provider redirects it there.
func TestConsole(t *testing.T) {
	provider := access.SignIn{Client: "console", Token: "https://id.example.org:8443/realms/tickets/token"}
	h := newRESTTest(new(restFake), func(c *Config) { c.SignIns = func() []access.SignIn { return []access.SignIn{provider} } })
	load := func(target string, headers ...string) (*http.Response, string) { // not described by openapi.json
		recorder := httptest.NewRecorder()
		h.ServeHTTP(recorder, call{method: "GET", target: target, headers: headers}.request())
		return recorder.Result(), recorder.Body.String()
	}
	foreign := []string{"Sec-Fetch-Site", "cross-site", "Origin", "https://id.example.org:8443"}
	response, body := load("/?code=x&state=y&iss=z", foreign...)
	policy := response.Header.Get("Content-Security-Policy")
	if response.StatusCode != 200 || !strings.Contains(policy, "connect-src 'self' https://id.example.org:8443;") || strings.Contains(policy, "unsafe") {
		t.Errorf("%d, policy %q", response.StatusCode, policy)
	}
	files := regexp.MustCompile(`/console/[a-z/]+\.[a-z]+`).FindAllString(body, -1)
	if len(files) < 5 {
		t.Fatalf("the page names %v", files)
	}
	for _, file := range files {
		response, content := load(file)
		tag := response.Header.Get("Etag")
		if response.StatusCode != 200 || content == "" || tag == "" || response.Header.Get("X-Content-Type-Options") != "nosniff" {
			t.Errorf("%s: %d %v", file, response.StatusCode, response.Header)
		}
		compressed := strings.TrimSuffix(tag, `"`) + `-gzip"`
		for known, want := range map[string]int{tag: 304, "W/" + tag: 304, `"old", ` + compressed: 304, `"old"`: 200} {
			if again, _ := load(file, "If-None-Match", known); again.StatusCode != want {
				t.Errorf("%s, known as %s: %d", file, known, again.StatusCode)
			}
		}
	}

	_, plain := load("/embed/hall.js", foreign...)
	lent, packed := load("/embed/hall.js", "Accept-Encoding", "br, gzip")
	if lent.Header.Get("Access-Control-Allow-Origin") != "*" || len(packed) > len(plain)/2 || !strings.Contains(plain, "dems-hall") {
		t.Errorf("the element has %d bytes, and %d with %v", len(plain), len(packed), lent.Header)
	}
	if response, body := load("/console/console.go"); response.StatusCode != 404 {
		t.Errorf("%d %s", response.StatusCode, body)
	}
}
