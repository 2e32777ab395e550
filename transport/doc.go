// Package transport connects the servers of a cluster. Each server has one UDP socket, on which it runs QUIC with TLS
// 1.3. Both ends of a connection present a certificate from the cluster's own certificate authority (CA), which names
// in this package call the authority. Calls to nodes and Raft's messages travel on QUIC streams. A server opens an
// additional socket only if it cannot reach a node from its main one (see detour.go).
//
// The package owns the certificate files, connections, streams and deadlines, and the limits on incoming data. It never
// interprets log entries, results or records, and stores no replicated state. It leaves retrying a failed call to the
// caller. For drills, package faulty can drop or delay an endpoint's datagrams.
//
// An Endpoint starts goroutines to accept, dial and serve connections, and to keep them alive. Close waits for all of
// them.
package transport
