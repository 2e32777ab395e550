package rest

import (
	"hash/maphash"
	"net/http"
	"sync/atomic"
)

// recentRoutes remembers the routes of paths that were just read. Polls repeat a few paths, and the router tries its
// routes one after the other. The zero value is ready to use.
type recentRoutes [64]atomic.Pointer[recentRoute]

// recentRoute never changes. Requests share its variables.
type recentRoute struct {
	path      string
	route     *route
	variables map[string]string
}

var pathSeed = maphash.MakeSeed()

// entryFor returns where the route of a request is kept, or nil unless it is a GET whose path has no special escapes.
func (r *recentRoutes) entryFor(request *http.Request) *atomic.Pointer[recentRoute] {
	if request.Method != http.MethodGet || request.URL.RawPath != "" {
		return nil
	}
	return &r[maphash.String(pathSeed, request.URL.Path)%uint64(len(r))]
}

// find gives a request its route and variables, and reports whether they were kept.
func (r *recentRoutes) find(x *exchange) bool {
	entry := r.entryFor(x.request)
	if entry == nil {
		return false
	}

	kept := entry.Load()
	if kept == nil || kept.path != x.request.URL.Path {
		return false
	}
	x.route, x.variables = kept.route, kept.variables
	return true
}

// keep remembers the route and the variables of a request.
func (r *recentRoutes) keep(x *exchange) {
	if entry := r.entryFor(x.request); entry != nil {
		entry.Store(&recentRoute{path: x.request.URL.Path, route: x.route, variables: x.variables})
	}
}
