package rest

import (
	"context"
	"net/http"
	"net/url"
	"strings"
	"unicode"
)

// damagedLinkRoute returns the route of the requests for which isDamagedLink is true. No path template can describe them.
func damagedLinkRoute() *route {
	return &route{method: http.MethodGet, path: "/{damagedLink}", may: everybody, console: true, serve: redirectDamagedLink}
}

// isDamagedLink reports whether request is for the console's page, with a path that a mail program or a person has
// damaged. Such a path has an escaped # or ?, a second slash, or the punctuation of a sentence. It has no word before
// those, so a mistyped path of the API is not among them.
func isDamagedLink(request *http.Request) bool {
	if request.Method != http.MethodGet && request.Method != http.MethodHead {
		return false
	}

	path := unescapeRepeatedly(request.URL.Path)
	if end := strings.IndexAny(path, "#?&"); end >= 0 {
		path = path[:end]
	}
	return !strings.ContainsFunc(path, func(r rune) bool { return unicode.IsLetter(r) || unicode.IsDigit(r) })
}

// redirectDamagedLink redirects to the console's page. If the path has no fragment, the browser keeps the link's own.
// The page's address.js repairs what is left.
func redirectDamagedLink(_ context.Context, x *exchange) error {
	depth := max(strings.Count(x.request.URL.EscapedPath(), "/")-1, 0)
	_, fragment, _ := strings.Cut(unescapeRepeatedly(x.request.URL.Path), "#")

	// The path is relative, because a proxy may add a prefix.
	page := url.URL{Path: "./" + strings.Repeat("../", depth), RawQuery: x.request.URL.RawQuery, Fragment: fragment}
	x.header.Set("Location", page.String())
	x.status = http.StatusSeeOther
	return nil
}

// unescapeRepeatedly undoes the percent-encoding that each program on a link's way may have added to path.
func unescapeRepeatedly(path string) string {
	const mostPrograms = 3

	for range mostPrograms {
		unescaped, err := url.PathUnescape(path)
		if err != nil {
			break // a percent sign is part of the text
		}
		path = unescaped
	}
	return path
}
