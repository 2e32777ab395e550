package rest

import (
	"cmp"
	"context"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"dems"
	"dems/access"
	"dems/frontend/console"
	"dems/frontend/internal/assets"
	"dems/frontend/rest/internal/api"
)

// consoleFiles serves the console.
type consoleFiles struct {
	signIns func() []access.SignIn // the identity providers at which it signs people in
}

// routes returns the routes of the console. They are for people, so openapi.json leaves them out.
func (c *consoleFiles) routes() []route {
	return []route{
		{method: http.MethodGet, path: "/", may: everybody, console: true, serve: c.serve},
		{method: http.MethodGet, path: "/console/{file}", may: everybody, console: true, serve: c.serve},
		{method: http.MethodGet, path: "/console/{folder}/{file}", may: everybody, console: true, serve: c.serve},
		{method: http.MethodGet, path: "/embed/{file}", may: everybody, console: true, serve: c.serveEmbedded},
		{method: http.MethodGet, path: "/embed/{folder}/{file}", may: everybody, console: true, serve: c.serveEmbedded},
	}
}

// serveEmbedded serves a module to a page of any origin, so that <dems-hall> can say if that origin may not read events.
func (c *consoleFiles) serveEmbedded(_ context.Context, x *exchange) error {
	name := fileName(x)
	if !strings.HasSuffix(name, ".js") {
		return &dems.Error{Code: dems.NotFound}
	}
	if name == "hall.js" {
		name = assets.Element
	}

	x.header.Set("Access-Control-Allow-Origin", "*")
	return c.sendFile(x, name)
}

// serve serves a file of the console. It reveals nothing, so every page may lead there: identity
// providers do, and add parameters of their own.
func (c *consoleFiles) serve(_ context.Context, x *exchange) error {
	return c.sendFile(x, fileName(x))
}

func fileName(x *exchange) string {
	name := cmp.Or(x.variables["file"], assets.Page)
	if folder := x.variables["folder"]; folder != "" {
		return folder + "/" + name
	}
	return name
}

// sendFile makes a file the response. All requests share its bytes, so a crowd costs no copies and no compression.
func (c *consoleFiles) sendFile(x *exchange, name string) error {
	file, found := assets.Find(name)
	if !found {
		return &dems.Error{Code: dems.NotFound} // with no-store, because another front end may have the file
	}

	content, tag := file.Plain, file.Tag
	isPacked := acceptsGzip(x.request.Header)
	if isPacked {
		content, tag = file.Gzip, "W/"+file.Tag
	}
	lifetime := "no-cache"
	if file.IsImmutable {
		lifetime = "public, max-age=31536000, immutable"
	}

	x.header.Set("Content-Security-Policy", c.policy())
	x.header.Set("Referrer-Policy", "no-referrer")
	x.header.Set("X-Content-Type-Options", "nosniff")
	x.header.Set("Cache-Control", lifetime)
	x.header.Add("Vary", "Accept-Encoding")
	x.header.Set("Etag", tag)
	if slices.Contains(api.OriginalTags(x.precondition("If-None-Match")), strings.Trim(file.Tag, `"`)) {
		x.status = http.StatusNotModified
		return nil
	}

	if isPacked {
		x.header.Set("Content-Encoding", "gzip")
	}
	x.header.Set("Content-Type", file.Type)
	x.output = slices.Clip(content())
	return nil
}

func (c *consoleFiles) policy() string {
	var addresses []string
	for _, provider := range c.signIns() {
		addresses = append(addresses, provider.Token)
	}
	return console.Policy(addresses)
}

// acceptsGzip reports whether Accept-Encoding lists gzip, with a weight above zero if it has one.
func acceptsGzip(header http.Header) bool {
	for _, list := range header["Accept-Encoding"] {
		for item := range strings.SplitSeq(strings.ToLower(list), ",") {
			coding, parameter, hasWeight := strings.Cut(item, ";")
			if strings.TrimSpace(coding) == "gzip" {
				weight, _ := strconv.ParseFloat(strings.TrimPrefix(strings.TrimSpace(parameter), "q="), 64) // 0 if malformed
				return !hasWeight || weight > 0
			}
		}
	}
	return false
}
