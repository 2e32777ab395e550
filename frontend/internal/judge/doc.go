// Package judge compares the nodes' answers with those of a majority.
//
// It owns the strikes of each voter, the order in which answers count, and the reports to the nodes. It never
// decides an answer, never convicts a node, and never makes a request wait.
//
// Its goroutines fetch results that differ, order rechecks and send reports. They belong to a work.Group.
package judge
