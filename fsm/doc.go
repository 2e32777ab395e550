// Package fsm is the deterministic state machine of DEMS: it applies the replicated log.
//
// It owns the state (cities with their events, tickets, holds and waiting lists, customers, orders, the keys of ticket
// codes, the catalogue, the registry, what makes requests exactly-once, the history, members, their status and
// incidents), the rules that change it, its digest and the snapshot format. The same entries in the same order give the
// same state, results and bytes on every node.
//
// Cluster membership and verdicts are in this package, although they have nothing to do with bookings. They share its
// digest, snapshots and feature level, and the hash tables for bookings are seeded from the front ends' sessions. A
// separate package would therefore mean exporting nearly everything. Instead, TestMembersKnowNoBooking checks that
// their files don't use the booking state.
//
// The package never reads a clock, draws a random number, does I/O of its own, uses a Go map, or starts a goroutine.
// Time comes with the entries. It does not depend on Raft.
//
// # Terms
//
// The comments use the terms of docs/internals/architecture.md, and these:
//
//   - A level is a feature level. The rules of every level stay in the code, because a cluster keeps its level until
//     an operator raises it, and all its nodes must compute the same bytes, whichever version they run.
//   - A fact is the history's record of one write, or of a change that time causes. See history.go.
//   - "Own" in a name such as IsOwn means custom: a custom ID such as TOR:hamlet, or a custom event type.
//   - A wait is a waiting-list entry, a place is a numbered seat, and a cart is a held order.
//   - A group is a seatGroup. A party is the guests of one group or one wait.
//   - An event is foreign to a customer if it is outside the customer's home city.
//   - The version of a record is the index of the last entry that changed, or touched, it. See Machine.Query.
//   - A tag is a number that represents a name in the digest, and a sum is a part of the digest. See digest.go.
//   - A picture is a read-only copy of the events, from which long reads are answered. See Picture.
//   - An event or a customer is open while it is being changed. See state.
//   - Data that is "not part of the state" is local to a node. It is neither hashed nor stored in snapshots.
package fsm
