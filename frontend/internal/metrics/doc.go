// Package metrics has the counters of a front end's core.
//
// It owns their names and their registration. It never counts or reads them, and starts no goroutine.
package metrics
