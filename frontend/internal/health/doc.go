// Package health reports how the nodes and the front ends are, and whether this front end can write.
//
// It owns the status, the checks of /readyz, their metrics, the outcomes of clients' writes, the count of restarts, and
// the probe that tries a write. It never repairs anything, and never rejects a request. The probe and the exchange of
// bulletins are goroutines of a work.Group; a call waits for all others.
package health
