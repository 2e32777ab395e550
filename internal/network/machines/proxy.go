package machines

import (
	"cmp"
	"fmt"
	"net/http"
)

// ProxyOf returns the scheme and the host of the proxy that a transport uses for a request, or "" if it uses none. The
// proxy's user and password are left out. A nil transport is http.DefaultTransport.
func ProxyOf(transport http.RoundTripper, request *http.Request) string {
	standard, ok := cmp.Or(transport, http.DefaultTransport).(*http.Transport)
	if !ok || standard.Proxy == nil {
		return ""
	}

	address, err := standard.Proxy(request)
	if err != nil || address == nil {
		return ""
	}
	return address.Scheme + "://" + address.Host
}

// ExplainProxy adds the proxy of a request to its error, if there are both.
func ExplainProxy(transport http.RoundTripper, request *http.Request, err error) error {
	if err == nil {
		return nil
	}

	name := ProxyOf(transport, request)
	if name == "" {
		return err
	}
	return fmt.Errorf("%w, through the proxy %s", err, name)
}
