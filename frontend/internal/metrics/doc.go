// Package metrics defines the Prometheus metrics of a front end's core.
//
// It owns their names and their registration. The other components update them. It starts no goroutine.
package metrics
