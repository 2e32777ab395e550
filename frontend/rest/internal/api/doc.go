// Package api has what a single request and a line of a batch have in common.
//
// It owns the HTTP status of each code, the bodies of results, the reading of entity tags, and the way in which
// a detail quotes a client. It never asks the cluster, keeps no state, and starts no goroutine.
package api
