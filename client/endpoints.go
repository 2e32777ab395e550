package client

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"

	"dems"
)

// endpoints holds the front ends' URLs, and remembers which one responded last.
type endpoints struct {
	all []string

	mu        sync.Mutex
	preferred int // index of the one that the next operation asks first
}

// newEndpoints normalises the URLs in given, and drops duplicates and invalid ones.
func newEndpoints(given []string) *endpoints {
	e := &endpoints{}
	for _, endpoint := range given {
		if normal, err := normalEndpoint(endpoint); err == nil && !slices.Contains(e.all, normal) {
			e.all = append(e.all, normal)
		}
	}
	return e
}

// round returns every endpoint once, in the order in which to try them: from the preferred one on, wrapping around.
func (e *endpoints) round() []string {
	e.mu.Lock()
	defer e.mu.Unlock()
	return slices.Concat(e.all[e.preferred:], e.all[:e.preferred])
}

// answered makes endpoint the preferred one.
func (e *endpoints) answered(endpoint string) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.preferred = slices.Index(e.all, endpoint)
}

// normalEndpoint checks the URL of a front end and returns it without blanks around it and without
// a slash at the end.
func normalEndpoint(endpoint string) (string, error) {
	endpoint = strings.TrimSpace(endpoint) // comma-separated lists often have a space after each comma

	// Errors show only base, because the rest of an address that was copied from a browser can contain a token.
	base, rest := endpoint, ""
	if i := strings.IndexAny(endpoint, "?#"); i >= 0 {
		base, rest = endpoint[:i], endpoint[i:]
	}

	parsed, err := url.Parse(base)
	switch {
	case err != nil || parsed.Host == "" || (parsed.Scheme != "http" && parsed.Scheme != "https"):
		return "", fmt.Errorf("endpoint %q: use an http or https URL with a host, such as http://127.0.0.1:8080", base)
	case parsed.User != nil:
		return "", fmt.Errorf("endpoint %q: a front end's URL must not have a user or password", parsed.Redacted())
	case strings.HasPrefix(rest, "#token="):
		return "", fmt.Errorf("endpoint %q: this is a sign-in link; use %s as the endpoint, and the text after #token= as the token",
			base+"#token=…", base)
	case rest != "": // paths are appended to the endpoint, so even an empty query or fragment would swallow them
		return "", fmt.Errorf("endpoint %q: a front end's URL must not have a query or fragment; leave out %s and everything after it",
			base+rest[:1]+"…", rest[:1])
	}
	return strings.TrimRight(endpoint, "/"), nil
}

// checkEndpointPath returns a failure if rejected was caused by a wrong path in endpoint, and otherwise nil.
//
// The URL alone doesn't tell, because a proxy can serve DEMS under any prefix, even /v1. Neither does rejected, because
// a missing node or a disabled route has the same code. So this asks for a route that every front end has.
func (c *Client) checkEndpointPath(ctx context.Context, endpoint string, rejected *Error) *failure {
	if rejected.Code != dems.NotFound && rejected.Code != dems.MethodNotAllowed {
		return nil
	}
	parsed, err := url.Parse(endpoint)
	if err != nil || parsed.Path == "" || !c.lacksRoute(ctx, endpoint+"/v1/identity") {
		return nil
	}

	detail := fmt.Sprintf("The front end has no API under %s. Remove the path from the endpoint, "+
		"or make your proxy strip it.", endpoint)
	if base, found := strings.CutSuffix(endpoint, "/v1"); found {
		detail = fmt.Sprintf("The endpoint %s ends in /v1, which is added to every request automatically. Use %s instead.",
			endpoint, base)
	}
	return &failure{again: elsewhere, err: &Error{Code: dems.Unavailable, Status: rejected.Status, Detail: detail}}
}

// lacksRoute reports whether a front end responds to a GET request for address, and has no route for it.
func (c *Client) lacksRoute(ctx context.Context, address string) bool {
	question, err := http.NewRequestWithContext(ctx, http.MethodGet, address, nil)
	if err != nil {
		return false
	}
	question.Header.Set("User-Agent", userAgent)
	answer, err := c.http.Do(question)
	if err != nil {
		return false
	}
	defer answer.Body.Close()

	body, _ := io.ReadAll(io.LimitReader(answer.Body, maxLineBytes)) // judgeProblem ignores a truncated body
	failed := judgeProblem(answer, body)
	return failed != nil && failed.err.Code == dems.NotFound
}
