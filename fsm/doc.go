// Package fsm is the deterministic state machine of DEMS: it applies the replicated log.
//
// It owns the state (cities with their events, tickets, holds and waiting lists, customers, orders, the
// keys of codes, the catalogue, the registry, what makes requests exactly-once, the history, members,
// their status and incidents), the rules that change it, its digest and the form of snapshots. The same
// entries in the same order give the same state, results and bytes on every node.
//
// Cluster membership and verdicts are in this package, although they have nothing to do with bookings.
// They share its digest, snapshots and feature level, and the hash tables for bookings are seeded from
// the front ends' sessions. A separate package would therefore mean exporting nearly everything. Instead,
// TestMembersKnowNoBooking checks that their files don't use the booking state.
//
// The package never reads a clock, draws a random number, does I/O of its own, uses a Go map, or starts a
// goroutine. Time comes with the entries. It does not know Raft.
package fsm
