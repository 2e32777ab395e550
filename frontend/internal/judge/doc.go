// Package judge compares each node's results with those of the majority, and counts a strike for each wrong one.
//
// It owns the strikes of the voters, and reports them to the nodes. It never decides which result a client gets, never
// convicts a node, and never makes a request wait.
//
// The nodes believe a report only if their own records of the votes prove it, and they have no such records of reads.
// So after a wrong read, the judge also sends them a hint, from which they try to reproduce the fault
// (wrong_reads.go). If that doesn't get the node replaced, it becomes a problem in the status (read_problems.go).
// It also sends hints about a node that is too slow for its results to be compared (missed_reads.go).
//
// Its goroutines fetch results that differ, and send reports and hints. They belong to a work.Group. The caller runs
// Judge.WatchPrograms.
package judge
