// Package refusals lets a node agree with its peers to refuse a command that has failed on a majority.
//
// It owns the node's notes of such refusals, the questions to the peers, and the rebuilding of a state from the data
// folder. It never decides by itself (quorum.Trial does), and never touches the state that the node serves. Its
// goroutines have ended when a call returns.
package refusals
