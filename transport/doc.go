// Package transport carries bytes between the servers of a cluster. Each server has one UDP socket,
// and QUIC with TLS 1.3 on it; both sides of a connection show a certificate of the cluster's own
// authority. Calls from front ends and nodes to nodes, and Raft's messages, are streams. Only a
// connection that cannot be made from that socket gets another one.
//
// The package owns the certificates on disk, connections, streams, deadlines and the limits on what
// comes in. It never interprets log entries, results or records, keeps no state of the cluster and
// retries nothing by itself. In drills, the network of an endpoint can be impaired (package
// faulty).
//
// An Endpoint starts goroutines to accept connections and to serve them; Close waits for all of
// them.
package transport
