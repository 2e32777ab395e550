// Package importer plans the import of a file that package sheet has opened: which event each row refers to, what is
// left to do, which rows cannot be imported, and which flags would fix them.
//
// It prints nothing: its caller shows the report. It reads a cluster through the interface Cluster, and changes it only
// in Plan.Send, through a Sender. It reads several events concurrently, and waits for those goroutines.
//
// Two things hold for every file: importing it again changes nothing, and a row without an ID never replaces another
// event in which somebody has a seat.
//
// A plan is that of an import here, so a seating plan is called a layout. A place is a numbered seat, but a sheet.Place
// is the position of a row in the file.
package importer
