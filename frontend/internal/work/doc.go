// Package work runs the goroutines of a front end that outlive the request that starts them.
//
// It owns their context, and cancels all of them together. It starts only the goroutines that callers pass to it.
package work
