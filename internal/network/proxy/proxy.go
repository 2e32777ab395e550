// Package proxy finds the proxy that an HTTP request goes through, so that an error can name it.
package proxy

import (
	"cmp"
	"fmt"
	"net/http"
)

// Of returns the scheme and the host of the proxy that a transport uses for a request, or "" if it uses none. The
// proxy's user and password are left out. A nil transport is http.DefaultTransport.
func Of(transport http.RoundTripper, request *http.Request) string {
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

// Explain adds the proxy of a request to its error, if there are both.
func Explain(transport http.RoundTripper, request *http.Request, err error) error {
	if err == nil {
		return nil
	}

	name := Of(transport, request)
	if name == "" {
		return err
	}
	return fmt.Errorf("%w, through the proxy %s", err, name)
}
