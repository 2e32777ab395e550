// Package reads answers queries with what a majority of the voters has for the same version.
//
// It owns the queues of reads, the first cities, and the check of the cluster's level. It never changes the
// state, never decides between answers without a majority, and keeps no strikes.
//
//   - Reader.Read (queries.go) calls Reader.read (reader.go), which asks every voter through its queue.
//   - reading.tally (reading.go) looks for a majority with the same answer for the same version.
//
// A goroutine of a work.Group runs for each node while reads wait for it, and one for each retry.
package reads
