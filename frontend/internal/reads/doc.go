// Package reads answers a query with the result that a majority of the voters returns for the same version of the data.
// The version is the index of the last log entry that changed that data.
//
// It owns the queues of reads for each node. It never changes
// the state, never chooses between results without a majority, and keeps no strikes.
//
// A read is first sent as brief (cluster.Query.Brief), which lets the nodes decline it if it would be expensive. A read
// that they decline is called long, and is sent again without that flag.
//
// For a long read, and if the data changes so fast that the nodes never return the same version, the nodes meet at an
// index (cluster.QueryKind.Meets): the timestamps in the log divide it into periods, and each node waits for the first
// entry of the next period, and reads its state after that entry. No client's read goes through the log.
//
//   - Reader.Read (queries.go) lets identical concurrent reads share one query (shared.go).
//   - Reader.read (reader.go) asks every voter, through the queue for that node.
//   - reading.tally (reading.go) looks for a majority with the same result for the same version.
//   - Reader.readUntilAgreed (separate.go) sends the reads that are long, or for which the nodes meet. These are
//     separate reads: they bypass the queues, and only a limited number run at a time.
//   - Reader.meet (separate.go) asks again if the nodes miss each other, without waiting for the slowest.
//
// Its goroutines belong to a work.Group. There is one for each node while its queue has reads, and one for each retry,
// each request of a separate read, and each shared read that has to wait for an earlier one. Reader.meet has one for each
// attempt, and waits for them.
package reads
