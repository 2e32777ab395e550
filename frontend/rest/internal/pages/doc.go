// Package pages caches the responses for browsing (pages of events, seating plans and seat maps), so that requests for
// the same page share one read from the cluster.
//
// It keeps each page for a fraction of a second, as JSON and in compressed form. It never validates or authorises a
// request. It starts timers, which drop expired pages, but no other goroutines.
package pages
