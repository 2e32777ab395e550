// Package rest is the HTTP side of a front end: routes, strict decoding, and problems as RFC 9457
// has them. It decides who asks, whether that role may use a route, and whether there is room for the
// request. It never applies a booking rule: a frontend.Cluster answers every operation.
//
// Handler (handler.go) assembles the parts and takes each request through its checks. The table of
// routes (routes.go) names the part that serves each. A part gets only the methods of the cluster that it
// calls. Batch streams, the limits on requests, TLS handshakes and the cache of pages are packages in internal.
//
// Besides those of net/http, one goroutine writes the audit trail, and three work on each batch stream.
// Timers drop old pages and cut off clients that do not read.
package rest
