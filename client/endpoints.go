package client

import (
	"slices"
	"sync"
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
