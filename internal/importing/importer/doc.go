// Package importer plans the import of a file that package sheet has opened: which event each row is, what is
// left to do, which rows cannot be imported, and which flags would let them in.
//
// Its results are data. It reads a cluster through the interface Cluster, and changes it only in Plan.Send,
// through a Sender. Its caller shows the report. It reads several events at once, and waits for those goroutines.
//
// Two things hold for every file: importing it again changes nothing, and a row without an ID never takes the
// place of another event in which somebody has a seat.
package importer
