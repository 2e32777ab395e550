// Package ordering is the one way by which a node puts entries into the log. It refuses what is ahead of the clocks
// or of the cluster's level, stamps batches with the voters' time, and orders the end of what is due.
//
// It owns the stamps. It never asks who may propose (package gate), never passes an entry to another node, and
// applies none. The caller runs Timekeeper.Run.
package ordering
