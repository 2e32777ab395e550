// Package changes carries out changes to a cluster on the leader: an operator's changes to the nodes, cities, settings,
// feature level or history, replacements, and each step that the replica manager (package repair) plans. To "order" a
// change means to append it to the Raft log.
//
// The package owns the Turn, a lock that lets only one of these happen at a time. It never checks permissions (package
// gate does), and its safety rules come from package quorum. No goroutine of the package outlives a call.
package changes
