// Package judge compares each node's results with those of the majority, and counts a strike for each wrong one.
//
// It owns the strikes of the voters, and reports them to the nodes. It never decides which result a client gets, never
// convicts a node, and never makes a request wait.
//
// The nodes believe a report only if their own records of the votes prove it, and they have no such records of reads.
// So after a wrong result of a read, the judge sends the same read through the log, where all nodes vote on it. That is
// called a recheck.
//
// Its goroutines fetch results that differ, run rechecks and send reports. They belong to a work.Group.
package judge
