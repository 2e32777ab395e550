// Package pages lets requests for the same page of events share one answer of the cluster.
//
// It owns the pages of the last moment, as JSON and compressed. It never shows one that is older, and never checks a request.
// It starts only timers, which drop the pages.
package pages
