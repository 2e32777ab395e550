package rest

import (
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strings"

	"dems"
)

// Any web page can make a browser send requests to any address that the browser can reach, including a front end that
// listens only on localhost. Browsers identify the requesting page in the Origin and Sec-Fetch-Site headers, which this
// file checks. Other programs don't send these headers, and are allowed.

// originPolicy decides which web pages may use the front end.
type originPolicy struct {
	named         []string // Config.Origins
	protection    *http.CrossOriginProtection
	authenticates bool
}

// newOrigins returns a cross-origin check that trusts the origins in named, such as https://desk.example.org.
func newOrigins(named []string) (*http.CrossOriginProtection, error) {
	origins := http.NewCrossOriginProtection()
	for _, origin := range named {
		if err := origins.AddTrustedOrigin(origin); err != nil {
			return nil, err
		}
	}
	return origins, nil
}

// checkOrigin rejects requests from web pages of untrusted origins, except on routes that are open to everybody.
//
// While authentication is off, that isn't enough. A page could point its own domain name at this front end (DNS
// rebinding), and would then have the same origin. So the Host header must then be an IP address or localhost.
func (o *originPolicy) checkOrigin(x *exchange) error {
	if !o.authenticates && !isAddress(x.request.Host) {
		return &dems.Error{Code: dems.ForbiddenOrigin, Detail: "While authentication is off, a front end accepts only requests " +
			"that are addressed to its IP address or to localhost. Use one of those in the URL."}
	}
	if x.route.may == everybody && x.route.method == http.MethodGet {
		return nil
	}
	request := x.request
	if x.route.method == http.MethodGet { // Check allows every GET, but responses need protection too
		request = &http.Request{Method: http.MethodPost, Host: request.Host, URL: request.URL, Header: request.Header}
	}
	if o.protection.Check(request) != nil {
		return &dems.Error{Code: dems.ForbiddenOrigin}
	}
	return nil
}

// isAddress reports whether host, from the Host header, is an IP address or localhost. It also accepts an empty host,
// which HTTP/1.0 allows.
func isAddress(host string) bool {
	if name, _, err := net.SplitHostPort(host); err == nil {
		host = name
	}
	_, err := netip.ParseAddr(strings.Trim(host, "[]"))
	return err == nil || host == "" || strings.EqualFold(host, "localhost")
}

// allowOrigin sets the CORS headers for pages of the configured origins. It reports whether the
// request was a preflight request, which is then answered.
func (o *originPolicy) allowOrigin(x *exchange) (answered bool) {
	origin := x.request.Header.Get("Origin")
	if !slices.Contains(o.named, origin) {
		return false
	}
	x.header.Set("Access-Control-Allow-Origin", origin)
	x.header.Set("Access-Control-Expose-Headers", "*")
	x.header.Set("Vary", "Origin")
	if x.request.Method != http.MethodOptions || x.request.Header.Get("Access-Control-Request-Method") == "" {
		return false
	}
	x.header.Set("Access-Control-Allow-Methods", "GET, PUT, POST, DELETE")
	x.header.Set("Access-Control-Allow-Headers",
		"Accept-Language, Authorization, Content-Type, Dems-User, Idempotency-Key, If-Match, If-None-Match, Last-Event-ID, "+
			"Prefer, X-Request-Id")
	x.header.Set("Access-Control-Max-Age", "600")
	x.status = http.StatusNoContent
	return true
}
