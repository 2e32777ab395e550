// Package bugs keeps a bug of the program from ending a node again and again.
//
// A Watch notices work on stored data that hangs, and a Record remembers in the data folder where the program has
// failed. The package never decides who leads, and never changes the state. The caller runs Watch.Run. Watch.Do starts
// a goroutine, which it leaves behind if the work hangs, because Go cannot end a goroutine.
package bugs
