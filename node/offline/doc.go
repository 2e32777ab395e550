// Package offline works on the data directory of a node that is not running. Unpack fills an empty directory from a
// backup, and Recover writes a backup from a directory. CheckProgram runs before a node starts, and checks that a new
// binary will not change results that were acknowledged. RecoverFrom can also replay a log archive onto a backup.
//
// The package never contacts another server, and never modifies a directory that it recovers. Recover replays the log
// in a goroutine, which it leaves behind if an entry hangs.
package offline
