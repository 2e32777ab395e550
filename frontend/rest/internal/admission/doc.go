// Package admission enforces the load limits of a front end. It decides whether a request, or a line of a batch stream,
// may proceed, must wait, or is rejected with RateLimited.
//
// Limits is the table of all limits. A Gate issues a Pass for each request. The pass records the limits that the
// request counts towards, and Close releases them all. The package also uses these terms:
//   - Long work is work that is expensive for the nodes or the front end, such as a large read or an export.
//   - A slot is one unit of a limit on long work and large responses (Large, Backups or Exports).
//   - A rest is the pause that throttles a caller after long work, if others are writing at the time. See pacer.
//   - A poll is a visitor's read. While writes are in progress, polls are admitted in rounds. See rounds.
//
// The package never authenticates a caller or contacts a node. It starts timers, but no other goroutines.
package admission
