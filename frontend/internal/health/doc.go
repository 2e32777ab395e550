// Package health reports the health of the nodes and the front ends, and whether this front end can write.
//
// It owns the cluster status, the checks of /readyz and their metrics. It also counts restarts, and tries a test write,
// called a probe, when it is unclear whether writes work. It never repairs anything, and never rejects a request.
//
// Front ends do not talk to each other. Each posts a bulletin, which lists its problems, to the nodes, and gets the
// bulletins of the others in return.
//
// The probe and the exchange of bulletins are goroutines of a work.Group. Any other goroutine exits before the call
// that started it returns.
package health
