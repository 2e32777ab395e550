package rest

import (
	"hash/maphash"
	"net/http"
	"sync/atomic"
)

// recentRoutes is a small hash table that caches the routes of recent GET requests by path. Polling clients request the
// same few paths, and the router is slow because it tries its routes one by one. The zero value is ready to use.
type recentRoutes [64]atomic.Pointer[recentRoute]

// recentRoute is an entry in recentRoutes. It is immutable, because requests share its variables.
type recentRoute struct {
	path      string
	route     *route
	variables map[string]string
}

var pathSeed = maphash.MakeSeed()

// entryFor returns the table entry for the path of request. It returns nil if the request can't be cached, because it
// isn't a GET, or because its path has unusual escapes (URL.RawPath), which the decoded path doesn't reflect.
func (r *recentRoutes) entryFor(request *http.Request) *atomic.Pointer[recentRoute] {
	if request.Method != http.MethodGet || request.URL.RawPath != "" {
		return nil
	}
	return &r[maphash.String(pathSeed, request.URL.Path)%uint64(len(r))]
}

// find sets x.route and x.variables from the cache, and reports whether they were cached.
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
