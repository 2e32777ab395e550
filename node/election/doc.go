// Package election runs hashicorp/raft for a node. All code that relies on how the library works
// inside is here:
//
//   - settings.go: what Raft is configured with and why
//   - errors.go: which of its errors mean that an entry is certainly not in the log
//   - member.go: the order in which it stops, and a leader that it still names
//   - servers.go, disk.go: what it writes to the disk, for package storage
//   - check.go: messages at which it panics
//   - logger.go: the texts of its log
//   - transport.go: a pipeline that blocks forever, and lost votes
//   - inbox.go: entries and snapshots that a follower has already, and how far it commits
//   - replication.go: a deposed leader that still sends, a leader that sleeps, and one that repeats itself
//   - stores.go: stale entries below a snapshot, overtaken snapshots, half-written votes
//   - compaction.go: snapshots and trailing entries count no bytes, and a slow follower loses its entries
//   - turns.go: all members would take their snapshots at once
//   - watchdog.go: failed writes, and a leader that cannot write or apply
//   - pace.go: how fast the disks are, and a write that changes nothing
//   - patience.go: an election timeout that is too short for slow disks, and how a running one is changed
//   - handover.go: a transfer of leadership that cannot be stopped
//   - announcer.go: followers learn late what is committed
//   - early_commit.go: a leader stores entries before it sends them, and a follower before it commits them
//   - detector.go, campaign.go: Raft finds a dead leader and elects the next one by timers
//
// TestLibraryVersions in test/structure fails when the module changes. Check each of these places
// then.
//
// The package never decides which node is wrong or replaced.
//
// Start starts Raft's goroutines, one that relays messages to Raft, one that watches who leads, one
// for the failure detector, one that acts on suspicions, two for the watchdog, one that tries a
// slow disk, one that takes snapshots, one that hands over, and one for each peer that announces commits to
// it. One more reads each snapshot that is not needed, and one sends each message of a handover. Stop waits
// for all of them.
package election
