package rest

import (
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strings"

	"dems"
)

// A web page can have a browser send requests to every address that the browser reaches, and that
// may be one that only this machine reaches. Browsers say from where such a request comes. Programs
// say nothing, and are let in.

// originPolicy says which web pages may use the front end.
type originPolicy struct {
	named         []string // Config.Origins
	protection    *http.CrossOriginProtection
	authenticates bool
}

// newOrigins returns the check of where a request comes from. Pages of the named origins are let
// in, for example https://desk.example.org.
func newOrigins(named []string) (*http.CrossOriginProtection, error) {
	origins := http.NewCrossOriginProtection()
	for _, origin := range named {
		if err := origins.AddTrustedOrigin(origin); err != nil {
			return nil, err
		}
	}
	return origins, nil
}

// checkOrigin refuses requests of foreign web pages for everything that changes or reveals
// something. While authentication is off, a page could also give its own name the address of this
// front end, and would not be foreign any more. So no names are served then but localhost.
func (o *originPolicy) checkOrigin(x *exchange) error {
	if !o.authenticates && !isAddress(x.request.Host) {
		return &dems.Error{Code: dems.ForbiddenOrigin, Detail: "While authentication is off, a front end accepts only requests " +
			"that are addressed to its IP address or to localhost. Use one of those in the URL."}
	}
	if x.route.may == everybody {
		return nil
	}
	request := x.request
	if x.route.method == http.MethodGet { // the check lets every GET pass, but answers are worth protecting, too
		request = &http.Request{Method: http.MethodPost, Host: request.Host, URL: request.URL, Header: request.Header}
	}
	if o.protection.Check(request) != nil {
		return &dems.Error{Code: dems.ForbiddenOrigin}
	}
	return nil
}

// isAddress reports whether a Host header holds an IP address or localhost. In HTTP/1.0 it may hold
// nothing.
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
		"Authorization, Content-Type, Dems-User, Idempotency-Key, If-Match, If-None-Match, Last-Event-ID, Prefer, X-Request-Id")
	x.header.Set("Access-Control-Max-Age", "600")
	x.status = http.StatusNoContent
	return true
}
