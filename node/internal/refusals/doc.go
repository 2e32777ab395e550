// Package refusals lets a node agree with its peers to refuse (skip) a command that has failed on a majority because of
// a bug. A node's durable record of such a refusal is called a note. What a node tells its peers about its failures and
// notes is its testimony.
//
// The package owns the node's notes, the requests for the peers' testimonies, and the code that rebuilds a state from
// the data directory. It leaves the decision to quorum.Trial, and never touches the state that the node serves. Its
// goroutines have exited when a call returns.
package refusals
