package rest

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"context"
	"net/http"
	"slices"
	"strings"
	"sync"

	"dems"
	"dems/access"
	"dems/frontend/console"
	"dems/frontend/rest/internal/api"
)

// consoleFiles serves the console.
type consoleFiles struct {
	signIns func() []access.SignIn // the identity providers at which it signs people in
	packed  sync.Map               // the gzip of a module, by its ETag
}

// routes returns the routes of the console. They are for people, so openapi.json leaves them out.
func (c *consoleFiles) routes() []route {
	return []route{
		{method: http.MethodGet, path: "/", may: everybody, console: true, serve: c.serve},
		{method: http.MethodGet, path: "/console/{file}", may: everybody, console: true, serve: c.serve},
		{method: http.MethodGet, path: "/console/{folder}/{file}", may: everybody, console: true, serve: c.serve},
		{method: http.MethodGet, path: "/embed/{file}", may: everybody, console: true, serve: c.lend},
		{method: http.MethodGet, path: "/embed/{folder}/{file}", may: everybody, console: true, serve: c.lend},
	}
}

// lend serves a module to a page of any origin, so that <dems-hall> can say if that origin may not read events.
func (c *consoleFiles) lend(ctx context.Context, x *exchange) error {
	if !strings.HasSuffix(x.variables["file"], ".js") {
		return &dems.Error{Code: dems.NotFound}
	}

	x.header.Set("Access-Control-Allow-Origin", "*")
	x.header.Set("Vary", "Accept-Encoding")
	if err := c.serve(ctx, x); err != nil {
		return err
	}

	encodings := strings.Split(strings.ReplaceAll(x.request.Header.Get("Accept-Encoding"), " ", ""), ",")
	if slices.Contains(encodings, "gzip") {
		c.compress(x)
	}
	return nil
}

// compress replaces the file in a response with its gzip, which is made once.
func (c *consoleFiles) compress(x *exchange) {
	tag := x.header.Get("Etag")
	x.header.Set("Etag", "W/"+tag)
	if x.status == http.StatusNotModified {
		return
	}

	packed, found := c.packed.Load(tag)
	if !found {
		var buffer bytes.Buffer
		packer := gzip.NewWriter(&buffer)
		_, _ = packer.Write(x.output) // a buffer takes everything
		_ = packer.Close()
		packed, _ = c.packed.LoadOrStore(tag, buffer.Bytes())
	}
	x.header.Set("Content-Encoding", "gzip")
	x.output = append(x.output[:0], packed.([]byte)...)
}

// serve serves a file of the console. It reveals nothing, so every page may lead there: identity
// providers do, and add parameters of their own.
func (c *consoleFiles) serve(_ context.Context, x *exchange) error {
	name := cmp.Or(x.variables["file"], "index.html")
	if folder := x.variables["folder"]; folder != "" {
		name = folder + "/" + name
	}

	file, found := console.Find(name)
	if !found {
		return &dems.Error{Code: dems.NotFound}
	}
	var addresses []string
	for _, provider := range c.signIns() {
		addresses = append(addresses, provider.Token)
	}
	x.header.Set("Content-Security-Policy", console.Policy(addresses))
	x.header.Set("Referrer-Policy", "no-referrer")
	x.header.Set("X-Content-Type-Options", "nosniff")
	x.header.Set("Cache-Control", "no-cache")
	x.header.Set("Etag", file.Tag)
	if slices.Contains(api.OriginalTags(x.precondition("If-None-Match")), strings.Trim(file.Tag, `"`)) {
		x.status = http.StatusNotModified
		return nil
	}
	x.header.Set("Content-Type", file.Type)
	x.output = append(x.output, file.Data...)
	return nil
}
