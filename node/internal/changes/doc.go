// Package changes carries out what changes a cluster: an operator's change of nodes, cities, level or history, a
// replacement, and each step that the replica manager plans.
//
// It owns the turn, by which they happen one at a time. It never asks who may change something (package gate), and
// the rules of what is safe are those of package quorum. Its goroutines have ended when a call returns.
package changes
