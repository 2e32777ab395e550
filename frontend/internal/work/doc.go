// Package work runs the goroutines of a front end that outlive the request that starts them.
//
// It owns their context, and ends all of them together. It never knows what they do, and starts none by itself.
package work
