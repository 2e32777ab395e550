package rest

import (
	"cmp"
	"context"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"dems"
	"dems/access"
	"dems/frontend/console"
	"dems/frontend/internal/assets"
	"dems/frontend/rest/internal/api"
	"dems/internal/language"
)

// consoleFiles serves the console.
type consoleFiles struct {
	signIns   func() []access.SignIn // the identity providers at which it signs people in
	languages language.List
	pages     assets.Pages
}

// routes returns the routes of the console. They are for people, so openapi.json leaves them out.
func (c *consoleFiles) routes() []route {
	return []route{
		{method: http.MethodGet, path: "/", may: everybody, console: true, serve: c.serve},
		{method: http.MethodGet, path: "/console/{file}", may: everybody, console: true, serve: c.serve},
		{method: http.MethodGet, path: "/console/{folder}/{file}", may: everybody, console: true, serve: c.serve},
		{method: http.MethodGet, path: "/embed/hall.js", may: everybody, console: true, serve: c.serveEmbedded},
	}
}

// serveEmbedded serves the script of the <dems-hall> element to web pages of any origin. If an origin isn't allowed to
// use the API, the element can then still load, and display an error that says so.
//
// Online shops link to hall.js at a fixed URL, so browsers revalidate it on each visit. A small loader at that URL
// would not help, because they would revalidate the loader instead. The script includes its styles, so that it works
// under a strict content security policy.
func (c *consoleFiles) serveEmbedded(_ context.Context, x *exchange) error {
	x.header.Set("Access-Control-Allow-Origin", "*")
	return c.sendFile(x, assets.Element)
}

// serve serves a file of the console. The files contain no data, so any web page may link or redirect to them. Identity
// providers do that after sign-in, and add their own query parameters.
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

// sendFile makes the embedded file called name the response. All requests share the file's plain and compressed bytes,
// so nothing is copied or compressed per request.
func (c *consoleFiles) sendFile(x *exchange, name string) error {
	file, found := c.find(x, name)
	if !found {
		return &dems.Error{Code: dems.NotFound} // sent with no-store, because a front end of another version may have the file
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
	if name == assets.DoorWorker {
		x.header.Set("Service-Worker-Allowed", "../") // it serves the page, which is above it under any prefix of a proxy
	}
	if slices.Contains(api.OriginalTags(x.precondition("If-None-Match")), strings.Trim(file.Tag, `"`)) {
		x.status = http.StatusNotModified
		return nil
	}

	if isPacked {
		x.header.Set("Content-Encoding", "gzip")
	}
	x.header.Set("Content-Type", file.Type)
	x.output = slices.Clip(content())
	allowSlowDownload(x, file)
	return nil
}

// find is like assets.Find, but returns this site's own page, in the language that x prefers. The page's language switch
// overrides the browser's preference with the parameter lang.
func (c *consoleFiles) find(x *exchange, name string) (file *assets.File, found bool) {
	if name != assets.Page {
		return assets.Find(name)
	}
	if len(c.languages) == 1 {
		return c.pages[c.languages[0]], true
	}

	x.header.Add("Vary", "Accept-Language")
	preferences := x.query.Get("lang") + "," + x.request.Header.Get("Accept-Language")
	return c.pages[c.languages.Choose(preferences)], true
}

// allowSlowDownload extends the write deadline for a large file, such as the door's QR decoder. A download can't be
// resumed, so on a weak network every attempt would otherwise be cut off.
func allowSlowDownload(x *exchange, file *assets.File) {
	const slowestBytesPerSecond = 8000

	if needed := time.Duration(len(file.Gzip())/slowestBytesPerSecond) * time.Second; needed > writeTimeout {
		deadline := time.Now().Add(writeTimeout + needed)
		_ = http.NewResponseController(x.writer).SetWriteDeadline(deadline) // some writers don't support deadlines
	}
}

// policy returns the Content-Security-Policy, which lets the console call the token endpoints of the identity
// providers.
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
