// Package health reports how the nodes are, and whether this front end is ready.
//
// It owns the status, the checks of /readyz, their metrics, and the probe that tries a write. It never repairs
// anything, and never refuses a request. The probe is a goroutine of a work.Group; a call waits for all others.
package health
