// Package reads answers queries with what a majority of the voters has for the same version.
//
// It owns the queues of reads, the first cities, and the check of the cluster's level. It never changes the
// state, never decides between answers without a majority, and keeps no strikes.
//
//   - Reader.Read (queries.go) lets equal reads share one (shared.go).
//   - Reader.read (reader.go) asks every voter through its queue. Nodes decline a read whose answer takes long.
//   - Reader.readUntilAgreed (separate.go) asks for such an answer outside the queues, a few at a time.
//   - reading.tally (reading.go) looks for a majority with the same answer for the same version.
//
// A goroutine of a work.Group runs for each node while reads wait for it, and one for each retry, each
// request of a separate read, and each shared read.
package reads
