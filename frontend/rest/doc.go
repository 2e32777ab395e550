// Package rest is the HTTP API of a front end: routes, strict decoding, and error responses. It authenticates the
// caller, checks that the caller's role may use the route, and applies the load limits. It never applies a booking
// rule: a Cluster executes every operation.
//
// Handler (handler.go) assembles the components and takes each request through its checks. The route table (routes.go)
// specifies the function that serves each route. A component receives only the methods of the cluster that it calls.
// Batch streams, load limits, TLS handshakes, imports and the page cache have their own packages in internal.
//
// The code uses these terms:
//   - A problem is an error response in the format of RFC 9457. Its detail, or advice, tells the client what to do.
//   - A refusal is the rejection of a request, either by the front end or by the nodes.
//   - An "own" ID or type is a custom one.
//   - A pass records which load limits a request counts towards, and a slot is its permission for an expensive
//     operation or a large response. See package admission.
//
// Besides the goroutines of net/http, one writes the audit trail, three work on each batch stream, and the internal
// packages handshakes and imports start their own. Timers drop old pages and disconnect clients that do not read.
package rest
