package rest

import (
	"compress/gzip"
	"io"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"dems/access"
)

// TestDecoderArrivesOnSlowNetwork downloads the console's largest file, its QR decoder, at 10 kB a second. That takes
// several times writeTimeout, and must still succeed.
func TestDecoderArrivesOnSlowNetwork(t *testing.T) {
	names, _ := filepath.Glob("../internal/assets/decoder/*.wasm.gz") // the pattern is well-formed
	if len(names) != 1 {
		t.Fatalf("the decoders are %q, want one", names)
	}
	address := "http://localhost/console/bundle/" + strings.TrimSuffix(filepath.Base(names[0]), ".gz")

	overBothProtocols(t, plainFake, Config{}, func(s *batchServer) {
		request, _ := http.NewRequest(http.MethodGet, address, nil)
		request.Header.Set("Accept-Encoding", "gzip")
		response, err := s.client.Do(request)
		if err != nil {
			s.t.Fatal(err)
		}
		defer response.Body.Close()

		start := time.Now()
		for err == nil {
			time.Sleep(time.Second)
			_, err = io.CopyN(io.Discard, response.Body, 10_000)
		}
		if took := time.Since(start); err != io.EOF || took < 3*writeTimeout {
			s.t.Errorf("the download ends after %s with %v, want it complete after more than %s", took, err, 3*writeTimeout)
		}
	})
}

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
	if response.StatusCode != 200 || !strings.Contains(policy, "connect-src 'self' https://id.example.org:8443;") {
		t.Errorf("%d, policy %q", response.StatusCode, policy)
	}
	if unsafe := regexp.MustCompile(`[\w-]*unsafe[\w-]*`).FindAllString(policy, -1); !slices.Equal(unsafe, []string{"wasm-unsafe-eval"}) {
		t.Errorf("the policy allows %q, want only wasm-unsafe-eval", unsafe)
	}
	files := regexp.MustCompile(`/console/bundle/[\w.-]+`).FindAllString(body, -1)
	if len(files) < 2 { // guards against a pattern that no longer finds the page's files
		t.Fatalf("the page names %v", files)
	}
	for _, file := range append(files, "/", "/embed/hall.js", "/console/door-worker.js") {
		response, content := load(file)
		lifetime := "no-cache"
		if slices.Contains(files, file) {
			lifetime = "public, max-age=31536000, immutable" // a year, because the name contains a hash of the content
		}
		if response.Header.Get("Cache-Control") != lifetime || response.Header.Get("Vary") != "Accept-Encoding" {
			t.Errorf("%s: %v, want it cached as %s for each encoding", file, response.Header, lifetime)
		}
		if _, packed := load(file, "Accept-Encoding", "gzip"); gunzip(t, packed) != content {
			t.Errorf("%s has another content when it is compressed", file)
		}

		tag := response.Header.Get("Etag")
		if response.StatusCode != 200 || content == "" || tag == "" || response.Header.Get("X-Content-Type-Options") != "nosniff" {
			t.Errorf("%s: %d %v", file, response.StatusCode, response.Header)
		}
		compressed := strings.TrimSuffix(tag, `"`) + `-gzip"` // as a compressing proxy rewrites it
		for known, want := range map[string]int{tag: 304, "W/" + tag: 304, `"old", ` + compressed: 304, `"old"`: 200} {
			if again, _ := load(file, "If-None-Match", known); again.StatusCode != want {
				t.Errorf("%s, known as %s: %d", file, known, again.StatusCode)
			}
		}
	}

	// Any website may load the script of the <dems-hall> element, and compression at least halves it.
	_, plain := load("/embed/hall.js", foreign...)
	embedded, packed := load("/embed/hall.js", "Accept-Encoding", "br, gzip")
	if embedded.Header.Get("Access-Control-Allow-Origin") != "*" || len(packed) > len(plain)/2 || !strings.Contains(plain, "dems-hall") {
		t.Errorf("the element has %d bytes, and %d with %v", len(plain), len(packed), embedded.Header)
	}
	for _, file := range []string{"/console/console.go", "/console/bundle/console-AAAAAAAA.js"} {
		if response, _ := load(file); response.StatusCode != 404 || response.Header.Get("Cache-Control") != "no-store" {
			t.Errorf("%s: %d %v", file, response.StatusCode, response.Header)
		}
	}
}

func gunzip(t *testing.T, packed string) string {
	t.Helper()
	reader, err := gzip.NewReader(strings.NewReader(packed))
	if err != nil {
		t.Fatal(err)
	}
	plain, err := io.ReadAll(reader)
	if err != nil {
		t.Fatal(err)
	}
	return string(plain)
}

func TestAcceptsGzip(t *testing.T) {
	for value, want := range map[string]bool{
		"gzip, deflate, br, zstd": true, "br;q=1.0, GZIP; q=0.5": true,
		"": false, "identity": false, "gzip;q=0": false, "br, gzip;q=0.000": false,
	} {
		if got := acceptsGzip(http.Header{"Accept-Encoding": {value}}); got != want {
			t.Errorf("%q: %t, want %t", value, got, want)
		}
	}
}

// TestPageHasSiteAndLanguage reads the page without running its scripts, as a link preview does.
func TestPageHasSiteAndLanguage(t *testing.T) {
	h := newRESTTest(new(restFake), func(c *Config) {
		c.SiteName = "Arts & </title>[[catalogue]]"
		c.Languages = []string{"fr", "en"}
	})
	tags := map[string]string{} // by language

	for _, test := range []struct{ target, accepted, want string }{
		{target: "/", want: "fr"},
		{target: "/", accepted: "de, en-US;q=0.8", want: "en"},
		{target: "/console/index.html", accepted: "en", want: "en"},
		{target: "/?lang=fr", accepted: "en", want: "fr"},
		{target: "/?lang=xx&code=1", accepted: "en", want: "en"},
	} {
		response := httptest.NewRecorder()
		h.ServeHTTP(response, call{method: "GET", target: test.target, headers: []string{"Accept-Language", test.accepted}}.request())
		for _, want := range []string{`<html lang="` + test.want + `">`, "<title>Arts &amp; &lt;/title&gt;[[catalogue]]</title>"} {
			if !strings.Contains(response.Body.String(), want) {
				t.Errorf("%+v: the page lacks %s", test, want)
			}
		}
		if vary := response.Header()["Vary"]; !slices.Contains(vary, "Accept-Language") {
			t.Errorf("%+v: Vary is %q, so a cache could mix the languages up", test, vary)
		}
		tags[test.want] = response.Header().Get("Etag")
	}
	if tags["fr"] == tags["en"] {
		t.Errorf("both languages have the ETag %s", tags["fr"])
	}
}
