package rest

import (
	"net/http"
	"slices"
	"strings"
	"testing"
)

// foreignPages are requests that a browser sends for foreign web pages.
var foreignPages = map[string]call{
	"a form or a picture":             {headers: []string{"Sec-Fetch-Site", "cross-site"}},
	"a page of another port":          {headers: []string{"Sec-Fetch-Site", "same-site", "Origin", "http://localhost:3000"}},
	"a script in an old browser":      {headers: []string{"Origin", "https://evil.example"}},
	"a page without an origin":        {headers: []string{"Origin", "null"}},
	"DNS rebinding":                   {host: "evil.example:8080", headers: []string{"Sec-Fetch-Site", "same-origin"}},
	"a name that resembles localhost": {host: "localhost.evil.example"},
}

// TestForeignPages sends every request as a browser does for a foreign page. With a foreign host
// name nothing is served, otherwise only routes that reveal and change nothing. Refused requests
// never reach the cluster.
func TestForeignPages(t *testing.T) {
	fake := new(restFake)
	h := newRESTTest(fake)
	for page, sent := range foreignPages {
		forEachRoute(t, func(name string, r *route, _ object) {
			called := len(fake.calledMethods())
			response, body := send(t, h, validCalls[name].with(func(c *call) {
				c.host, c.headers = sent.host, append(c.headers, sent.headers...)
			}))
			harmless := sent.host == "" && slices.Contains([]string{"/livez", "/readyz", "/healthz/all", "/openapi.json", "/v1/identity"}, r.path)
			if refused := response.StatusCode == 403 && strings.Contains(body, "forbidden_origin"); refused == harmless {
				t.Errorf("%s of %s: %d %s", name, page, response.StatusCode, body)
			}
			if !harmless && len(fake.calledMethods()) != called {
				t.Errorf("%s of %s reached the cluster", name, page)
			}
			if response.Header.Get("Access-Control-Allow-Origin") != "" {
				t.Errorf("%s of %s: the page may read the answer", name, page)
			}
		})
	}
}

// TestOwnPages shows that programs, the console and addresses typed into a browser are served.
func TestOwnPages(t *testing.T) {
	h := newRESTTest(new(restFake))
	for _, sent := range []call{
		{}, {host: "127.0.0.1"}, {host: "[::1]:8080"}, {host: "10.0.0.7:80"}, {host: "LOCALHOST"}, {host: "[fe80::1%25eth0]:8080"},
		{headers: []string{"Sec-Fetch-Site", "same-origin", "Origin", "http://localhost:8080"}},
		{headers: []string{"Sec-Fetch-Site", "none"}},
		{headers: []string{"Origin", "http://localhost:8080"}},
	} {
		forEachRoute(t, func(name string, _ *route, _ object) {
			c := validCalls[name].with(func(c *call) { c.host, c.headers = sent.host, append(c.headers, sent.headers...) })
			if response, body := send(t, h, c); response.StatusCode >= 300 {
				t.Errorf("%s from %+v: %d %s", name, sent, response.StatusCode, body)
			}
		})
	}
}

// TestNamedOrigins shows that pages of configured origins may use every route and read the answers,
// including problems.
func TestNamedOrigins(t *testing.T) {
	const desk = "https://desk.example.org"
	named := func(c *Config) { c.Origins = []string{desk} }
	h := newRESTTest(new(restFake), named)
	from := []string{"Sec-Fetch-Site", "cross-site", "Origin", desk}
	for name, want := range map[string]int{"bookEvent": 201, "saveSnapshot": 200, "getCluster": 200} {
		response, body := send(t, h, validCalls[name].with(func(c *call) { c.headers = append(c.headers, from...) }))
		if response.StatusCode != want || response.Header.Get("Access-Control-Allow-Origin") != desk {
			t.Errorf("%s: %d %v %s", name, response.StatusCode, response.Header, body)
		}
	}
	response, _ := send(t, h, call{method: "GET", target: "/nothing", headers: from})
	if response.StatusCode != 404 || response.Header.Get("Access-Control-Allow-Origin") != desk {
		t.Errorf("a problem cannot be read: %v", response.Header)
	}
	// A CORS preflight succeeds only for the exact origin. For any other, OPTIONS is just an unsupported method.
	for origin, want := range map[string]int{desk: 204, desk + ".evil.example": 405, "http://desk.example.org": 405} {
		request := call{method: "OPTIONS", target: "/v1/customers/MTLC0001/bookings", headers: []string{"Origin", origin,
			"Access-Control-Request-Method", "POST", "Access-Control-Request-Headers", "authorization"}}.request()
		recorder := &quickWriter{header: http.Header{}}
		h.ServeHTTP(recorder, request)
		allowed := strings.Contains(recorder.header.Get("Access-Control-Allow-Headers"), "Accept-Language, Authorization")
		if recorder.status != want || allowed != (want == 204) {
			t.Errorf("%s asks for permission: %d %v", origin, recorder.status, recorder.header)
		}
	}
	for _, origin := range []string{"desk.example.org", "https://desk.example.org/", "*", "null", ""} {
		if (Config{Origins: []string{origin}}).Validate() == nil {
			t.Errorf("%q is accepted as an origin", origin)
		}
	}
}
