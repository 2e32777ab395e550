// Package packed has the containers of the state machine: a sorted Map, a Table that numbers its values, a hash Index,
// and Sparse, a compact map for numbers that are mostly consecutive. They take little memory, give it back as they
// empty, and do a bounded amount of work for each change.
//
// All four are copied on write. An assignment makes a copy that shares memory with the original. After it, call Share
// on the one that will change, and only read the other. The one that is only read may be used from any goroutine.
//
// The zero value of each container is empty. A container must not change while it is iterated over.
package packed
