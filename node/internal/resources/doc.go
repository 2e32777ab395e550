// Package resources knows the machine under a node: whether its disk or memory is nearly used up, and how many
// threads the process runs.
//
// It owns the last finding. It never decides what a shortage forbids, and starts no goroutine.
package resources
